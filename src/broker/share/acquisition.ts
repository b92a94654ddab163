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
  /** For subscriptions: records with fewer earlier deliveries are left. */
  readonly minDeliveryCount?: number | undefined
  /** Number of records acquired so far. */
  count: number
  /**
   * The number of earlier deliveries that all records must have, if few of them may be delivered at
   * once.
   */
  onlyDelivered?: number | undefined
  /** True if the request must not acquire any more records. */
  isOver: boolean
}

/** Chooses the records of one partition for one request. */
export interface Picker {
  /** Whether it leaves out records at the start, which the next picker does not. */
  readonly beginsLater: boolean
  /** See `InFlight.nextToRead`. */
  nextToRead(from: number): number
  /** See `InFlight.acquire`. */
  acquire(batch: OffsetRange, room: number): AcquiredRange[]
}

/** What becomes of the lease of one record. */
export interface LeaseSettlement {
  readonly offset: number
  /** Those of the lease. */
  readonly deliveryCount: number
  readonly leaseEpoch: number
  readonly type: (typeof LEASE_SETTLEMENTS)[number]
  /** For `release` and `return`: a time in the future, or 0. Default: the group's backoff, none. */
  readonly notBeforeMs?: number | undefined
  /** For `extend`. */
  readonly lockedUntilMs: number
}
