import { JsonNumber } from '../../../base/json/exact-json.ts'
import { type Decimal, decimalOf, decimalText, scaleDecimal, shortText } from './decimal.ts'
import { type Constraint, NUMBERS, TYPE } from './json-schema-constraints.ts'
import type { Patterns } from './json-schema-patterns.ts'
import type { Steps } from './json-schema-steps.ts'
import { requireSampleLength, SAMPLES } from './sample.ts'

// Candidates for the strings and numbers of a sample. The caller checks each against the schema.

/** How many candidates of one kind are tried. Items that must be unique need several. */
const VARIANTS = 30
/** Numbers of a schema with a larger exponent are not used for candidates, since they get long. */
const MAX_EXPONENT = 400

const OF_FORMATS: ReadonlyMap<unknown, string> = new Map([
  ['date-time', SAMPLES.timestamp],
  ['date', '2024-12-31'],
  ['time', '23:59:59Z'],
  ['duration', 'P1D'],
  ['uuid', SAMPLES.uuid],
  ['ipv4', '192.0.2.1'],
  ['ipv6', '2001:db8::1'],
  ['json-pointer', '/name'],
  ['relative-json-pointer', '0/name'],
  ...['email', 'idn-email'].map((name) => [name, 'user@example.com'] as const),
  ...['hostname', 'idn-hostname'].map((name) => [name, 'example.com'] as const),
  ...['uri', 'uri-reference', 'uri-template', 'iri', 'iri-reference', 'url'].map(
    (name) => [name, 'https://example.com/'] as const,
  ),
  ...['byte', 'base64'].map((name) => [name, 'AQ=='] as const),
])

/** Returns the least and the most characters, items or properties that a value may have. */
export function sizesOf(constraints: readonly Constraint[], type: number): [number, number] {
  let [least, most] = [0, Infinity]
  for (const each of constraints) {
    if (each.kind !== 'bound' || each.about !== type) continue
    const limit = Number(decimalText(each.limit))
    if (each.isUpper) most = Math.min(most, limit)
    else least = Math.max(least, limit)
  }
  requireSampleLength(least)
  return [least, most]
}

/** `formats` has the values of `format` and `contentEncoding`. */
export function* strings(
  constraints: readonly Constraint[],
  formats: readonly unknown[],
  patterns: Patterns,
  steps: Steps,
): Generator<string> {
  const [least, most] = sizesOf(constraints, TYPE.string)
  const formatted = formats.flatMap((format) => OF_FORMATS.get(format) ?? [])
  yield* formatted
  const counts = Array.from({ length: VARIANTS }, (_, at) => at + 1)
  for (const each of constraints) {
    if (each.kind !== 'pattern') continue
    for (const count of [...counts, 0, least]) {
      yield textMatching(each.pattern, count, patterns, steps).padEnd(least, 'x')
    }
  }
  // Our validator ignores formats, but that of a consumer may refuse any other text.
  if (formatted.length > 0) return
  for (const count of counts) {
    const end = count === 1 ? '' : String(count)
    const start = SAMPLES.string.padEnd(least - end.length, 'x')
    yield start.slice(0, Math.max(0, most - end.length)) + end
  }
  yield ''
}

