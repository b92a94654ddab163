import { errorText } from '../../base/error-text.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { SCHEMAS_TOPIC } from '../../config/own-topics.ts'
import { InvalidSchema, type ParsedSchema } from './formats/format.ts'
import { parseSchema } from './parse-schema.ts'
import type { StoredSchema } from './schema.ts'
import { SchemaCache, UnknownSchema } from './schema-cache.ts'
import { withSchemaId } from './wire-format.ts'

/** The message tells a user why there is no schema, or why a value does not fit it. */
export class EncodingError extends Error {
  override readonly name = 'EncodingError'
}

/**
 * Converts JSON to keys or values in Confluent's wire format. Like `RecordDecoder`, it reads the
 * schemas from the topic in which a registry keeps them.
 */
export class RecordEncoder {
  readonly #id: number
  readonly #schema: ParsedSchema
  readonly #messageName: string | undefined

  /** Throws `EncodingError` for a `messageName` with another format than Protobuf. */
  constructor(
    { id, subject, schemaType }: Pick<StoredSchema, 'id' | 'subject' | 'schemaType'>,
    schema: ParsedSchema,
    messageName: string | undefined,
  ) {
    if (messageName !== undefined && schemaType !== 'PROTOBUF') {
      throw new EncodingError(`${subject} is not Protobuf, so it has no message ${messageName}`)
    }
    this.#id = id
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
    const schemas = new SchemaCache(client, SCHEMAS_TOPIC)
    const latest = await schemas.find({ subject }).catch((error: unknown) => {
      throw error instanceof UnknownSchema ? new EncodingError(error.message) : error
    })
    try {
      return new RecordEncoder(latest, parseSchema(schemas.stored, latest), messageName)
    } catch (error) {
      if (!(error instanceof InvalidSchema)) throw error
      throw new EncodingError(`the schema of ${subject} cannot be used: ${error.message}`)
    }
  }

  /** Throws `EncodingError`. */
  fromJson(json: string): Buffer {
    try {
      return withSchemaId(this.#id, this.#schema.fromJson(json, this.#messageName))
    } catch (error) {
      throw new EncodingError(errorText(error))
    }
  }
}
