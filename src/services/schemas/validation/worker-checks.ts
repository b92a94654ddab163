import type { Clock, StartWorker } from '../../../env/env.ts'
import { RecordCursor } from '../../../records/record-cursor.ts'
import type {
  InvalidRecord,
  RecordsToValidate,
  SenderNames,
} from '../../../records/schema-verdict.ts'
import { MAX_INVALID_RECORDS, type SchemaToCheck, STEPS_PER_JOB } from '../check-records.ts'
import type { JobInput, JobResult } from '../schema-jobs.ts'
import { LimitExceeded, SchemaWorkers } from '../schema-workers.ts'

/** The records of one job are limited, since copying them to a worker blocks the event loop. */
const JOB_BYTES = 256 * 1024
/** The schemas of a batch are limited too, since they are copied with each job. */
const MAX_SCHEMA_CHARACTERS = 32 * 1024 * 1024
/** A batch may take these steps plus `STEPS_PER_BYTE`. Usual records take under one per byte. */
const FREE_STEPS = 30_000_000
const STEPS_PER_BYTE = 50
/** A job with more steps or schema text than this marks its sender as costly for `COSTLY_MS`. */
const COSTLY_STEPS = 3 * STEPS_PER_JOB
const COSTLY_CHARACTERS = 1024 * 1024
const COSTLY_MS = 60_000
const MAX_COSTLY = 10_000

/**
 * Has records checked by workers, a part of a batch at a time. Connections take turns. Costly
 * senders share one place in the queue, and so one worker, which leaves the other to the rest.
 * Methods reject as `SchemaWorkers.run` does.
 */
export class WorkerChecks {
  readonly #clock: Clock
  readonly #workers: SchemaWorkers
  /** Until when each sender counts as costly, the oldest first. */
  readonly #costly = new Map<string, number>()

  constructor(clock: Clock, start: StartWorker) {
    this.#clock = clock
    this.#workers = new SchemaWorkers(clock, start)
  }

  recordTypes(
    given: JobInput<'recordTypes'>,
    sender: SenderNames,
  ): Promise<JobResult<'recordTypes'>> {
    return this.#run('recordTypes', given, sender)
  }

  async invalidAmong(
    { bytes, start, count }: RecordsToValidate,
    schemas: readonly SchemaToCheck[],
    checksContent: boolean,
    sender: SenderNames,
  ): Promise<InvalidRecord[]> {
    const characters = schemas
      .flatMap(({ source }) => [source, ...source.references])
      .reduce((sum, { schema }) => sum + schema.length, 0)
    if (characters > MAX_SCHEMA_CHARACTERS) {
      throw new LimitExceeded(`the limit of ${MAX_SCHEMA_CHARACTERS} characters of schemas`)
    }
    if (characters > COSTLY_CHARACTERS) this.#markCostly(sender)
    const maxSteps = FREE_STEPS + STEPS_PER_BYTE * (bytes.length - start)
    const invalid: InvalidRecord[] = []
    let [at, index, steps] = [start, 0, 0]
    while (index < count && invalid.length < MAX_INVALID_RECORDS) {
      if (steps > maxSteps) throw new LimitExceeded(`the limit of ${maxSteps} steps`)
      const part = partOf(bytes, at, count - index)
      const checked = await this.#run('check', { schemas, checksContent, ...part }, sender)
      if (checked.steps > COSTLY_STEPS) this.#markCostly(sender)
      for (const each of checked.invalid)
        invalid.push({ ...each, batchIndex: index + each.batchIndex })
      at += checked.sizeBytes
      index += checked.count
      steps += checked.steps
    }
    return invalid
  }

  close(): void {
    this.#workers.close()
  }

  async #run<Kind extends 'check' | 'recordTypes'>(
    kind: Kind,
    given: JobInput<Kind>,
    sender: SenderNames,
  ): Promise<JobResult<Kind>> {
    const isCostly = this.#clock.monotonicMs() < (this.#costly.get(sender.lasting) ?? 0)
    try {
      return await this.#workers.run(kind, given, isCostly ? 'costly' : `of ${sender.own}`)
    } catch (error) {
      if (error instanceof LimitExceeded) this.#markCostly(sender)
      throw error
    }
  }

  #markCostly({ lasting }: SenderNames): void {
    this.#costly.delete(lasting)
    this.#costly.set(lasting, this.#clock.monotonicMs() + COSTLY_MS)
    const [oldest = ''] = this.#costly.keys()
    if (this.#costly.size > MAX_COSTLY) this.#costly.delete(oldest)
  }
}

/** Returns the records for one job: about `JOB_BYTES` from `start` on, and at least one record. */
function partOf(bytes: Buffer, start: number, count: number): { data: Buffer; count: number } {
  if (bytes.length - start <= JOB_BYTES) return { data: bytes.subarray(start), count }
  const records = new RecordCursor(bytes, start, bytes.length, count)
  while (records.next() && records.end - start < JOB_BYTES);
  return { data: bytes.subarray(start, records.end), count: records.index + 1 }
}
