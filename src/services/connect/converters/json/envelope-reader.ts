import { keepNewest } from '../../../../base/keep-newest.ts'
import { RecentValues } from '../../../../base/recent-values.ts'
import {
  CLOSE_OBJECT,
  COMMA,
  JsonScanner,
  JsonSyntaxError,
  OPEN_OBJECT,
  parseSchemaless,
} from '../../data/json-scanner.ts'
import type { Data, Schema } from '../../data/schema.ts'
import { parseEmbedded } from './embedded-schema.ts'
import { type ReadStyle, valueReader } from './value-reader.ts'

export type PayloadReader = (json: JsonScanner) => Data

/** The bytes of a record before its payload, with the reader for the schema in them. */
interface Head {
  readonly bytes: Buffer
  readonly read: PayloadReader
}

const MAX_SCHEMAS = 1_000
const MAX_SCHEMA_CHARACTERS = 16 * 1024 * 1024
const HEADS_OF_TOPIC = 4
const MAX_HEAD_BYTES = 256 * 1024

/** True for the schema of a Debezium change event, or of the row in such an event. */
export function isOfDebezium(schema: Schema | null): boolean {
  const name = schema?.name ?? ''
  return name.endsWith('.Envelope') || name.endsWith('.Value')
}

export function payloadReader(schemaText: string, style: ReadStyle): PayloadReader {
  const embedded = parseSchemaless(schemaText)
  if (embedded === null) return (json) => ({ schema: null, value: json.value() })
  const schema = parseEmbedded(embedded)
  // Debezium's nulls are kept, since its defaults may be values that the table never had.
  const read = valueReader(
    schema,
    isOfDebezium(schema) ? { ...style, replacesNull: false, fillsMissing: false } : style,
  )
  return (json) => ({ schema, value: read(json) })
}

/**
 * Reads `{"schema": …, "payload": …}`. The schema is most of a record and seldom changes, so a
 * record that begins like an earlier one of its topic is decoded only from its payload on.
 */
export class EnvelopeReader {
  readonly #style: ReadStyle
  readonly #readers = new RecentValues<PayloadReader>(MAX_SCHEMAS, MAX_SCHEMA_CHARACTERS)
  readonly #heads = new Map<string, readonly Head[]>()

  constructor(style: ReadStyle) {
    this.#style = style
  }

  /** Returns undefined for JSON that is not an object of `schema` and `payload`. */
  read(topic: string, bytes: Buffer): Data | undefined {
    for (const { bytes: head, read } of this.#heads.get(topic) ?? []) {
      if (bytes.length <= head.length || head.compare(bytes, 0, head.length) !== 0) continue
      try {
        const json = new JsonScanner(bytes.toString('utf8', head.length))
        const data = read(json)
        if (json.skip(CLOSE_OBJECT) && json.peek() === -1) return data
      } catch (error) {
        // After a syntax error the whole record is parsed, so the message has the right position.
        if (!(error instanceof JsonSyntaxError)) throw error
      }
    }
    return this.#readWhole(topic, bytes.toString())
  }

  #readWhole(topic: string, text: string): Data | undefined {
    parseSchemaless(text)
    const json = new JsonScanner(text)
    if (!json.skip(OPEN_OBJECT) || json.skip(CLOSE_OBJECT)) return undefined
    const members = new Map<string, { start: number; end: number }>()
    do {
      const name = json.name()
      const start = json.at
      json.value()
      members.set(name, { start, end: json.at })
    } while (json.skip(COMMA))
    const schema = members.get('schema')
    const payload = members.get('payload')
    if (schema === undefined || payload === undefined || members.size !== 2) return undefined
    // The text is copied, since a slice would keep the whole record alive in the cache.
    const schemaText = Buffer.from(text.slice(schema.start, schema.end)).toString()
    const read = this.#readers.get(schemaText) ?? payloadReader(schemaText, this.#style)
    this.#readers.set(schemaText, read, schemaText.length)
    if (schema.start < payload.start && payload.start <= MAX_HEAD_BYTES) {
      const head = { bytes: Buffer.from(text.slice(0, payload.start)), read }
      this.#heads.set(topic, [head, ...(this.#heads.get(topic) ?? [])].slice(0, HEADS_OF_TOPIC))
      keepNewest(this.#heads, MAX_SCHEMAS)
    }
    json.at = payload.start
    return read(json)
  }
}
