import { BrokerError } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { SCHEMAS_TOPIC } from '../../config/own-topics.ts'
import { type Clock, NetworkError, type StartWorker } from '../../env/env.ts'
import { startWorker } from '../../env/node/worker-process.ts'
import { InvalidSchema, type JsonForm } from './formats/format.ts'
import { type ConversionOptions, RecordBatches } from './record-batches.ts'
import { RegistryError } from './registry-error.ts'
import type { StoredSchema } from './schema.ts'
import { STALE_MS } from './schema-cache.ts'
import { SchemaLog } from './schema-log.ts'
import { sourceOf } from './schema-source.ts'
import { refusal } from './schema-work.ts'
import { LimitExceeded, SchemaWorkers } from './schema-workers.ts'
import { SkippedRecords } from './skipped-records.ts'
import { StoredSchemas } from './stored-schemas.ts'
import { DATA_START, schemaIdOf } from './wire-format.ts'

/** How long records stay undecoded after the schemas could not be read. */
const RETRY_MS = 10_000

export interface DecoderOptions extends ConversionOptions {
  /**
   * Rejects while the schemas cannot be read, the workers are busy or the record is skipped, so
   * that a good record is not taken for a bad one.
   */
  readonly isStrict?: boolean
}

export interface Decoding {
  /** Where the record is from. Its subjects tell the context of the id. */
  readonly topic?: string
  /** Those with the same name share a place in the queue for the workers. */
  readonly client?: string
}

/** The JSON of a record, undefined if it does not fit, or why it was skipped. */
type Result = string | undefined | Error

/**
 * Converts keys and values in Confluent's wire format to JSON, in another process. Reads the schemas
 * from the topic in which a registry keeps them, so that nobody has to name the registry.
 */
export class RecordDecoder {
  readonly schemasTopic: string
  readonly #clock: Clock
  readonly #isStrict: boolean
  readonly #form: JsonForm | undefined
  readonly #stored = new StoredSchemas()
  readonly #log: SchemaLog
  readonly #workers: SchemaWorkers
  readonly #batches: RecordBatches<Buffer, Result>
  readonly #skipped: SkippedRecords
  /** When to read the schemas again for an id that is known, and for one that is not. */
  #staleAtMs = 0
  #retryAtMs = 0
  /** Why the schemas could not be read the last time. */
  #failure: Error | undefined

  constructor(
    client: KafkaClient,
    topic = SCHEMAS_TOPIC,
    start: StartWorker = startWorker,
    { form, workers, isStrict = false }: DecoderOptions = {},
  ) {
    this.#form = form
    this.#isStrict = isStrict
    this.schemasTopic = topic
    this.#clock = client.world.clock
    this.#skipped = new SkippedRecords(this.#clock)
    this.#log = new SchemaLog({ client, topic, state: this.#stored })
    this.#workers = workers ?? new SchemaWorkers(this.#clock, start)
    this.#batches = new RecordBatches(this.#clock, (...job) => this.#decode(...job))
  }

  /**
   * Resolves to undefined for bytes in another format, without a known schema, not fitting it, or
   * past a limit. Records that are asked for in the same turn are decoded together, which is faster.
   */
  async toJson(bytes: Buffer, { topic, client = '' }: Decoding = {}): Promise<string | undefined> {
    const id = schemaIdOf(bytes)
    const stored = id === undefined ? undefined : await this.#schemaOf(id, topic)
    if (stored === undefined) {
      if (this.#isStrict && id !== undefined && this.#failure) throw this.#failure
      return undefined
    }
    const result = await this.#batches.add(client, stored, bytes.subarray(DATA_START), bytes.length)
    if (!(result instanceof Error)) return result
    if (this.#isStrict) throw refusal(result, `Decoding with the schema ${stored.id}`)
    return undefined
  }

  /** Ends the workers. They keep no process alive, so a command need not call it. */
  close(): void {
    this.#workers.close()
  }

  /** Resolves to the results of one or more of the first records. */
  async #decode(
    stored: StoredSchema,
    all: readonly Buffer[],
    client: string,
  ): Promise<readonly Result[]> {
    const causes = all.map((record) => this.#skipped.causeFor(stored, record, client))
    const end = causes.findIndex((cause) => (cause === undefined) !== (causes[0] === undefined))
    const records = end < 0 ? all : all.slice(0, end)
    if (causes[0] !== undefined) return causes.slice(0, records.length)
    try {
      const texts = await this.#run(stored, records, client)
      return texts instanceof Error ? await this.#blame(stored, records, client, texts) : texts
    } catch (error) {
      if (error instanceof RegistryError && !this.#isStrict) return records.map(() => undefined)
      throw error
    }
  }

  /** Finds out whether the schema has made the job fail, or which of its records. */
  async #blame(stored: StoredSchema, records: readonly Buffer[], client: string, cause: Error) {
    const [record, another] = records
    if (another !== undefined) {
      const results: Result[] = []
      for (const each of records) results.push(...(await this.#decode(stored, [each], client)))
      return results
    }
    const withoutRecords = await this.#run(stored, [], client)
    if (withoutRecords instanceof Error) this.#skipped.addSchema(stored, cause)
    else if (record !== undefined) this.#skipped.addRecord(stored, record, client, cause)
    return [cause]
  }

  /** Resolves to an error if the job exceeds a limit, or the schema is invalid. */
  async #run(stored: StoredSchema, records: readonly Buffer[], client: string) {
    try {
      const source = sourceOf(this.#stored, stored.subject, stored)
      const [data, lengths] = [Buffer.concat(records), records.map(({ length }) => length)]
      return await this.#workers.run('decode', { source, data, lengths, form: this.#form }, client)
    } catch (error) {
      if (error instanceof LimitExceeded || error instanceof InvalidSchema) return error
      throw error
    }
  }

  async #schemaOf(id: number, topic: string | undefined): Promise<StoredSchema | undefined> {
    const subjects = topic === undefined ? [] : [`${topic}-value`, `${topic}-key`]
    const find = () => {
      const contexts = subjects.map((subject) => this.#stored.contextWithId(id, subject))
      return this.#stored.firstWithId(
        id,
        contexts.find((each) => each !== undefined),
      )
    }
    const known = find()
    if (this.#clock.monotonicMs() < (known ? this.#staleAtMs : this.#retryAtMs)) return known
    await this.#readSchemas()
    return find()
  }

  /**
   * Records are shown without a schema if the cluster does not allow to read it, or does not
   * answer.
   */
  async #readSchemas(): Promise<void> {
    try {
      await this.#log.catchUp()
      this.#failure = undefined
      this.#staleAtMs = this.#clock.monotonicMs() + STALE_MS
    } catch (error) {
      if (!(error instanceof NetworkError || error instanceof BrokerError)) throw error
      this.#failure = error
      this.#retryAtMs = this.#clock.monotonicMs() + RETRY_MS
      this.#staleAtMs = this.#retryAtMs
    }
  }
}
