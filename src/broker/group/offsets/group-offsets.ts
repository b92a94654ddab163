import { ZERO_UUID } from '#protocol'
import type { Decision } from '../../coordinator/coordinator-shard.ts'
import type { TransactionalProducer, TransactionMarker } from '../../coordinator/partition-store.ts'
import type { GroupCount } from '../group-count.ts'
import type { CommittedOffset, GroupRecord, OffsetRecord } from '../group-records.ts'
import { RECORDS_PER_SWEEP } from '../limits.ts'
import { CommittedOffsets } from './committed-offsets.ts'
import { bytesOfOffset, OffsetMemory } from './offset-memory.ts'
import {
  type CommitRequest,
  type Expiry,
  expiredOffsets,
  isOfTopic,
  type OffsetGroup,
  type OffsetToCommit,
  offsetTombstone,
} from './offset-protocol.ts'
import { type OffsetInTopic, PendingOffsets, UNSTABLE_OFFSET } from './pending-offsets.ts'

export interface TopicPartitionId {
  readonly topic: string
  readonly partition: number
}

export interface CommittedTopic {
  readonly topic: string
  readonly partitions: readonly {
    readonly partition: number
    readonly committed: CommittedOffset
  }[]
}

/**
 * The offsets of all groups of one partition of `__consumer_offsets`: the committed ones, and those
 * of open transactions, which may replace them. It knows nothing about members.
 */
export class GroupOffsets {
  readonly #committed = new CommittedOffsets()
  readonly #pending: PendingOffsets
  readonly #count: GroupCount
  readonly #memory: OffsetMemory

  constructor(count: GroupCount) {
    this.#count = count
    this.#memory = new OffsetMemory(count)
    this.#pending = new PendingOffsets(this.#memory)
  }

  /** Must be called when the partition is unloaded, or its offsets stay counted. */
  dropped(): void {
    this.#memory.clear()
  }

  /**
   * Returns a function that reports whether there is memory for one more offset of the request.
   * There is always some to replace an offset, even in a transaction, unless another one is already
   * replacing it: consumers that work must not stop.
   */
  roomFor(
    { groupId, clientHost }: Pick<CommitRequest, 'groupId' | 'clientHost'>,
    producer?: TransactionalProducer,
  ): (offset: OffsetToCommit) => boolean {
    let roomBytes = this.#memory.roomFor(groupId, clientHost)
    return ({ topic, partition, metadata }) => {
      const isReplaced = producer !== undefined && this.#pending.has(groupId, topic, partition)
      const before = isReplaced
        ? this.#pending.of(producer, groupId, topic, partition)
        : this.#committed.get(groupId, topic, partition)
      const growthBytes = bytesOfOffset({ metadata: metadata ?? '' }) - bytesOfOffset(before)
      if (growthBytes <= 0) return true
      if (growthBytes > roomBytes) {
        this.#count.offsetsRefused(clientHost)
        return false
      }
      roomBytes -= growthBytes
      return true
    }
  }

  /** Applies a record. With a `producer`, it takes effect when that transaction is committed. */
  replay(record: OffsetRecord, producer?: TransactionalProducer): void {
    if (producer === undefined) this.#apply(record)
    else if (record.committed !== null) this.#pending.add(producer, record, record.committed)
  }

  /** Ends a transaction. Returns the offsets that take effect. */
  replayMarker(marker: TransactionMarker): readonly { readonly record: OffsetRecord }[] {
    const ended = this.#pending.take(marker)
    for (const { record, committed, order } of ended) {
      if (marker.committed) this.#apply(record, order)
      // The pending offset's memory is released last, so that the group stays charged to its host.
      this.#memory.add(record.groupId, -bytesOfOffset(committed))
    }
    return marker.committed ? ended : []
  }

