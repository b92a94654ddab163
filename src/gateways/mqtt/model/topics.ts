import { isShared } from './filters.ts'

const MAX_BYTES = 65_535
/** The limit on levels is mosquitto's. Each level of a filter or topic takes memory and time. */
export const MAX_SLASHES = 200

/**
 * A receiver may take control characters and noncharacters for a malformed packet, as mosquitto's
 * clients do. A message with them would disconnect its subscribers.
 */
const NOT_IN_NAMES = /[+#\p{Cc}\p{Cs}\p{Noncharacter_Code_Point}]/u
const MISPLACED_WILDCARD = /[^/][+#]|\+[^/]|#./s

export function isTopicName(name: string): boolean {
  return hasValidLength(name) && !NOT_IN_NAMES.test(name)
}

/** True for a valid topic filter, which may be `$share/GROUP/FILTER`. */
export function isFilter(filter: string): boolean {
  if (!hasValidLength(filter) || filter.includes('\0')) return false
  if (MISPLACED_WILDCARD.test(filter)) return false
  return !isShared(filter) || /^\$share\/[^/+#]+\/./s.test(filter)
}

export function slashesIn(text: string): number {
  let count = 0
  for (let at = text.indexOf('/'); at >= 0; at = text.indexOf('/', at + 1)) count++
  return count
}

function hasValidLength(text: string): boolean {
  if (text.length <= MAX_SLASHES) return text !== ''
  return Buffer.byteLength(text) <= MAX_BYTES && slashesIn(text) <= MAX_SLASHES
}
