import {
  readShareSnapshotKey,
  readShareSnapshotValue,
  readShareUpdateKey,
  readShareUpdateValue,
  writeShareSnapshotKey,
  writeShareSnapshotValue,
} from '#protocol'
import { ownBytes } from '../../base/own-bytes.ts'
import type { RecordCodec } from '../coordinator/coordinator-shard.ts'
import { KEY_VERSION, prefixOf, withPrefix } from '../coordinator/prefixed.ts'
import { Delivery, type ParkedKey, type StateBatch } from './delivery.ts'

/** A partition that a share group reads. */
export interface ShareKey {
  readonly groupId: string
  readonly topicId: string
  readonly partition: number
}

export interface ShareState {
  /** Incremented when the first member of the group or an administrator sets the start offset. */
  readonly stateEpoch: number
  /**
   * Leader epoch of the partition leader that has read the state last, and may write it. `NOT_READ`
   * before that.
   */
  readonly leaderEpoch: number
  /** Incremented with each write, so that late or repeated writes are ignored. */
  readonly snapshotEpoch: number
  /** All earlier records are done. `NOT_BEGUN` until the first member reads. */
  readonly startOffset: number
  /** Number of finished records after the start offset. */
  readonly completeCount: number
  readonly batches: readonly StateBatch[]
  /** Number of records that were removed from the log before they were done. */
  readonly lostCount?: number
  readonly parkedKeys?: readonly ParkedKey[]
}

/** Returns the fields that Ottla adds to Kafka's state, leaving out empty ones. Keys are copied. */
export function ownFields(
  lostCount = 0,
  parked: readonly ParkedKey[] = [],
): Pick<ShareState, 'lostCount' | 'parkedKeys'> {
  const parkedKeys = parked.map((each) => ({ ...each, key: ownBytes(each.key) }))
  return { ...(lostCount > 0 && { lostCount }), ...(parked.length > 0 && { parkedKeys }) }
}

export const NOT_BEGUN = -1
export const NOT_READ = -1

/** A record of `__share_group_state`. A null value is a tombstone. */
export interface ShareStateRecord extends ShareKey {
  readonly value: StoredShareState | null
  /** True for Kafka's ShareUpdate record, which holds only changes to the state; see `applyUpdate`. */
  readonly isUpdate?: boolean
}

export interface StoredShareState extends ShareState {
  readonly createdMs: number
  readonly writtenMs: number
}

/**
 * Record types at the start of each key. Only Kafka writes updates; here the whole state is stored
 * each time.
 */
const SNAPSHOT_KEY = 0
const UPDATE_KEY = 1
const VALUE_VERSION = 0

const deliveries: ReadonlySet<number> = new Set(Object.values(Delivery))

export const shareStateCodec: RecordCodec<ShareStateRecord> = {
  encode({ value, ...key }) {
    return {
      key: withPrefix(SNAPSHOT_KEY, (writer) => writeShareSnapshotKey(writer, key, KEY_VERSION)),
      value: value === null ? null : encodeValue(value),
    }
  },

  decode({ key, value }) {
    if (prefixOf(key) === UPDATE_KEY && value !== null) {
      const names = readShareUpdateKey(key, 2, key.length, KEY_VERSION)
      return { value: decodeUpdate(value), isUpdate: true, ...names }
    }
    if (prefixOf(key) !== SNAPSHOT_KEY) return undefined
    const names = readShareSnapshotKey(key, 2, key.length, KEY_VERSION)
    return { value: value === null ? null : decodeValue(value), ...names }
  },
}

function encodeValue({ completeCount, createdMs, writtenMs, batches, ...state }: StoredShareState) {
  const value = {
    deliveryCompleteCount: completeCount,
    createTimestamp: createdMs,
    writeTimestamp: writtenMs,
    stateBatches: batches,
    ...state,
  }
  return withPrefix(VALUE_VERSION, (writer) =>
    writeShareSnapshotValue(writer, value, VALUE_VERSION),
  )
}

function decodeValue(bytes: Buffer): StoredShareState {
  const { deliveryCompleteCount, createTimestamp, writeTimestamp, stateBatches, ...rest } =
    readShareSnapshotValue(bytes, 2, bytes.length, prefixOf(bytes))
  const { lostCount, parkedKeys, ...state } = rest
  return {
    completeCount: deliveryCompleteCount,
    createdMs: createTimestamp,
    writtenMs: writeTimestamp,
    batches: stateBatches.map(stateBatchOf),
    ...state,
    ...ownFields(lostCount, parkedKeys),
  }
}

function decodeUpdate(bytes: Buffer): StoredShareState {
  const { deliveryCompleteCount, stateBatches, ...state } = readShareUpdateValue(
    bytes,
    2,
    bytes.length,
    prefixOf(bytes),
  )
  const completeCount = deliveryCompleteCount
  const missing = { stateEpoch: 0, createdMs: 0, writtenMs: 0 }
  return { ...missing, ...state, completeCount, batches: stateBatches.map(stateBatchOf) }
}

/** Applies an update of Kafka to a state. -1 and missing batches mean no change. */
export function applyUpdate(
  state: StoredShareState | null | undefined,
  update: StoredShareState,
): StoredShareState {
  if (!state) return update
  const { completeCount } = update
  const leaderEpoch = update.leaderEpoch === -1 ? state.leaderEpoch : update.leaderEpoch
  const startOffset = update.startOffset === -1 ? state.startOffset : update.startOffset
  let batches = state.batches
  for (const changed of update.batches) {
    const { firstOffset, lastOffset } = changed
    const others = [...without(batches, firstOffset, lastOffset), changed]
    batches = others.sort((left, right) => left.firstOffset - right.firstOffset)
  }
  batches = without(batches, 0, startOffset - 1)
  return { ...state, leaderEpoch, startOffset, completeCount, batches }
}

/** Cuts the offsets from `first` to `last` out of the batches. */
function without(batches: readonly StateBatch[], first: number, last: number): StateBatch[] {
  return batches
    .flatMap((batch) => [
      { ...batch, lastOffset: Math.min(batch.lastOffset, first - 1) },
      { ...batch, firstOffset: Math.max(batch.firstOffset, last + 1) },
    ])
    .filter(({ firstOffset, lastOffset }) => firstOffset <= lastOffset)
}

/**
 * Converts a stored batch. Unknown states of newer versions become available: one delivery too many
 * is better than none.
 */
export function stateBatchOf({
  notBeforeMs = 0,
  ...batch
}: Omit<StateBatch, 'deliveryState'> & { readonly deliveryState: number }): StateBatch {
  const { firstOffset, lastOffset, deliveryCount } = batch
  const deliveryState = isDelivery(batch.deliveryState) ? batch.deliveryState : Delivery.available
  const known = { firstOffset, lastOffset, deliveryState, deliveryCount }
  return notBeforeMs === 0 ? known : { notBeforeMs, ...known }
}

function isDelivery(code: number): code is Delivery {
  return deliveries.has(code)
}