/** Yields the multiples that lie within the bounds, beginning with the nearest to 1 or 1.5. */
export function* numbers(constraints: readonly Constraint[], type: number): Generator<JsonNumber> {
  const isUsable = ({ exponent }: Decimal) => Math.abs(exponent) <= MAX_EXPONENT
  const own = constraints.filter(({ about }) => about === NUMBERS)
  const bounds = own.flatMap((each) => (each.kind === 'bound' && isUsable(each.limit) ? each : []))
  const divisors = own.flatMap((each) =>
    each.kind === 'multipleOf' && isUsable(each.divisor) ? each.divisor : [],
  )
  // All numbers are scaled to integers, with one more digit for values between two bounds.
  const scale = [...bounds.map(({ limit }) => limit), ...divisors].reduce(
    (most, { exponent }) => Math.max(most, 1 - exponent),
    1,
  )
  const one = 10n ** BigInt(scale)
  let start = type === TYPE.integer ? one : (3n * one) / 2n
  for (const { limit, isUpper } of bounds) {
    const scaled = scaleDecimal(limit, scale)
    if (isUpper ? scaled < start : scaled > start) start = scaled
  }
  for (const unit of type === TYPE.integer ? [one] : [one / 2n, 1n]) {
    const step = divisors.reduce((all, each) => leastMultiple(all, scaleDecimal(each, scale)), unit)
    for (let at = 0; at < 2 * VARIANTS; at++) {
      const away = BigInt(at % 2 === 1 ? (at + 1) / 2 : -at / 2)
      const digits = ((start + step - 1n) / step + away) * step
      yield new JsonNumber(shortText(decimalOf(`${digits}e-${scale}`)))
    }
  }
}

function leastMultiple(left: bigint, right: bigint): bigint {
  let [divisor, rest] = [left, right]
  while (rest > 0n) [divisor, rest] = [rest, divisor % rest]
  return (left / divisor) * right
}

/** Matches an escape, a class, the start of a group, a quantifier, or one character. */
const TOKENS =
  /\\[pPu]\{[\w=]{1,40}\}|\\u\w{4}|\\x\w\w|\\.|\[(?:\\.|[^\\\]])*\]?|\(\?(?:<?[=!]|:|<\w{1,40}>)|(?:[*+?]|\{\d{1,9}(?:,\d{0,9})?\})\??|./gsu
const QUANTIFIER = /^(?:([*+?])|\{(\d+)(?:,(\d*))?\})/
const LOOKAROUND = /^\(\?<?[=!]/
const ANCHORS = ['^', '$', '\\b', '\\B']
/** The characters that are tried for a class, the most readable first. */
const READABLE = [...'aA1', ...Array.from({ length: 95 }, (_, at) => String.fromCharCode(32 + at))]

/**
 * Returns a text that probably matches a pattern. It takes the first of all alternatives, repeats
 * each part as nearly `count` times as is allowed, and ignores lookaround.
 */
export function textMatching(
  pattern: string,
  count: number,
  patterns: Patterns,
  steps: Steps,
): string {
  steps.take(pattern.length)
  const outer: (typeof group)[] = []
  let group = { parts: [''], isDone: false }
  for (const token of pattern.match(TOKENS) ?? []) {
    if (token.startsWith('(')) {
      outer.push(group)
      group = { parts: [''], isDone: group.isDone || LOOKAROUND.test(token) }
    } else if (token === ')') {
      const text = group.parts.join('')
      group = outer.pop() ?? group
      group.parts.push(text)
    } else if (token === '|') group.isDone = true
    else if (group.isDone || ANCHORS.includes(token)) continue
    else if (QUANTIFIER.test(token)) {
      const [last = '', times] = [group.parts.pop(), timesOf(token, count)]
      steps.take(last.length * times)
      group.parts.push(last.repeat(times))
    } else if (token === '.' || /^[[\\]/.test(token)) {
      const fits = (each: string) => patterns.matches(token, each, steps)
      const named = /\\u([\da-f]{4})/i.exec(token)?.[1] ?? '9'
      const others = [...token, String.fromCharCode(Number.parseInt(named, 16))]
      group.parts.push(READABLE.find(fits) ?? others.find(fits) ?? '')
    } else group.parts.push(token)
  }
  return group.parts.join('')
}

function timesOf(quantifier: string, count: number): number {
  const [, sign, least, most] = QUANTIFIER.exec(quantifier) ?? []
  if (sign === '?') return Math.min(count, 1)
  if (sign !== undefined) return Math.max(count, sign === '+' ? 1 : 0)
  if (most === undefined) return Number(least)
  return Math.max(Number(least), Math.min(count, Number(most || Infinity)))
}
