import { isUtf8 } from 'node:buffer'
import { errorText } from '../../../base/error-text.ts'
import { AvroSchema, avro } from '../../schemas/formats/avro.ts'
import { InvalidSchema } from '../../schemas/formats/format.ts'
import { compile } from '../../schemas/formats/proto-compiler.ts'
import { DATA_START, schemaIdOf } from '../../schemas/wire-format.ts'
import { avroValues } from './avro-values.ts'
import type { DataType, Decoded, Unreadable, ValueSchema } from './data-type.ts'
import { jsonSchemaValues } from './json-schema-values.ts'
import { protobufValues } from './protobuf-values.ts'
import type { FoundSchema, SchemaFinder } from './schema-finder.ts'

export const NO_SCHEMA = 'no schema has the id'

/**
 * Converts the keys and values of one topic to JSON. It works in this process and without limits of
 * time, so it is for commands and workers, never for a broker's process.
 */
export class TopicDecoder {
  readonly #finder: SchemaFinder
  readonly #topic: string
  readonly #schemas = new Map<number, ValueSchema | Unreadable>()

  constructor(finder: SchemaFinder, topic: string) {
    this.#finder = finder
    this.#topic = topic
  }

  /**
   * Finds the schemas that these keys or values need, before they are decoded. Rejects if the
   * schemas cannot be read, so that no good record is taken for a bad one.
   */
  async prepare(all: Iterable<Buffer | null>): Promise<void> {
    const missing = new Set<number>()
    for (const bytes of all) {
      const id = bytes === null ? undefined : schemaIdOf(bytes)
      if (id !== undefined && !this.#schemas.has(id)) missing.add(id)
    }
    if (missing.size > 0) await this.#finder.refresh()
    for (const id of missing) {
      const schema = await parsed(this.#finder.withId(id, this.#topic))
      if (schema !== undefined) this.#schemas.set(id, schema)
    }
  }

  /** Resolves to the type of the latest schema that is registered for the topic's values. */
  async latestType(): Promise<DataType | undefined> {
    await this.#finder.refresh()
    const schema = await parsed(this.#finder.latest(`${this.#topic}-value`))
    return schema !== undefined && 'type' in schema ? schema.type : undefined
  }

  /** Decodes bytes in the registry's wire format. Returns undefined for any other bytes. */
  decode(bytes: Buffer): Decoded | Unreadable | undefined {
    const id = schemaIdOf(bytes)
    if (id === undefined) return undefined
    const schema = this.#schemas.get(id) ?? { reason: `${NO_SCHEMA} ${id}` }
    if ('reason' in schema) return schema
    try {
      return schema.decode(bytes.subarray(DATA_START))
    } catch (error) {
      return { reason: `it does not fit the schema with the id ${id}: ${errorText(error)}` }
    }
  }

  /**
   * Returns a value of any format as text. A value without a schema is not checked, so its text
   * need not be JSON, and may have line breaks.
   */
  jsonText(bytes: Buffer, decoded = this.decode(bytes)): string | Unreadable {
    if (decoded !== undefined) return 'json' in decoded ? decoded.json : decoded
    if (!isUtf8(bytes)) return { reason: 'it is not UTF-8' }
    return bytes.toString(
      'utf8',
      bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? 3 : 0,
    )
  }
}

async function parsed(
  finding: Promise<FoundSchema | Unreadable | undefined>,
): Promise<ValueSchema | Unreadable | undefined> {
  try {
    const found = await finding
    if (found === undefined || 'reason' in found) return found
    const { schemaType, schema, references } = found
    if (schemaType === 'PROTOBUF') return protobufValues(compile(schema, references, true))
    if (schemaType === 'JSON') return jsonSchemaValues(schema)
    const result = avro.parse(schema, references, { isLenient: true })
    const isOfDebezium = schema.includes('io.debezium.')
    return result instanceof AvroSchema ? avroValues(result.type, isOfDebezium) : undefined
  } catch (error) {
    if (!(error instanceof InvalidSchema)) throw error
    return { reason: `its schema is invalid: ${error.message}` }
  }
}
