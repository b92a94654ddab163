import type { FetchRequestForgottenTopic, FetchRequestTopic } from '#protocol'
import { ErrorCode } from '#protocol'
import { keyOfPartition } from '../../../base/partition-key.ts'
import type { PartitionFetched } from './fetch-response-builder.ts'
import { PartitionFetch } from './partition-fetch.ts'

/** Returns the partitions of a full request in order, without repetitions if there are many. */
export function targetsOf(topics: readonly FetchRequestTopic[], byId: boolean): PartitionFetch[] {
  const targets: PartitionFetch[] = []
  for (const topic of topics) {
    const name = byId ? topic.topicId : topic.topic
    for (const position of topic.partitions) targets.push(new PartitionFetch(name, byId, position))
  }
  return targets.length > FEW_TARGETS ? withoutRepetitions(targets) : targets
}

/** A fetch of at most this many partitions is not searched for repetitions, which do no harm. */
const FEW_TARGETS = 64

/**
 * Keeps only the last entry of each partition, because every entry of a parked fetch costs a check
 * when records arrive. The maps are nested because clients without sessions name all their
 * partitions in each request, and building string keys would cost more than the reads.
 */
function withoutRepetitions(targets: readonly PartitionFetch[]): PartitionFetch[] {
  const topics = new Map<string, Map<number, PartitionFetch>>()
  for (const target of targets) {
    const partitions = topics.get(target.topic)
    if (partitions === undefined) topics.set(target.topic, new Map([[target.index, target]]))
    else partitions.set(target.index, target)
  }
  const distinct: PartitionFetch[] = []
  for (const partitions of topics.values()) {
    for (const target of partitions.values()) distinct.push(target)
  }
  return distinct
}

export interface FetchSessionKind {
  readonly byId: boolean
  readonly privileged: boolean
}

/**
 * The partitions that one client has asked for, so that it need only name what changes (KIP-227).
 * They are read in order, and those that returned records move to the end, so that none starves.
 */
export class FetchSession {
  readonly id: number
  /** Whether topics are identified by id. Fixed when the session begins. */
  readonly byId: boolean
  /** True for the session of another broker, which consumers cannot evict. */
  readonly privileged: boolean
  readonly createdMs: number
  lastUsedMs: number
  /** Epoch that the next request must carry. */
  epoch = 1
  readonly #targets = new Map<string, PartitionFetch>()

  constructor(
    id: number,
    { byId, privileged }: FetchSessionKind,
    targets: readonly PartitionFetch[],
    nowMs: number,
  ) {
    this.id = id
    this.byId = byId
    this.privileged = privileged
    this.createdMs = nowMs
    this.lastUsedMs = nowMs
    for (const target of targets)
      this.#targets.set(keyOfPartition(target.topic, target.index), target)
  }

  get size(): number {
    return this.#targets.size
  }

  get targets(): PartitionFetch[] {
    return [...this.#targets.values()]
  }

  find(topic: string, index: number): PartitionFetch | undefined {
    return this.#targets.get(keyOfPartition(topic, index))
  }

  /**
   * Applies an incremental request. Returns how many partitions the session has gained (negative if
   * it has lost some).
   */
  update(
    topics: readonly FetchRequestTopic[],
    forgotten: readonly FetchRequestForgottenTopic[],
  ): number {
    const before = this.#targets.size
    for (const topic of topics) {
      const name = this.byId ? topic.topicId : topic.topic
      for (const position of topic.partitions) {
        const key = keyOfPartition(name, position.partition)
        const target = this.#targets.get(key)
        if (target === undefined) {
          this.#targets.set(key, new PartitionFetch(name, this.byId, position))
        } else {
          target.update(position)
        }
      }
    }
    for (const topic of forgotten) {
      const name = this.byId ? topic.topicId : topic.topic
      for (const index of topic.partitions) this.#targets.delete(keyOfPartition(name, index))
    }
    return this.#targets.size - before
  }

  /** Records what the response tells the client. */
  responded(fetched: readonly PartitionFetched[]): void {
    for (const {
      target,
      errorCode,
      highWatermark,
      logStartOffset,
      cleanedOffset,
      records,
    } of fetched) {
      // After an error, the next successful response must name the partition, even if its bounds
      // have not changed.
      target.sentHighWatermark = errorCode === ErrorCode.NONE ? highWatermark : -1
      target.sentLogStartOffset = logStartOffset
      target.sentCleanedOffset = cleanedOffset
      if (records.length === 0) continue
      const key = keyOfPartition(target.topic, target.index)
      // A later request of the session has forgotten or replaced the partition while this one was
      // waiting.
      if (this.#targets.get(key) !== target) continue
      this.#targets.delete(key)
      this.#targets.set(key, target)
    }
  }

  advanceEpoch(): void {
    this.epoch = this.epoch === MAX_EPOCH ? 1 : this.epoch + 1
  }
}

const MAX_EPOCH = 2_147_483_647
