import { ZERO_UUID } from '#protocol'
import type { TransactionalProducer } from '../../coordinator/partition-store.ts'
import type { CommittedOffset, OffsetRecord } from '../group-records.ts'
import { bytesOfOffset, type OffsetMemory } from './offset-memory.ts'

/** Returned in place of an offset that an open transaction may replace. */
export const UNSTABLE_OFFSET: CommittedOffset = {
  offset: -1,
  leaderEpoch: -1,
  metadata: '',
  commitTimestampMs: -1,
  expireTimestampMs: -1,
  topicId: ZERO_UUID,
}

interface PendingOffset {
  readonly record: OffsetRecord
  readonly committed: CommittedOffset
  /** A sequence number that gives the order in which pending offsets arrived. */
  readonly order: number
}

export interface OffsetInTopic {
  readonly groupId: string
  readonly topic: string
  readonly partition: number
  readonly committed: CommittedOffset
}

/** The offsets of open transactions, which take effect when those are committed (KIP-447). */
export class PendingOffsets {
  /** The pending offsets by producer id, then by group, topic and partition (`keyOf`). */
  readonly #byProducer = new Map<number, Map<string, PendingOffset>>()
  /** Number of transactions with a pending offset, by group and `keyOf`. */
  readonly #counts = new Map<string, Map<string, number>>()
  readonly #memory: OffsetMemory
  #added = 0

  constructor(memory: OffsetMemory) {
    this.#memory = memory
  }

  /** Adds an offset. It replaces an earlier one of the same transaction. */
  add(
    { producerId }: TransactionalProducer,
    record: OffsetRecord,
    committed: CommittedOffset,
  ): void {
    const offsets = this.#byProducer.getOrInsertComputed(producerId, () => new Map())
    const key = keyOf(record.groupId, record.topic, record.partition)
    const before = offsets.get(key)
    if (before === undefined) this.#count(record.groupId, key, 1)
    this.#memory.add(record.groupId, bytesOfOffset(committed) - bytesOfOffset(before?.committed))
    offsets.set(key, { record, committed, order: ++this.#added })
  }

  /** Returns the offset that the producer's open transaction has for the partition. */
  of(
    { producerId }: TransactionalProducer,
    groupId: string,
    topic: string,
    partition: number,
  ): CommittedOffset | undefined {
    return this.#byProducer.get(producerId)?.get(keyOf(groupId, topic, partition))?.committed
  }

  has(groupId: string, topic: string, partition: number): boolean {
    return this.#counts.get(groupId)?.has(keyOf(groupId, topic, partition)) ?? false
  }

  hasAny(groupId: string): boolean {
    return this.#counts.has(groupId)
  }

  /** Removes and returns an ended transaction's offsets. The caller releases their memory. */
  take({ producerId }: TransactionalProducer): PendingOffset[] {
    const offsets = this.#byProducer.get(producerId)
    if (offsets === undefined) return []
    this.#byProducer.delete(producerId)
    const taken = [...offsets.values()]
    for (const [key, { record }] of offsets) this.#count(record.groupId, key, -1)
    return taken
  }

  /**
   * Drops pending offsets of a partition. A later commit outside of transactions, or a deletion,
   * replaces all of them; the end of a transaction replaces only those added `before` its own
   * offset.
   */
  overrule(
    groupId: string,
    topic: string,
    partition: number,
    before = Number.POSITIVE_INFINITY,
  ): void {
    if (!this.has(groupId, topic, partition)) return
    const key = keyOf(groupId, topic, partition)
    for (const [producerId, offsets] of this.#byProducer) {
      const pending = offsets.get(key)
      if (pending === undefined || pending.order >= before) continue
      offsets.delete(key)
      this.#count(groupId, key, -1)
      this.#memory.add(groupId, -bytesOfOffset(pending.committed))
      if (offsets.size === 0) this.#byProducer.delete(producerId)
    }
  }

  /** Yields the partitions for which the group has pending offsets. */
  *ofGroup(groupId: string): Generator<{ readonly topic: string; readonly partition: number }> {
    if (!this.#counts.has(groupId)) return
    for (const offsets of this.#byProducer.values()) {
      for (const { record } of offsets.values()) if (record.groupId === groupId) yield record
    }
  }

  *inTopics(topics: ReadonlySet<string>): Generator<OffsetInTopic> {
    for (const offsets of this.#byProducer.values()) {
      for (const { record, committed } of offsets.values()) {
        const { groupId, topic, partition } = record
        if (topics.has(topic)) yield { groupId, topic, partition, committed }
      }
    }
  }

  #count(groupId: string, key: string, change: 1 | -1): void {
    const counts = this.#counts.getOrInsertComputed(groupId, () => new Map())
    const count = (counts.get(key) ?? 0) + change
    if (count > 0) counts.set(key, count)
    else counts.delete(key)
    if (counts.size === 0) this.#counts.delete(groupId)
  }
}

function keyOf(groupId: string, topic: string, partition: number): string {
  // The key is unambiguous, because topic names cannot contain a slash.
  return `${topic}/${partition}/${groupId}`
}
