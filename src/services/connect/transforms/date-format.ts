/**
 * The patterns of Java's `SimpleDateFormat`, in UTC and with the names and weeks of the US. Unlike
 * there, `S` is the fraction of a second however many digits it has, and 30 February is refused.
 */
import { civilDate, dayAndTime, daysSince1970 } from '../data/times.ts'

/** Literal text, or a letter and how often it is repeated. */
type Token = string | { readonly letter: string; count: number }
export type DateFormat = readonly Token[]
/** The parts of a time by pattern letter. A zone's offset is in minutes, `S` in nanoseconds. */
type Fields = Record<string, number>

const LETTERS = 'GyYMLwWDdFEuaHkKhmsSzZX'
const NAMES: Readonly<Record<string, readonly string[]>> = {
  G: ['BC', 'AD'],
  a: ['AM', 'PM'],
  E: 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' '),
  M: 'January February March April May June July August September October November December'.split(
    ' ',
  ),
}
const OFFSET = /^(?:GMT|UTC)?([-+])([01]\d|2[0-3])(?::?([0-5]\d))?|^(?:Z|UTC|GMT)(?![-+])/
/** What may follow a time without a zone. Other text, such as `PM`, could change its meaning. */
const HARMLESS_REST = /^[:.,\d]* ?(?:Z|UTC|GMT|[-+]00(?::?00)?)?$/

/** Parses a pattern. Returns undefined for one that Java refuses. */
export function dateFormatOf(pattern: string): DateFormat | undefined {
  const tokens: Token[] = []
  let isQuoted = false
  for (const [text] of pattern.matchAll(/''|./gs)) {
    const [last, letter] = [tokens.at(-1), text === 'L' ? 'M' : text]
    if (text === "'") isQuoted = !isQuoted
    else if (isQuoted || !/[A-Za-z]/.test(text)) tokens.push(text.charAt(0))
    else if (!LETTERS.includes(letter)) return undefined
    else if (typeof last !== 'object' || last.letter !== letter) tokens.push({ letter, count: 1 })
    else if (++last.count > 3 && letter === 'X') return undefined
  }
  return isQuoted ? undefined : tokens
}

/** Returns the nanoseconds per last digit of a format, or undefined if it has no seconds. */
export function resolutionOf(format: DateFormat): bigint | undefined {
  const tokens = format.filter((token) => typeof token !== 'string')
  const fraction = tokens.find(({ letter }) => letter === 'S')
  if (fraction) return 10n ** BigInt(9 - Math.min(9, Math.max(3, fraction.count)))
  return tokens.some(({ letter }) => letter === 's') ? 10n ** 9n : undefined
}

/** Formats nanoseconds since 1970. */
export function formatDate(format: DateFormat, nanos: bigint): string {
  const fields = fieldsOf(nanos)
  const texts = format.map((token) => {
    if (typeof token === 'string') return token
    const { letter, count } = token
    const number = fields[letter] ?? 0
    const name = namesOf(token)?.[letter === 'M' ? number - 1 : number]
    if (name !== undefined) return count < 4 ? name.slice(0, 3) : name
    if (letter === 'z') return count < 4 ? 'UTC' : 'Coordinated Universal Time'
    if (letter === 'Z') return '+0000'
    if (letter === 'X') return 'Z'
    if (letter === 'S') return String(number).padStart(9, '0').slice(0, Math.max(3, count))
    return String(count === 2 && 'yY'.includes(letter) ? number % 100 : number).padStart(count, '0')
  })
  return texts.join('')
}

function namesOf({ letter, count }: Exclude<Token, string>): readonly string[] | undefined {
  return letter === 'M' && count < 3 ? undefined : NAMES[letter]
}

function fieldsOf(nanos: bigint): Fields {
  const [days, time] = dayAndTime(nanos, 9)
  const { year, month, day } = civilDate(days)
  const weekday = ((days % 7) + 11) % 7
  // A week belongs to the year of its Saturday.
  const saturday = days + 6 - weekday
  const weekYear = civilDate(saturday).year
  const hour = Math.floor(time / 3_600e9)
  return {
    G: Number(year > 0),
    y: year > 0 ? year : 1 - year,
    Y: weekYear,
    M: month,
    w: Math.floor((saturday - daysSince1970({ year: weekYear, month: 1, day: 1 })) / 7) + 1,
    W: Math.ceil((day + 6 - weekday) / 7),
    D: days - daysSince1970({ year, month: 1, day: 0 }),
    d: day,
    F: Math.ceil(day / 7),
    E: weekday,
    u: weekday || 7,
    a: Number(hour >= 12),
    H: hour,
    k: hour || 24,
    K: hour % 12,
    h: hour % 12 || 12,
    m: Math.floor(time / 60e9) % 60,
    s: Math.floor(time / 1e9) % 60,
    S: time % 1e9,
  }
}

