/**
 * Delivery state of a record in a share group (KIP-932), with the codes that Kafka stores.
 *
 * | state        | meaning                                                                        |
 * | ------------ | ------------------------------------------------------------------------------ |
 * | available    | can be acquired by any member                                                  |
 * | acquired     | locked by a member for a limited time; when stored: a dead letter is pending   |
 * | acknowledged | processed                                                                      |
 * | archived     | not delivered again: rejected, delivered too often, or not in the log          |
 * | passed       | Ottla's own, only when stored: done, except for the records of parked keys     |
 */
export const Delivery = {
  available: 0,
  acquired: 1,
  acknowledged: 2,
  archived: 4,
  passed: 100,
} as const
export type Delivery = (typeof Delivery)[keyof typeof Delivery]

export function isDone(state: Delivery): boolean {
  return state === Delivery.acknowledged || state === Delivery.archived
}

/** Acknowledgement types that members send for acquired records. */
export const Acknowledge = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const

/** Adjacent records with the same state. Both offsets are inclusive. */
export interface StateBatch {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly deliveryState: Delivery
  readonly deliveryCount: number
  /** Wall-clock time before which available records are not delivered again. */
  readonly notBeforeMs?: number
}

/** Records that a member has acquired. Both offsets are inclusive. */
export interface AcquiredRange {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly deliveryCount: number
}

export interface AcknowledgedBatch {
  readonly firstOffset: number
  readonly lastOffset: number
  /** One type for all offsets, or one for each. */
  readonly acknowledgeTypes: readonly number[]
}

export interface OffsetRange {
  readonly firstOffset: number
  readonly lastOffset: number
}

/** What the content of a record says about its delivery. */
export interface Inspected {
  readonly offset: number
  readonly key: Buffer | null
  /** The future time before which the record must not be delivered, or 0 if it is due. */
  readonly notBeforeMs: number
}

/** A key whose unfinished records in this offset range are left in the log, not in flight. */
export interface ParkedKey extends OffsetRange {
  /** The record's key, or its hash if the key is long (see `keyIdOf`). */
  readonly key: Buffer
  readonly count: number
}
