import { HttpError } from '../../http/http-error.ts'
import { DATA_START, schemaIdOf } from '../schemas/wire-format.ts'
import { readableJson } from './json-text.ts'
import { DECODERS, type Decoder } from './record-data.ts'

/** A key, a value or the value of a header, as pages, searches, filters and exports see it. */
export interface Field {
  readonly bytes: Buffer
  readonly text: string
  /** What `auto` has made the text from: the JSON of a schema, or else the bytes as UTF-8. */
  readonly source: string
  /** What has made the text. `dots` stand for the bytes that are no text. */
  readonly form: Exclude<Decoder, 'auto'> | 'schema' | 'dots'
  readonly schemaId?: number
}

/** The decoders that a query names. */
export type Decoders = Readonly<Record<'key' | 'value' | 'header', Decoder | undefined>>

/** A page shows this much of a field, and this much decides whether it is text. */
export const MAX_TEXT_BYTES = 64 * 1024
/** Matches the control characters that mark data as binary: all but tab and line breaks. */
export const CONTROL = /[^\P{Cc}\t\n\r]/u
const REPLACEMENT = '\ufffd'
const DOT = 0xb7
const FLOAT_DIGITS = 9

/** Each returns undefined for bytes of another length. Kafka's serializers write big-endian. */
const READERS = {
  text: (bytes) => bytes.toString(),
  integer: (bytes) => integerIn(bytes, BigInt.asIntN),
  unsigned: (bytes) => integerIn(bytes, BigInt.asUintN),
  float: floatIn,
  hex: (bytes) => bytes.toString('hex'),
  base64: (bytes) => bytes.toString('base64'),
} satisfies Record<string, (bytes: Buffer) => string | undefined>

/** Reads `keyDecoder`, `valueDecoder` and `headerDecoder`. Throws `HttpError`. */
export function decodersIn(query: URLSearchParams): Decoders {
  const named = (part: keyof Decoders) => {
    const name = query.get(`${part}Decoder`)
    const decoder = DECODERS.find((each) => each === name)
    if (name === null || decoder !== undefined) return decoder
    throw new HttpError(400, `the decoder "${name}" is none of ${DECODERS.join(', ')}`)
  }
  return { key: named('key'), value: named('value'), header: named('header') }
}

/** Returns undefined for `auto`, and if the bytes do not fit the decoder. */
export function chosenField(bytes: Buffer, form: Decoder = 'auto'): Field | undefined {
  if (form === 'auto') return undefined
  const text = READERS[form](bytes)
  return text === undefined ? undefined : { bytes, text, source: text, form }
}

/** Decodes bytes as `auto` does. `json` is what their schema has made of them, if they have one. */
export function guessedField(bytes: Buffer, json?: string): Field {
  const schemaId = schemaIdOf(bytes)
  if (schemaId !== undefined && json !== undefined) {
    return { bytes, text: readableJson(json), source: json, form: 'schema', schemaId }
  }
  const mayBeInteger = bytes.length === 4 || bytes.length === 8
  const hasId = schemaId !== undefined && !mayBeInteger && bytes.length > DATA_START
  const content = hasId ? bytes.subarray(DATA_START) : bytes
  const source = bytes.toString()
  const text = hasId ? content.toString() : source
  const start = text.slice(0, MAX_TEXT_BYTES)
  const id = hasId && { schemaId }
  if (!start.includes(REPLACEMENT) && !CONTROL.test(start)) {
    return { bytes, text: readableJson(text), source, form: 'text', ...id }
  }
  const integer = mayBeInteger ? READERS.integer(bytes) : undefined
  if (integer !== undefined) return { bytes, text: integer, source, form: 'integer' }
  return { bytes, text: dotted(content), source, form: 'dots', ...id }
}

function integerIn(bytes: Buffer, cast: typeof BigInt.asIntN): string | undefined {
  const { length } = bytes
  if (length === 8) return String(cast(64, bytes.readBigInt64BE()))
  if (length !== 1 && length !== 2 && length !== 4) return undefined
  return String(cast(length * 8, BigInt(bytes.readIntBE(0, length))))
}

function floatIn(bytes: Buffer): string | undefined {
  if (bytes.length !== 4) return bytes.length === 8 ? String(bytes.readDoubleBE()) : undefined
  const float = bytes.readFloatBE()
  // The fewest digits that give this float are shown: 0.1, and not 0.10000000149011612.
  for (let digits = 1; ; digits++) {
    const rounded = Number(float.toPrecision(digits))
    if (Math.fround(rounded) === float || digits === FLOAT_DIGITS) return String(rounded)
  }
}

function dotted(content: Buffer): string {
  const printable = content.map((byte) => (byte < 0x20 || byte > 0x7e ? DOT : byte))
  return Buffer.from(printable).toString('latin1')
}
