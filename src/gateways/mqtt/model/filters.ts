const SHARED = '$share/'

export function isShared(filter: string): boolean {
  return filter.startsWith(SHARED)
}

/** Takes a valid filter apart. The group is undefined unless it is a shared one. */
export function partsOfFilter(text: string): { group: string | undefined; filter: string } {
  if (!isShared(text)) return { group: undefined, filter: text }
  const end = text.indexOf('/', SHARED.length)
  return { group: text.slice(SHARED.length, end), filter: text.slice(end + 1) }
}

/** A mosquitto bridge has its will in such a topic, and cannot connect if that is refused. */
const BRIDGE_STATE = /^\$SYS\/broker\/connection\/.+\/state$/

/** True for the topics to which only a server may publish. */
export function isReserved(topic: string): boolean {
  return topic[0] === '$' && /^\$(SYS|share)(\/|$)/.test(topic) && !BRIDGE_STATE.test(topic)
}

const isWildcard = (level: string | undefined) => level === '+' || level === '#'

/** A leading wildcard matches no topic that begins with `$` (MQTT-4.7.2-1). */
function hides(filter: readonly string[], other: readonly string[]): boolean {
  return isWildcard(filter[0]) && other[0]?.[0] === '$'
}

/** True if the filter matches all that `other`, a topic or filter, does. Both are split at `/`. */
export function covers(filter: readonly string[], other: readonly string[]): boolean {
  if (hides(filter, other)) return false
  for (const [depth, level] of filter.entries()) {
    if (level === '#') return true
    const given = other[depth]
    if (given === undefined || given === '#' || (level !== '+' && level !== given)) return false
  }
  return filter.length === other.length
}

/** Whether some topic matches both filters. */
export function overlap(left: readonly string[], right: readonly string[]): boolean {
  if (hides(left, right) || hides(right, left)) return false
  for (let depth = 0; depth < Math.max(left.length, right.length); depth++) {
    const [one, other] = [left[depth], right[depth]]
    if (one === '#' || other === '#') return true
    if (one === undefined || other === undefined) return false
    if (one !== other && one !== '+' && other !== '+') return false
  }
  return true
}
