import type { JsonForm } from './formats/format.ts'
import { MAX_RECORDS, RecordBatches } from './record-batches.ts'
import { RegistryError, RegistryErrorCode } from './registry-error.ts'
import type { StoredSchema } from './schema.ts'
import type { SchemaCache, SchemaName } from './schema-cache.ts'
import type { RoundTrip, Sample, ValueToEncode } from './schema-jobs.ts'
import { type SchemaSource, sourceOf } from './schema-source.ts'
import { refusal, type SchemaWorkers } from './schema-workers.ts'
import type { SubjectRights } from './subject-rights.ts'
import { DATA_START, withSchemaId } from './wire-format.ts'

/** The limit for one call. The defaults of a schema can make a short value long. */
const MAX_ENCODED_BYTES = 128 * 1024 * 1024

export interface Encoding {
  /** Callers with the same name share a place in the queue for the workers. */
  readonly client?: string
  /** Chooses among the messages of a Protobuf file. Default: the first. */
  readonly messageName?: string | undefined
}

/** A value does not fit its schema. The message names the field and the cause. */
export class ValueMismatch extends RegistryError {
  /** The position of the value among those of the call. */
  readonly index: number

  constructor(index: number, message: string) {
    super(RegistryErrorCode.INVALID_REQUEST, message)
    this.index = index
  }
}

/**
 * Converts JSON to keys and values in Confluent's wire format, in another process. It is for
 * services: it follows the changes of subjects, and costs nothing until it is used.
 */
export class SchemaEncoder {
  readonly schemas: SchemaCache
  readonly #workers: SchemaWorkers
  /** A result that is a string says why the value does not fit. */
  readonly #batches: RecordBatches<ValueToEncode, Uint8Array | string>

  constructor(schemas: SchemaCache, workers: SchemaWorkers, form?: JsonForm) {
    this.schemas = schemas
    this.#workers = workers
    const sizeOf = ({ json }: ValueToEncode) => json.length
    this.#batches = new RecordBatches(schemas.clock, { sizeOf }, (schema, values, name) =>
      this.#withSource(schema, 'Encoding', (source) =>
        workers.run('encode', { source, values, form }, name),
      ),
    )
  }

  /** The topic that stores the schemas. A user who may read it may read schemas. */
  get schemasTopic(): string {
    return this.schemas.topic
  }

  /** Rejects like `SchemaCache.find`. */
  schemaOf(name: SchemaName, rights?: SubjectRights): Promise<StoredSchema> {
    return this.schemas.find(name, rights)
  }

  /**
   * Resolves to the bytes of all texts. Rejects with `ValueMismatch` for the first that does not
   * fit, or with another `RegistryError` for a limit or a schema that cannot be used.
   */
  async encode(
    schema: StoredSchema,
    texts: readonly string[],
    { client = '', messageName }: Encoding = {},
  ): Promise<Buffer[]> {
    if (messageName !== undefined && schema.schemaType !== 'PROTOBUF') {
      const reason = `${schema.subject} is not Protobuf, so it has no message ${messageName}`
      throw new RegistryError(RegistryErrorCode.INVALID_REQUEST, reason)
    }
    const encoded: Buffer[] = []
    let bytes = 0
    for (let at = 0; at < texts.length; at += MAX_RECORDS) {
      const values = texts.slice(at, at + MAX_RECORDS).map((json) => ({ json, messageName }))
      for (const result of await this.#batches.add(client, schema, values)) {
        if (typeof result === 'string') throw new ValueMismatch(encoded.length, result)
        encoded.push(withSchemaId(schema.id, result))
        bytes += result.length
      }
      if (bytes > MAX_ENCODED_BYTES) {
        throw new RegistryError(
          413,
          `encoded, the values have more than ${MAX_ENCODED_BYTES} bytes`,
        )
      }
    }
    return encoded
  }

  /** Makes a value that `encode` accepts, or says why it cannot. Rejects with `RegistryError`. */
  sample(schema: StoredSchema, { client = '', messageName }: Encoding = {}): Promise<Sample> {
    return this.#withSource(schema, 'Making a sample', (source) =>
      this.#workers.run('sample', { source, messageName }, client),
    )
  }

  /**
   * Finds out how to encode the JSON of a decoded key or value again, and whether that gives its
   * bytes. Rejects with `RegistryError`.
   */
  roundTrip(schema: StoredSchema, bytes: Buffer, json: string, client = ''): Promise<RoundTrip> {
    const data = bytes.subarray(DATA_START)
    return this.#withSource(schema, 'Encoding', (source) =>
      this.#workers.run('roundTrip', { source, data, json }, client),
    )
  }

  async #withSource<Result>(
    schema: StoredSchema,
    work: string,
    run: (source: SchemaSource) => Promise<Result>,
  ): Promise<Result> {
    try {
      return await run(sourceOf(this.schemas.stored, schema.subject, schema))
    } catch (error) {
      throw refusal(error, `${work} with the schema ${schema.id}`)
    }
  }
}
