import type { Clock } from '../../env/env.ts'
import { hashOf, type StoredSchema } from './schema.ts'

const SKIPPED_MS = 60_000
/**
 * After this many of a client's records have exceeded a worker's limit, its other records of the
 * same schema are skipped too.
 */
const MAX_RECORDS_PER_CLIENT = 3

interface Skip {
  readonly untilMs: number
  readonly cause: Error
  /** Missing if the schema is to blame. */
  readonly record?: { readonly sizeBytes: number; readonly hash: string; readonly client: string }
}

/** The records and schemas that have exceeded a worker's limit, and are skipped for a while. */
export class SkippedRecords {
  readonly #clock: Clock
  readonly #skips = new WeakMap<StoredSchema, Skip[]>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Skips all records of the schema, for all clients. */
  addSchema(schema: StoredSchema, cause: Error): void {
    this.#add(schema, { cause })
  }

  addRecord(schema: StoredSchema, data: Buffer, client: string, cause: Error): void {
    this.#add(schema, { cause, record: { sizeBytes: data.length, hash: hashOf(data), client } })
  }

  /** Returns the error for which the record is skipped, or undefined if it is to be decoded. */
  causeFor(schema: StoredSchema, data: Buffer, client: string): Error | undefined {
    const skips = this.#skips.get(schema)
    if (skips === undefined) return undefined
    const nowMs = this.#clock.monotonicMs()
    while ((skips[0]?.untilMs ?? Infinity) <= nowMs) skips.shift()
    const hash = skips.some(({ record }) => record?.sizeBytes === data.length) && hashOf(data)
    const known = skips.find(({ record }) => record === undefined || record.hash === hash)
    const ofClient = skips.filter(({ record }) => record?.client === client)
    return (known ?? ofClient[MAX_RECORDS_PER_CLIENT - 1])?.cause
  }

  #add(schema: StoredSchema, skip: Omit<Skip, 'untilMs'>): void {
    const untilMs = this.#clock.monotonicMs() + SKIPPED_MS
    this.#skips.getOrInsertComputed(schema, (): Skip[] => []).push({ untilMs, ...skip })
  }
}
