import type { LeaseConsumer, LeasedRecord } from '../../client/lease-consumer.ts'
import type { Settlement } from '../../client/leases.ts'
import type { Clock, Timer } from '../../env/env.ts'

const LINGER_MS = 100

/**
 * Batches settlements, because each request for them is a disk write that costs more than several
 * webhooks. If a settlement is lost, the lease ends and the record is sent again.
 */
export class Settlements {
  readonly #clock: Clock
  readonly #consumer: LeaseConsumer
  readonly #waiting = new Map<LeasedRecord, Settlement>()
  #timer: Timer | undefined

  constructor(clock: Clock, consumer: LeaseConsumer) {
    this.#clock = clock
    this.#consumer = consumer
  }

  add(record: LeasedRecord, settlement: Settlement, mayLinger: boolean): void {
    this.#waiting.set(record, settlement)
    if (mayLinger) this.#timer ??= this.#clock.after(LINGER_MS, () => this.flush())
    else this.flush()
  }

  flush(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    for (const [record, settlement] of this.#waiting) void this.#consumer.settle(record, settlement)
    this.#waiting.clear()
  }
}
