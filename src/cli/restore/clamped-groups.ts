import { ZERO_UUID } from '#protocol'
import type { KeyedRecord } from '../../broker/backup/batches.ts'
import { groupRecordCodec, type OffsetRecord } from '../../broker/group/group-records.ts'
import { Delivery } from '../../broker/share/delivery.ts'
import {
  applyUpdate,
  NOT_READ,
  type ShareStateRecord,
  type StoredShareState,
  shareStateCodec,
} from '../../broker/share/state-records.ts'

export interface RestoredEnds {
  readonly name: string
  readonly topicId: string
  /** True if the metadata had another topic of this name. */
  readonly replacesOther: boolean
  /** The restored end offset of each partition, not counting added abort markers. */
  readonly endOffsets: readonly number[]
}

/** A group's offset that was moved back, since the restored log does not have it. */
export interface MovedOffset {
  readonly group: string
  readonly topic: string
  readonly partition: number
  readonly from: number
  readonly to: number
}

/** The types of records that are kept besides offsets. A share group's state needs them. */
const KEPT_TYPES: readonly string[] = ['share epoch', 'share partitions']

/**
 * Limits the offsets of groups to the ends of the restored logs, whose later offsets will be
 * reused. Members are left out, so that new ones need not wait for their sessions to end.
 */
export class ClampedGroups {
  readonly groupIds = new Set<string>()
  readonly moved: MovedOffset[] = []
  readonly #byName: ReadonlyMap<string, RestoredEnds>
  readonly #byId: ReadonlyMap<string, RestoredEnds>
  readonly #nowMs: number

  constructor(topics: readonly RestoredEnds[], nowMs: number) {
    this.#byName = new Map(topics.map((topic) => [topic.name, topic]))
    this.#byId = new Map(topics.map((topic) => [topic.topicId, topic]))
    this.#nowMs = nowMs
  }

  /** Yields the records to restore for a partition of `__consumer_offsets`. */
  *offsets(records: Iterable<KeyedRecord>): Generator<KeyedRecord, undefined> {
    for (const stored of records) {
      const record = groupRecordCodec.decode(stored)
      const kept = record?.type === 'offset' ? this.#offset(record) : record
      if (kept === undefined || (kept.type !== 'offset' && !KEPT_TYPES.includes(kept.type)))
        continue
      this.groupIds.add(kept.groupId)
      yield { timestampMs: this.#nowMs, ...groupRecordCodec.encode(kept) }
    }
  }

  #offset(record: OffsetRecord): OffsetRecord | undefined {
    const { groupId: group, topic: name, partition, committed } = record
    const topic = this.#byName.get(name)
    const endOffset = topic?.endOffsets[partition]
    if (committed === null || topic === undefined || endOffset === undefined) return undefined
    const byName = committed.topicId === ZERO_UUID
    if (!byName && committed.topicId !== topic.topicId) return undefined
    const offset = byName && topic.replacesOther ? 0 : Math.min(committed.offset, endOffset)
    const isMoved = offset !== committed.offset
    if (isMoved)
      this.moved.push({ group, topic: name, partition, from: committed.offset, to: offset })
    // The commit time is renewed, since offsets of a group without members expire counting from it.
    const times = { commitTimestampMs: this.#nowMs, expireTimestampMs: -1 }
    const leaderEpoch = isMoved ? -1 : committed.leaderEpoch
    return { ...record, committed: { ...committed, ...times, offset, leaderEpoch } }
  }

  /** Yields the records to restore for a partition of `__share_group_state`. */
  *shareStates(records: Iterable<KeyedRecord>): Generator<KeyedRecord, undefined> {
    const states = new Map<string, ShareStateRecord>()
    for (const stored of records) {
      const record = shareStateCodec.decode(stored)
      if (!record?.value) continue
      const { groupId, topicId, partition, isUpdate } = record
      const key = `${topicId}/${partition}/${groupId}`
      const value = isUpdate ? applyUpdate(states.get(key)?.value, record.value) : record.value
      states.set(key, { groupId, topicId, partition, value })
    }
    for (const state of states.values()) {
      const { groupId: group, topicId, partition, value: before } = state
      const topic = this.#byId.get(topicId)
      const to = topic?.endOffsets[partition]
      if (before === null || topic === undefined || to === undefined) continue
      const from = before.startOffset
      if (from > to) this.moved.push({ group, topic: topic.name, partition, from, to })
      const value = endingAt(before, to)
      yield { timestampMs: this.#nowMs, ...shareStateCodec.encode({ ...state, value }) }
    }
  }
}

function endingAt(state: StoredShareState, endOffset: number): StoredShareState {
  const batches = state.batches
    .filter(({ firstOffset }) => firstOffset < endOffset)
    .map((batch) => ({ ...batch, lastOffset: Math.min(batch.lastOffset, endOffset - 1) }))
  const done: readonly Delivery[] = [Delivery.acknowledged, Delivery.archived, Delivery.passed]
  const doneCount = batches
    .filter(({ deliveryState }) => done.includes(deliveryState))
    .reduce((sum, { firstOffset, lastOffset }) => sum + lastOffset - firstOffset + 1, 0)
  const parkedKeys = (state.parkedKeys ?? [])
    .filter(({ firstOffset }) => firstOffset < endOffset)
    .map((parked) => {
      const cut = Math.max(0, parked.lastOffset + 1 - endOffset)
      return {
        ...parked,
        lastOffset: parked.lastOffset - cut,
        count: Math.max(0, parked.count - cut),
      }
    })
  const completeCount = parkedKeys.reduce((left, { count }) => left - count, doneCount)
  const startOffset = Math.min(state.startOffset, endOffset)
  return { ...state, leaderEpoch: NOT_READ, startOffset, batches, completeCount, parkedKeys }
}
