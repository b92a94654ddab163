import type { GroupConfig } from '../../config/group-config.ts'
import type { InFlight } from './in-flight.ts'

/** Counts the waiting records in all share partitions of a broker. */
export interface WaitingRecords {
  count: number
}

/**
 * The most waiting records of one share partition, besides the locked ones. The state is stored in
 * one batch of at most 1 MiB, where each waiting or locked record takes up to 51 bytes.
 */
export const MAX_WAITING = 10_000
const MAX_LOCKS = 10_000
/** The most unfinished records in the stored state of a subscription, which may lease them all. */
export const MAX_STORED = MAX_LOCKS + MAX_WAITING
/** The most waiting records on a broker. Each takes up to 300 bytes of memory. */
const MAX_WAITING_OF_BROKER = 500_000
/**
 * The most records of a subscription's partition that wait without enlarging the stored state (see
 * `KeyOrder.adjoiningCount`). They may fill only half of the broker's limit.
 */
const MAX_ADJOINING = 200_000
const ADJOINING_OF_BROKER = MAX_WAITING_OF_BROKER / 2
/** This many adjoining records count against the usual limits, leaving room to lease in batches. */
const RESERVED = 2_000

/** Limits the records that a share partition has in flight. */
export class Window {
  readonly #all: WaitingRecords
  readonly #config: () => GroupConfig
  #isSubscribed = false
  #counted = 0
  /** The part of `#counted` that is for the records of `KeyOrder.adjoiningCount`. */
  #adjoining = 0
  #isClosed = false

  constructor(all: WaitingRecords, config: () => GroupConfig) {
    this.#all = all
    this.#config = config
  }

  get locks(): number {
    return this.#isSubscribed ? MAX_LOCKS : this.#config()['share.partition.max.record.locks']
  }

  /** Switches to the limits of a Pub/Sub subscription, which may lease `MAX_STORED` records. */
  subscribe(): void {
    this.#isSubscribed = true
  }

  /** Returns how many more records may become in flight. Those that wait need no lock. */
  room({ openCount, waitingCount, adjoiningCount }: InFlight, locks = this.locks): number {
    if (this.#isClosed) return locks - openCount
    const others = this.#all.count - this.#counted
    const wanted = this.#isSubscribed && openCount >= locks ? MAX_WAITING : waitingCount
    this.#counted = Math.max(0, Math.min(wanted, MAX_WAITING, MAX_WAITING_OF_BROKER - others))
    if (this.#isSubscribed) {
      const left = Math.max(this.#adjoining, ADJOINING_OF_BROKER - others - this.#counted)
      this.#adjoining = Math.max(0, Math.min(adjoiningCount - RESERVED, MAX_ADJOINING, left))
      this.#counted += this.#adjoining
    }
    this.#all.count = others + this.#counted
    return locks + this.#counted - openCount
  }

  close(): void {
    this.#all.count -= this.#counted
    this.#counted = 0
    this.#isClosed = true
  }
}
