import type { LeaseConsumer, LeasedRecord } from '../../../client/lease-consumer.ts'
import type { Clock, Timer } from '../../../env/env.ts'

export const MAX_RECORDS_PER_REQUEST = 500
/** Prefetched records that nobody has taken after this time are returned to the share group. */
const KEPT_MS = 200

/**
 * Leases records ahead for subscribers that are quick. Each request makes the broker send whole
 * batches, however few of their records it asks for.
 */
export class Prefetcher {
  readonly #consumer: Pick<LeaseConsumer, 'next' | 'settle'>
  readonly #clock: Pick<Clock, 'after'>
  #records: LeasedRecord[] = []
  /** How many records to ask for. It doubles as long as subscribers take them in time. */
  #ahead = 0
  #timer: Timer | undefined

  constructor(consumer: Pick<LeaseConsumer, 'next' | 'settle'>, clock: Pick<Clock, 'after'>) {
    this.#consumer = consumer
    this.#clock = clock
  }

  async next(maxRecords: number): Promise<readonly LeasedRecord[]> {
    if (this.#records.length === 0) {
      this.#timer?.cancel()
      this.#records = [...(await this.#consumer.next(Math.max(maxRecords, this.#ahead)))]
      if (this.#records.length === 0) return []
      this.#ahead = Math.min(MAX_RECORDS_PER_REQUEST, this.#records.length * 2)
      this.#timer = this.#clock.after(KEPT_MS, () => this.giveBack())
    }
    return this.#records.splice(0, maxRecords)
  }

  giveBack(): void {
    this.#timer?.cancel()
    this.#ahead = 0
    for (const record of this.#records) void this.#consumer.settle(record, { type: 'return' })
    this.#records = []
  }
}
