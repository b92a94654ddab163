import type { RecordToSend } from '../../../../client/producer.ts'
import { MIB } from '../../../../config/keys/row.ts'
import type { Clock } from '../../../../env/env.ts'
import { within } from '../../../../env/pause.ts'
import type { SourceBatch } from '../../plugins/task.ts'

export interface EncodedBatch extends Omit<SourceBatch, 'records'> {
  readonly records: readonly RecordToSend[]
  /** The bytes of the records' keys and values. */
  readonly bytes: number
}

const MAX_BYTES = 4 * MIB
/** Estimated memory of a record, or a batch, without its bytes. */
const OVERHEAD_BYTES = 200

/** Lets a source work ahead while a transaction is committed. One side adds, and one takes. */
export class SourceQueue {
  readonly #clock: Clock
  readonly #batches: EncodedBatch[] = []
  #bytes = 0
  #isEnded = false
  #isCommitted = true
  #committed = () => {}
  #added = () => {}
  #taken = () => {}

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get isEnded(): boolean {
    return this.#isEnded
  }

  /** Resolves when there is room for more. */
  async add(batch: EncodedBatch): Promise<void> {
    if (this.#isEnded) return
    this.#batches.push(batch)
    this.#isCommitted = false
    this.#bytes += memoryOf(batch)
    this.#added()
    while (this.#bytes > MAX_BYTES && !this.#isEnded) {
      await new Promise<void>((resolve) => {
        this.#taken = resolve
      })
    }
  }

  /** Stops accepting batches. The queued ones can still be taken. */
  end(): void {
    this.#isEnded = true
    this.#added()
    this.#taken()
  }

  /** Resolves to the next batch without taking it, or to undefined at the end or timeout. */
  async peek(timeoutMs?: number): Promise<EncodedBatch | undefined> {
    if (this.#batches.length === 0 && !this.#isEnded) {
      const added = new Promise<void>((resolve) => {
        this.#added = resolve
      })
      await (timeoutMs === undefined
        ? added
        : within(this.#clock, timeoutMs, added, () => undefined))
    }
    return this.#batches[0]
  }

  /** Resolves when all added batches are committed, which is never if the task ends before. */
  async allCommitted(): Promise<void> {
    if (this.#isCommitted) return
    await new Promise<void>((resolve) => {
      this.#committed = resolve
    })
  }

  /** Notes that all taken batches are committed. */
  noteCommit(): void {
    this.#isCommitted = this.#batches.length === 0
    if (this.#isCommitted) this.#committed()
  }

  take(): void {
    const batch = this.#batches.shift()
    if (batch !== undefined) this.#bytes -= memoryOf(batch)
    this.#taken()
  }
}

function memoryOf({ records, bytes }: EncodedBatch): number {
  return bytes + OVERHEAD_BYTES * (records.length + 1)
}