/**
 * Returns the nanoseconds since 1970 and the unread rest of the text, or undefined if the text does
 * not fit. A year of two digits is at most 80 years before that of `nowMs`, and less than 20 after.
 */
export function parseDate(
  format: DateFormat,
  text: string,
  nowMs: number | null,
): { nanos: bigint; rest: string } | undefined {
  const fields: Fields = {}
  let rest = text
  for (const [index, token] of format.entries()) {
    if (typeof token === 'string') {
      if (!rest.startsWith(token)) return undefined
      rest = rest.slice(1)
      continue
    }
    rest = rest.trimStart()
    const read = readField(token, format[index + 1], rest)
    if (read === undefined) return undefined
    // Without a week, `YYYY` can only mean the year.
    const letter = token.letter === 'Y' ? 'y' : 'zX'.includes(token.letter) ? 'Z' : token.letter
    fields[letter] = read.number
    if (letter === 'y' && token.count <= 2 && read.length === 2) {
      if (nowMs === null) return undefined
      const first = civilDate(dayAndTime(nowMs, 3)[0]).year - 80
      fields['y'] = first + ((read.number + 100 - (first % 100)) % 100)
    }
    rest = rest.slice(read.length)
  }
  const isLocalTime = !('Z' in fields) && [...'HkKh'].some((letter) => letter in fields)
  const nanos = isLocalTime && !HARMLESS_REST.test(rest) ? undefined : instantOf(fields)
  return nanos === undefined ? undefined : { nanos, rest }
}

function readField(token: Exclude<Token, string>, next: Token | undefined, text: string) {
  const { letter, count } = token
  if ('zZX'.includes(letter)) {
    const [all, sign = '+', hours = 0, minutes = 0] = OFFSET.exec(text) ?? []
    const number = (Number(hours) * 60 + Number(minutes)) * Number(`${sign}1`)
    return all === undefined ? undefined : { number, length: all.length }
  }
  const names = namesOf(token)
  if (names !== undefined) {
    const begins = (name: string) => text.slice(0, name.length).toLowerCase() === name.toLowerCase()
    const name = names.find((each) => begins(each.slice(0, 3)))
    if (name === undefined) return undefined
    const number = names.indexOf(name) + Number(letter === 'M')
    return { number, length: begins(name) ? name.length : 3 }
  }
  // The count of letters limits the digits only if another number follows directly.
  const abuts = typeof next === 'object' && !'zZX'.includes(next.letter) && !namesOf(next)
  const [digits] = /^\d{1,9}(?!\d)/.exec(abuts ? text.slice(0, count) : text) ?? []
  if (digits === undefined) return undefined
  return { number: Number(letter === 'S' ? digits.padEnd(9, '0') : digits), length: digits.length }
}

function instantOf({ Z = 0, ...fields }: Fields): bigint | undefined {
  const { G, y = 1970, M = 1, d, D = 1, a, H, k, h, K = 0, m = 0, s = 0, S = 0 } = fields
  const date = d === undefined && 'D' in fields ? { month: 1, day: D } : { month: M, day: d ?? 1 }
  const days = daysSince1970({ year: G === 0 ? 1 - y : y, ...date })
  // `hh` without `a` is a common slip for `HH`, so 12 is read as noon, unlike in Java.
  const hour = H ?? (k === 24 ? 0 : k) ?? (a === undefined ? (h ?? K) : ((h ?? K) % 12) + 12 * a)
  const local = (BigInt(days) * 86_400n + BigInt(hour * 3_600 + m * 60 + s)) * 10n ** 9n + BigInt(S)
  const actual = fieldsOf(local)
  const isReal = Object.entries(fields).every(([letter, number]) =>
    'kKh'.includes(letter) ? number <= 24 && actual['H'] === hour : actual[letter] === number,
  )
  return isReal ? local - BigInt(Z) * 60n * 10n ** 9n : undefined
}
