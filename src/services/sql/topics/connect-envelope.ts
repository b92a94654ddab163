import { isUtf8 } from 'node:buffer'
import {
  type ExactJson,
  exactText,
  isExactObject,
  parseExactJson,
} from '../../../base/json/exact-json.ts'
import { type ConnectType, embeddedType } from './connect-types.ts'

export interface Envelope {
  readonly payload: ExactJson
  /** The type that the envelope's schema declares, or undefined if the schema is null. */
  readonly type: ConnectType | undefined
}

const MAX_HEADS = 8
const FIRST_NAMES = [Buffer.from('"schema"'), Buffer.from('"payload"')]
const [BLANK, OPENING_BRACE, CLOSING_BRACE] = [0x20, 0x7b, 0x7d]

/** Whether the first name of a JSON object is `schema` or `payload`. This parses nothing. */
export function mayBeEnvelope(bytes: Buffer, start = 0, end = bytes.length): boolean {
  let at = start
  while (at < end && (bytes[at]! <= BLANK || bytes[at] === OPENING_BRACE)) at++
  for (const name of FIRST_NAMES) {
    let length = 0
    while (length < name.length && at + length < end && bytes[at + length] === name[length])
      length++
    if (length === name.length) return true
  }
  return false
}

/**
 * Reads the `{"schema": …, "payload": …}` of Kafka Connect's JsonConverter. The schema is most of a
 * record and seldom changes, so only the payload is parsed if the schema was seen before.
 */
export class EnvelopeReader {
  #heads: readonly { readonly head: Buffer; readonly type: ConnectType | undefined }[] = []

  /** Returns undefined if the bytes are not an envelope. */
  read(bytes: Buffer): Envelope | undefined {
    if (!mayBeEnvelope(bytes) || !isUtf8(bytes)) return undefined
    for (const { head, type } of bytes.at(-1) === CLOSING_BRACE ? this.#heads : []) {
      if (bytes.length <= head.length || head.compare(bytes, 0, head.length) !== 0) continue
      const payload = exactJsonOf(bytes.toString('utf8', head.length, bytes.length - 1))
      if (payload !== undefined) return { payload, type }
    }
    if (!FIRST_NAMES.every((name) => bytes.includes(name))) return undefined
    const json = exactJsonOf(bytes.toString())
    if (!isExactObject(json) || Object.keys(json).length !== 2) return undefined
    const { schema, payload } = json
    if (schema === undefined || payload === undefined) return undefined
    const head = Buffer.from(`{"schema":${exactText(schema)},"payload":`)
    const known = this.#heads.find((each) => each.head.equals(head))
    const type = known?.type ?? embeddedType(schema)
    if (type === undefined && schema !== null) return undefined
    if (known === undefined) this.#heads = [{ head, type }, ...this.#heads].slice(0, MAX_HEADS)
    return { payload, type }
  }
}

/** Parses JSON with exact numbers. Returns undefined if the text is not JSON. */
export function exactJsonOf(text: string): ExactJson | undefined {
  try {
    return parseExactJson(text)
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}
