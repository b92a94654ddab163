import { type DecodedForm, InvalidSchema } from './formats/format.ts'
import { RecordBatches } from './record-batches.ts'
import { RegistryError } from './registry-error.ts'
import type { StoredSchema } from './schema.ts'
import type { SchemaCache } from './schema-cache.ts'
import type { JobResult } from './schema-jobs.ts'
import { sourceOf } from './schema-source.ts'
import { LimitExceeded, refusal, type SchemaWorkers } from './schema-workers.ts'
import { SkippedRecords } from './skipped-records.ts'
import type { SubjectRights } from './subject-rights.ts'
import { schemaIdOf } from './wire-format.ts'

export interface DecoderOptions {
  readonly form?: DecodedForm
  /**
   * If true, `toJson` rejects while the schemas cannot be read, the workers are busy or the record
   * is skipped, so that a good record is not taken for a bad one.
   */
  readonly isStrict?: boolean
  /** Larger jobs are cheaper, but hold a worker for longer, so they suit its only user. */
  readonly recordsPerJob?: number
}

export interface Decoding {
  /** The topic of the record. Its subjects decide in which context the id is looked up. */
  readonly topic?: string
  /** Callers with the same name share a place in the queue for the workers. */
  readonly client?: string
  /** With these, `toJson` rejects with `RegistryError` for a schema that the user may not read. */
  readonly rights?: SubjectRights
}

/** The JSON of a record, undefined if it does not fit, or why it was skipped. */
type Result = Buffer | undefined | Error

/**
 * Converts keys and values in Confluent's wire format to JSON, in another process. Reads the
 * schemas from the topic in which a registry keeps them, so that nobody has to name the registry.
 */
export class RecordDecoder {
  readonly #cache: SchemaCache
  readonly #isStrict: boolean
  readonly #form: DecodedForm | undefined
  readonly #workers: SchemaWorkers
  readonly #batches: RecordBatches<Buffer, Result>
  readonly #skipped: SkippedRecords
  #sparse: RecordDecoder | undefined

  constructor(cache: SchemaCache, workers: SchemaWorkers, options: DecoderOptions) {
    const { form, isStrict, recordsPerJob } = options
    this.#cache = cache
    this.#workers = workers
    this.#form = form
    this.#isStrict = isStrict ?? false
    this.#skipped = new SkippedRecords(cache.clock)
    const limits = { sizeOf: ({ length }: Buffer) => length, maxRecords: recordsPerJob }
    this.#batches = new RecordBatches(cache.clock, limits, (...job) => this.#decode(...job))
  }

  /** A decoder like this one for the form `sparse`, whose fields all take up bytes. */
  get sparse(): RecordDecoder {
    const options = { form: 'sparse', isStrict: this.#isStrict } as const
    this.#sparse ??= new RecordDecoder(this.#cache, this.#workers, options)
    return this.#sparse
  }

  /**
   * Resolves to undefined for bytes in another format, without a known schema, not fitting it, or
   * past a limit. Calls in the same turn of the event loop share a job, which is faster.
   */
  async toJson(bytes: Buffer, decoding: Decoding = {}): Promise<string | undefined> {
    const id = schemaIdOf(bytes)
    if (id === undefined) return undefined
    return (await this.#textsOf(id, [bytes], decoding))[0]?.toString()
  }

  /** Like `toJson` for each of the list, but looks up each schema once, and resolves to UTF-8. */
  async allToJson(
    list: readonly (Buffer | null)[],
    decoding: Decoding = {},
  ): Promise<(Buffer | undefined)[]> {
    const placesById = new Map<number, number[]>()
    const texts = list.map((bytes, at): Buffer | undefined => {
      const id = bytes === null ? undefined : schemaIdOf(bytes)
      if (id !== undefined) placesById.getOrInsertComputed(id, () => []).push(at)
      return undefined
    })
    const decoded = placesById.entries().map(async ([id, places]) => {
      const own = await this.#textsOf(
        id,
        places.map((at) => list[at]!),
        decoding,
      )
      for (let index = 0; index < own.length; index++) texts[places[index]!] = own[index]
    })
    await Promise.all(decoded)
    return texts
  }

  /** Decodes records with one id. Resolves to an empty list if no schema has the id. */
  async #textsOf(
    id: number,
    records: readonly Buffer[],
    { topic, client = '', rights }: Decoding,
  ): Promise<(Buffer | undefined)[]> {
    const stored = await this.#cache.ofRecord(id, topic)
    if (stored === undefined) {
      const { failure } = this.#cache
      if (this.#isStrict && failure) throw failure
      return []
    }
    if (rights !== undefined) this.#cache.readable(stored, rights)
    return (await this.#batches.add(client, stored, records)).map((result) => {
      if (!(result instanceof Error)) return result
      if (this.#isStrict) throw refusal(result, `Decoding with the schema ${stored.id}`)
      return undefined
    })
  }

  /** Decodes at least one record from the start of the list, and resolves to their results. */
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
      return texts instanceof Error ? await this.#findCause(stored, records, client, texts) : texts
    } catch (error) {
      if (error instanceof RegistryError && !this.#isStrict) return records.map(() => undefined)
      throw error
    }
  }

  /** Finds out whether the schema has made the job fail, or which of its records. */
  async #findCause(stored: StoredSchema, records: readonly Buffer[], client: string, cause: Error) {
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
      const source = sourceOf(this.#cache.stored, stored.subject, stored)
      const [data, lengths] = [Buffer.concat(records), records.map(({ length }) => length)]
      const job = { source, data, lengths, form: this.#form }
      return splitTexts(await this.#workers.run('decode', job, client))
    } catch (error) {
      if (error instanceof LimitExceeded || error instanceof InvalidSchema) return error
      throw error
    }
  }
}

function splitTexts({ texts, lengths }: JobResult<'decode'>): (Buffer | undefined)[] {
  const { buffer } = texts
  let end = texts.byteOffset
  return lengths.map((length) => {
    if (length < 0) return undefined
    end += length
    return Buffer.from(buffer, end - length, length)
  })
}
