import { errorText } from '../../base/error-text.ts'
import { didYouMean } from '../../base/nearest.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { InvalidSchema, type ParsedSchema } from './formats/format.ts'
import { parseSchema } from './parse-schema.ts'
import { SchemaLog } from './schema-log.ts'
import { SCHEMAS_TOPIC } from './schemas-topic.ts'
import { StoredSchemas } from './stored-schemas.ts'
import { qualified } from './subjects.ts'

/** Confluent's wire format: a zero byte, the id of the schema, the data. */
const DATA_START = 5

/** The message tells a user why there is no schema, or why a value does not fit it. */
export class EncodingError extends Error {
  override readonly name = 'EncodingError'
}

/**
 * Converts JSON to keys or values in Confluent's wire format. Like `RecordDecoder`, it reads the
 * schemas from the topic in which a registry keeps them.
 */
export class RecordEncoder {
  readonly #prefix = Buffer.alloc(DATA_START)
  readonly #schema: ParsedSchema
  readonly #messageName: string | undefined

  private constructor(id: number, schema: ParsedSchema, messageName: string | undefined) {
    this.#prefix.writeUInt32BE(id, 1)
    this.#schema = schema
    this.#messageName = messageName
  }

  /**
   * Uses the version of the subject that is the latest now. `messageName` chooses among the
   * messages of a Protobuf file. Rejects with `EncodingError`, or the errors of the client.
   */
  static async of(
    client: KafkaClient,
    subject: string,
    messageName?: string,
  ): Promise<RecordEncoder> {
    const stored = new StoredSchemas()
    await new SchemaLog({ client, topic: SCHEMAS_TOPIC, state: stored }).catchUp()
    const latestOf = (name: string) => stored.versionsOf(name, false).at(-1)
    const latest = latestOf(stored.aliased(qualified(subject)))
    if (latest === undefined) {
      const subjects = stored.subjects.filter((name) => latestOf(name) !== undefined)
      const hint = subjects.includes(`${subject}-value`)
        ? `; did you mean ${subject}-value?`
        : didYouMean(subject, subjects, '')
      throw new EncodingError(`the topic ${SCHEMAS_TOPIC} has no subject "${subject}"${hint}`)
    }
    if (messageName !== undefined && latest.schemaType !== 'PROTOBUF') {
      throw new EncodingError(`${subject} is not Protobuf, so it has no message ${messageName}`)
    }
    try {
      return new RecordEncoder(latest.id, parseSchema(stored, latest), messageName)
    } catch (error) {
      if (!(error instanceof InvalidSchema)) throw error
      throw new EncodingError(`the schema of ${subject} cannot be used: ${error.message}`)
    }
  }

  /** Throws `EncodingError`. */
  fromJson(json: string): Buffer {
    let data: Buffer | undefined
    try {
      data = this.#schema.fromJson?.(json, this.#messageName)
    } catch (error) {
      throw new EncodingError(errorText(error))
    }
    if (data === undefined) throw new EncodingError('schemas of this type cannot encode')
    return Buffer.concat([this.#prefix, data])
  }
}
