import type { LEASE_SETTLEMENTS } from '#protocol'
import type { AcquiredRange, OffsetRange } from './delivery.ts'
import type { Holder } from './runs.ts'

/** What one request acquires, over one or more batches. */
export interface Acquisition {
  readonly memberId: Holder
  readonly lockedUntilMs: number
  readonly maxRecords: number
  /**
   * KIP-1206: if true, `maxRecords` is a strict limit, even within a batch; otherwise the last
   * batch is acquired completely.
   */
  readonly isStrict: boolean
  /** A Pub/Sub subscription's request skips records that have had fewer deliveries than this. */
  readonly minDeliveryCount?: number | undefined
  /** Number of records acquired so far. */
  count: number
  /**
   * Set if the request's first record has failed so often that its delivery is throttled. All other
   * records of the request must then have had this same number of deliveries.
   */
  onlyDelivered?: number | undefined
  /** True if the request must not acquire any more records. */
  isOver: boolean
}

/** Chooses the records of one partition for one request. */
export interface Picker {
  /** True if this picker skips records at the start of the partition. The next picker will not. */
  readonly beginsLater: boolean
  /** See `InFlight.nextToRead`. */
  nextToRead(from: number): number
  /** See `InFlight.acquire`. */
  acquire(batch: OffsetRange, room: number): AcquiredRange[]
}

/** An action on the lease of one record, such as accepting, releasing or extending it. */
export interface LeaseSettlement {
  readonly offset: number
  /** The delivery count and the epoch identify the lease. */
  readonly deliveryCount: number
  readonly leaseEpoch: number
  readonly type: (typeof LEASE_SETTLEMENTS)[number]
  /**
   * For `release` and `return`, the time before which the record is not delivered again, or 0. By
   * default, `release` uses the group's backoff and `return` has no delay.
   */
  readonly notBeforeMs?: number | undefined
  /** The new deadline of the lease, if the type is `extend`. */
  readonly lockedUntilMs: number
}
