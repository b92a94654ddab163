/** Parses the values of config keys as Kafka's `ConfigDef` does. */
import { withoutBrackets } from '../../../base/host-port.ts'
import type { ConfigKey, Location } from './definition.ts'

/** Matches `${provider:key}` and `${provider:path:key}`, but not `${topic}`. */
const PLACEHOLDER = /\$\{[^{}:]+:[^{}]*\}/
const MAX_QUOTED = 200
const RANGES = { INT: 2n ** 31n, LONG: 2n ** 63n } as const

export function hasPlaceholder(text: string): boolean {
  return PLACEHOLDER.test(text)
}

export function placeholdersIn(text: string): string[] {
  return text.match(new RegExp(PLACEHOLDER, 'g')) ?? []
}

export function listIn(text: string | undefined): string[] {
  return (text ?? '').split(',').flatMap((item) => item.trim() || [])
}

/** Cuts a long text so that a message can quote it. */
export function shortenText(text: string): string {
  return text.length > MAX_QUOTED ? `${text.slice(0, MAX_QUOTED)}…` : text
}

/** Returns the normalized value of the trimmed `text`, or what was expected instead. */
export function readValue(key: ConfigKey, text: string): string | { readonly expected: string } {
  const { type, values } = key
  if (type === 'INT' || type === 'LONG') return readNumber(key, text, RANGES[type])
  const allowed = type === 'BOOLEAN' ? (values ?? ['true', 'false']) : values
  if (allowed === undefined) return text
  const items = (type === 'LIST' ? listIn(text) : [text]).map((item) =>
    allowed.find((each) => each.toLowerCase() === item.toLowerCase()),
  )
  if (!items.includes(undefined)) return items.join(',')
  return { expected: allowed.length === 1 ? `${allowed[0]}` : `one of ${allowed.join(', ')}` }
}

function readNumber({ min, max, values }: ConfigKey, text: string, range: bigint) {
  if (!/^[+-]?\d{1,30}$/.test(text)) return { expected: 'a whole number' }
  const number = BigInt(text)
  const [least, most] = [min ?? -range, max ?? range - 1n]
  if (number < least) return { expected: `at least ${least}` }
  if (number > most) return { expected: `at most ${most}` }
  const isListed = values?.includes(String(number)) ?? true
  return isListed ? String(number) : { expected: `one of ${values?.join(', ')}` }
}

export function locationOfUrl(key: string, { hostname, port, protocol }: URL): Location {
  const usualPort = protocol === 'https:' ? 443 : 80
  return { key, host: withoutBrackets(hostname), port: Number(port || usualPort) }
}

/** Whether a name equals the pattern, or begins like a pattern that ends with `*`. */
export function matchesWildcard(pattern: string, name: string): boolean {
  return pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern
}