  /**
   * Applies an offset. For one from a transaction, `pendingOrder` is its place in arrival order.
   */
  #apply({ groupId, topic, partition, committed }: OffsetRecord, pendingOrder?: number): void {
    this.#pending.overrule(groupId, topic, partition, pendingOrder)
    const before =
      committed === null
        ? this.#committed.delete(groupId, topic, partition)
        : this.#committed.set(groupId, topic, partition, committed)
    this.#memory.add(groupId, bytesOfOffset(committed) - bytesOfOffset(before))
  }

  /** Reports whether the group has offsets, including those of open transactions. */
  hasAny(groupId: string): boolean {
    return this.#committed.ofGroup(groupId).size > 0 || this.#pending.hasAny(groupId)
  }

  /** Reports whether the group has an offset for the partition, even in an open transaction. */
  has(groupId: string, { topic, partition }: TopicPartitionId): boolean {
    return (
      this.#committed.get(groupId, topic, partition) !== undefined ||
      this.#pending.has(groupId, topic, partition)
    )
  }

  /**
   * Returns the committed offset of a partition, unless it belongs to an earlier topic with the
   * same name. With `requireStable`, returns `UNSTABLE_OFFSET` if an open transaction may replace
   * it, so that it would be wrong to continue from it (KIP-447).
   */
  committed(
    groupId: string,
    { topic, partition, topicId }: TopicPartitionId & { readonly topicId: string },
    requireStable: boolean,
  ): CommittedOffset | undefined {
    if (requireStable && this.#pending.has(groupId, topic, partition)) return UNSTABLE_OFFSET
    const committed = this.#committed.get(groupId, topic, partition)
    return committed !== undefined && isOfTopic(committed, topicId) ? committed : undefined
  }

  /** Returns a copy, since newer offsets may be committed before the response is sent. */
  allCommitted(
    groupId: string,
    requireStable: boolean,
    idOf: (topic: string) => string | undefined,
  ): CommittedTopic[] {
    return [...this.#committed.ofGroup(groupId)].flatMap(([topic, stored]) => {
      const topicId = idOf(topic) ?? ZERO_UUID
      const partitions = [...stored.keys()].flatMap((partition) => {
        const committed = this.committed(groupId, { topic, partition, topicId }, requireStable)
        return committed === undefined ? [] : { partition, committed }
      })
      return partitions.length === 0 ? [] : { topic, partitions }
    })
  }

  /** Returns tombstones for all offsets of a group. */
  tombstones(groupId: string): GroupRecord[] {
    const records: GroupRecord[] = []
    for (const [topic, partitions] of this.#committed.ofGroup(groupId)) {
      for (const partition of partitions.keys()) {
        records.push(offsetTombstone(groupId, topic, partition))
      }
    }
    for (const { topic, partition } of this.#pending.ofGroup(groupId)) {
      if (this.#committed.get(groupId, topic, partition) !== undefined) continue
      records.push(offsetTombstone(groupId, topic, partition))
    }
    return records
  }

  /** Returns tombstones for the expired offsets of a group, and whether it has no others. */
  expired(group: OffsetGroup, expiry: Expiry): { records: GroupRecord[]; areAll: boolean } {
    const { groupId } = group
    const records = expiredOffsets(group, this.#committed, this.#pending, expiry)
    let count = 0
    for (const partitions of this.#committed.ofGroup(groupId).values()) count += partitions.size
    return { records, areAll: count === records.length && !this.#pending.hasAny(groupId) }
  }

  /**
   * Removes the offsets of deleted topics. Responds with true if there may be more. Offsets
   * committed after `deletedMs` belong to a new topic with the same name, and are kept.
   */
  forgetTopics(topics: ReadonlySet<string>, deletedMs: number): Decision<GroupRecord, boolean> {
    const records: GroupRecord[] = []
    for (const { groupId, topic, partition, committed } of this.#inTopics(topics)) {
      if (committed.commitTimestampMs > deletedMs) continue
      if (records.length === RECORDS_PER_SWEEP) return { records, mayBeSplit: true, response: true }
      records.push(offsetTombstone(groupId, topic, partition))
    }
    return { records, mayBeSplit: true, response: false }
  }

  /** Yields all offsets of the topics, including those of open transactions. */
  *#inTopics(topics: ReadonlySet<string>): Generator<OffsetInTopic> {
    for (const groupId of this.#committed.groupIds()) {
      for (const [topic, partitions] of this.#committed.ofGroup(groupId)) {
        if (!topics.has(topic)) continue
        for (const [partition, committed] of partitions) {
          yield { groupId, topic, partition, committed }
        }
      }
    }
    yield* this.#pending.inTopics(topics)
  }
}
