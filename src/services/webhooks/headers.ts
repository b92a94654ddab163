import { KIB } from '../../config/keys/row.ts'
import { type Check, membersOf } from './checks.ts'
import { invalid } from './subscription-error.ts'

/** The headers that a user adds to each request, with lower-case names. The values are secrets. */
export type Headers = Readonly<Record<string, string>>

export const MAX_HEADERS = 20
const MAX_BYTES = 8 * KIB
const NAME = /^[a-z\d][\w.-]{0,99}$/i
const VALUE = /^[ -~]*$/
/** Users may not set these headers, which describe the connection, the body or the record. */
const RESERVED_PREFIXES = ['content-', 'proxy-', 'webhook-', 'ottla-', 'ce-']
const RESERVED = [
  'host',
  'connection',
  'keep-alive',
  'transfer-encoding',
  'te',
  'trailer',
  'upgrade',
  'expect',
]

/** Checks a user's headers. Errors never quote an invalid name, which may contain the value. */
export const headers: Check<Headers> = (given, field) => {
  const members = membersOf(given, field)
  if (members.size > MAX_HEADERS) throw invalid(`${field} must be at most ${MAX_HEADERS}`)
  const checked = new Map<string, string>()
  let bytes = 0
  for (const [spelled, value] of members) {
    if (!NAME.test(spelled)) {
      throw invalid(`${field} must have names of at most 100 letters, digits, ".", "_" and "-"`)
    }
    const name = spelled.toLowerCase()
    if (RESERVED.includes(name) || RESERVED_PREFIXES.some((prefix) => name.startsWith(prefix))) {
      throw invalid(`${field} must not have ${name}, which is reserved`)
    }
    if (checked.has(name)) throw invalid(`${field} must not have ${name} twice`)
    if (typeof value !== 'string' || !VALUE.test(value)) {
      throw invalid(`${field} must have a text of printable ASCII characters for ${name}`)
    }
    checked.set(name, value.trim())
    bytes += name.length + value.length
  }
  if (bytes > MAX_BYTES) throw invalid(`${field} must have at most ${MAX_BYTES} bytes together`)
  return Object.fromEntries(checked)
}
