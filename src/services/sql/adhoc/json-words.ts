// Finds the ends of JSON's strings, numbers and words in bytes. DuckDB reads all that this accepts.
import { Kind } from './shape.ts'

export const INVALID = -1

const QUOTE = 0x22
const BACKSLASH = 0x5c
const MINUS = 0x2d
const ZERO = 0x30
const SIMPLE_ESCAPES = new Set(Buffer.from('"\\/bfnrt'))
/** Python writes NaN and the infinities as words, and DuckDB reads them. */
const WORDS = Object.entries({
  true: Kind.BOOLEAN,
  false: Kind.BOOLEAN,
  null: 0,
  NaN: Kind.DOUBLE,
  Infinity: Kind.DOUBLE,
  '-Infinity': Kind.DOUBLE,
}).map(([word, kind]) => ({ word: Buffer.from(word), kind }))

/** Scans JSON's scalars. Each method returns the position after what it read, or `INVALID`. */
export class JsonWords {
  /** The `Kind` of the last scalar. */
  kind = 0
  /** The bitwise OR of the bytes of all strings. It is 0x80 or more if one was not ASCII. */
  bits = 0

  /** Scans a string whose opening quote is at `start`. */
  string(bytes: Buffer, start: number): number {
    const end = bytes.length
    let bits = this.bits
    for (let at = start + 1; at < end;) {
      const byte = bytes[at++]!
      if (byte === QUOTE) {
        this.bits = bits
        return at
      }
      if (byte < 0x20) break
      bits |= byte
      if (byte !== BACKSLASH) continue
      at = afterEscape(bytes, at)
      if (at === INVALID) break
    }
    return INVALID
  }

  scalar(bytes: Buffer, start: number): number {
    const first = bytes[start]
    if (first === QUOTE) {
      this.kind = Kind.STRING
      return this.string(bytes, start)
    }
    const digitsStart = first === MINUS ? start + 1 : start
    let at = afterDigits(bytes, digitsStart)
    if (at === INVALID) return this.#word(bytes, start)
    const digits = at - digitsStart
    if (digits > 1 && bytes[digitsStart] === ZERO) return INVALID
    this.kind = digits <= 15 ? Kind.INTEGER : kindOfLong(bytes, start, at, digits)
    if (bytes[at] === 0x2e) {
      this.kind = Kind.DOUBLE
      at = afterDigits(bytes, at + 1)
    }
    if (at === INVALID || at >= bytes.length || (bytes[at]! | 0x20) !== 0x65) return at
    this.kind = Kind.DOUBLE
    return afterDigits(bytes, bytes[at + 1] === MINUS || bytes[at + 1] === 0x2b ? at + 2 : at + 1)
  }

  #word(bytes: Buffer, start: number): number {
    for (const { word, kind } of WORDS) {
      if (!startsAt(bytes, start, word)) continue
      this.kind = kind
      return start + word.length
    }
    return INVALID
  }
}

const ESCAPE = /\\(?:ud[89ab][\da-f]{2}\\ud[c-f][\da-f]{2}|(ud[89a-f][\da-f]{2})|.)/gi

/**
 * Replaces halves of surrogate pairs, which are left where a text was cut within an emoji, and
 * which DuckDB refuses. Returns undefined if there are none.
 */
export function withWholeCharacters(json: Buffer): Buffer | undefined {
  if (!json.includes('\\ud') && !json.includes('\\uD')) return undefined
  const text = json.toString('latin1')
  const whole = text.replace(ESCAPE, (written, half) => (half ? '\\ufffd' : written))
  return whole === text ? undefined : Buffer.from(whole, 'latin1')
}

export function startsAt(bytes: Buffer, start: number, part: Buffer): boolean {
  const { length } = part
  if (start + length > bytes.length) return false
  for (let at = 0; at < length; at++) if (bytes[start + at] !== part[at]) return false
  return true
}

export function afterBlanks(bytes: Buffer, start: number): number {
  let at = start
  for (const end = bytes.length; at < end; at++) {
    const byte = bytes[at]!
    if (byte > 0x20 || (byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09)) break
  }
  return at
}

function afterDigits(bytes: Buffer, start: number): number {
  let at = start
  for (const end = bytes.length; at < end; at++) {
    const byte = bytes[at]!
    if (byte < ZERO || byte > 0x39) break
  }
  return at === start ? INVALID : at
}

function kindOfLong(bytes: Buffer, start: number, end: number, digits: number): number {
  if (digits <= 18) return Kind.BIGINT
  if (digits > 38) return Kind.JSON
  const number = BigInt(bytes.toString('latin1', start, end))
  return BigInt.asIntN(64, number) === number ? Kind.BIGINT : Kind.HUGEINT
}

/** Returns the end of an escape whose backslash is before `at`. A lone surrogate is invalid. */
function afterEscape(bytes: Buffer, at: number): number {
  if (SIMPLE_ESCAPES.has(bytes[at] ?? 0)) return at + 1
  const first = unitAt(bytes, at)
  if (first < 0xd800 || first > 0xdfff) return first === INVALID ? INVALID : at + 5
  const second = bytes[at + 5] === BACKSLASH ? unitAt(bytes, at + 6) : INVALID
  return first < 0xdc00 && second >= 0xdc00 && second <= 0xdfff ? at + 11 : INVALID
}

/** Returns the UTF-16 code unit of an escape such as `u00e4`. */
function unitAt(bytes: Buffer, at: number): number {
  if (bytes[at] !== 0x75) return INVALID
  let unit = 0
  for (let index = at + 1; index < at + 5; index++) {
    const byte = bytes[index] ?? 0
    const letter = (byte | 0x20) - 0x57
    if (byte >= ZERO && byte <= 0x39) unit = 16 * unit + byte - ZERO
    else if (letter >= 10 && letter <= 15) unit = 16 * unit + letter
    else return INVALID
  }
  return unit
}
