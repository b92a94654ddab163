import { isUtf8 } from 'node:buffer'
import { parseJsonString } from '../../../base/json/json.ts'

// Numbers and strings as .proto files write them.

/** Longer words are not taken for numbers: converting them takes more than linear time. */
const MAX_DIGITS = 1_000
const INTEGER = /^([-+]?)(?:(0[xX][\da-fA-F]+|[1-9]\d*|0)|0([0-7]+))$/
const FLOAT = /^[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?[fF]?$/

export function integerOf(word: string): bigint | undefined {
  const match = word.length > MAX_DIGITS ? null : INTEGER.exec(word)
  if (match === null) return undefined
  const [, sign, digits, octal] = match
  const size = BigInt(digits ?? `0o${octal}`)
  return sign === '-' ? -size : size
}

export function floatOf(word: string): number | undefined {
  if (/^-?inf(inity)?$/i.test(word)) return word.startsWith('-') ? -Infinity : Infinity
  if (/^-?nan$/i.test(word)) return Number.NaN
  const integer = integerOf(word)
  if (integer !== undefined && integer !== 0n) return Number(integer)
  if (FLOAT.test(word)) return Number.parseFloat(word)
  return integer === undefined ? undefined : 0
}

/** The number with the fewest digits that is the same `float`. */
export function shortestFloat(value: number): number {
  const float = Math.fround(value)
  if (float === 0) return float
  for (let digits = 1; digits <= 9; digits++) {
    const short = Number(float.toPrecision(digits))
    if (Math.fround(short) === float) return short
  }
  return float
}

export function floatText(value: number): string {
  if (Number.isNaN(value)) return 'nan'
  return Object.is(value, -0) ? '-0.0' : String(value).replace('Infinity', 'inf')
}

const ESCAPED = '\x07\b\f\n\r\t\v\\\'"'
const ESCAPES = 'abfnrtv\\\'"'
const ESCAPE =
  /\\(?:([0-7]{1,3})|[xX]([\da-fA-F]{1,2})|(u[\da-fA-F]{4}(?:\\u[\da-fA-F]{4})?)|U(00(?:0[\da-fA-F]|10)[\da-fA-F]{4})|(.))/gs

/** Returns the bytes of a string literal's content. An unknown escape stands for its character. */
export function unescapeLiteral(text: string): Buffer {
  if (!text.includes('\\')) return Buffer.from(text)
  const asBytes = (characters: string) => Buffer.from(characters).toString('latin1')
  const bytes = asBytes(text).replace(
    ESCAPE,
    (_, octal?: string, hex?: string, units?: string, point?: string, other = '') => {
      if (octal !== undefined) return String.fromCharCode(Number.parseInt(octal, 8) & 0xff)
      if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16))
      if (units !== undefined) return asBytes(parseJsonString(`"\\${units}"`))
      if (point !== undefined) return asBytes(String.fromCodePoint(Number.parseInt(point, 16)))
      return ESCAPED[ESCAPES.indexOf(other)] ?? other
    },
  )
  return Buffer.from(bytes, 'latin1')
}

/** Writes bytes as a quoted string literal. Text stays readable, and other bytes are escaped. */
export function stringLiteral(bytes: Uint8Array): string {
  if (!isUtf8(bytes)) return `"${escapedBytes(bytes)}"`
  const text = textOf(bytes).replace(/[^ -~\x80-\uffff]|["'\\]/g, (character) => {
    const letter = ESCAPES[ESCAPED.indexOf(character)]
    return letter === undefined ? octal(character) : `\\${letter}`
  })
  return `"${text}"`
}

/** Escapes bytes as a descriptor does for the default value of a `bytes` field. */
export function escapedBytes(bytes: Uint8Array): string {
  return textOf(bytes, 'latin1').replace(/[^ -~]|["'\\]/g, (character) =>
    '\n\r\t"\'\\'.includes(character)
      ? `\\${ESCAPES[ESCAPED.indexOf(character)]}`
      : octal(character),
  )
}

export function textOf(bytes: Uint8Array, encoding: BufferEncoding = 'utf8'): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString(encoding)
}

function octal(character: string): string {
  return `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`
}
