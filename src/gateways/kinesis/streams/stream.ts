import { equalRanges, type Hash, type HashRange } from './hash-keys.ts'
import type { Topic } from './topics.ts'

// docs/formats/kinesis-format.md describes what is stored.

export type Tags = readonly (readonly [key: string, value: string])[]

export interface Consumer {
  readonly name: string
  readonly createdMs: number
  readonly tags: Tags
}

export interface PlannedShard extends HashRange {
  readonly id: number
  /** None, one after a split, or two after a merge. */
  readonly parents: readonly number[]
  readonly partition: number
}

/** A range of offsets in a partition. */
export interface Shard extends PlannedShard {
  readonly startOffset: number
  /** Absent for those with which the stream began. */
  readonly openedMs?: number
  /** The first offset that it does not have. Absent while it is open. */
  readonly endOffset?: number
  readonly closedMs?: number
}

/** A partition that a merge has left without an open shard. */
export interface SparePartition {
  readonly partition: number
  /** The end of its last shard. */
  readonly offset: number
  /** The first hash of its last shard. */
  readonly hash: Hash
}

/** A change of the shards that has begun. It closes the parents of `children`. */
export interface Resharding {
  readonly id: string
  /** The node that has begun it. */
  readonly nodeId: number
  readonly children: readonly PlannedShard[]
}

export interface StreamSettings {
  readonly mode: 'PROVISIONED' | 'ON_DEMAND'
  readonly distribution: 'USER_PARTITION_KEY' | 'AUTO'
  readonly shardLevelMetrics: readonly string[]
  readonly tags: Tags
  readonly consumers: readonly Consumer[]
}

export interface StoredStream extends StreamSettings {
  readonly name: string
  readonly topicId: string
  readonly createdMs: number
  /** In the order of their ids. */
  readonly shards: readonly Shard[]
  readonly spare: readonly SparePartition[]
  readonly resharding?: Resharding | undefined
}

/** What is stored, with what its topic says. No resharding is in progress. */
export interface Stream extends StoredStream {
  readonly topic: Topic
  /** In the order of their hashes. */
  readonly openShards: readonly Shard[]
  readonly shardsById: ReadonlyMap<number, Shard>
}

export const MAX_OPEN_SHARDS = 10_000

/** Returns the stream that a topic is when it is first seen: a shard for each partition. */
export function newStream({ name, topicId, leaders }: Topic, createdMs: number): StoredStream {
  return {
    name,
    topicId,
    createdMs,
    mode: 'PROVISIONED',
    distribution: 'USER_PARTITION_KEY',
    shardLevelMetrics: [],
    tags: [],
    consumers: [],
    shards: equalRanges(leaders.length).map((range, id) => ({
      id,
      parents: [],
      partition: id,
      startOffset: 0,
      ...range,
    })),
    spare: [],
  }
}

export function withTopic(stored: StoredStream, topic: Topic): Stream {
  const shardsById = new Map(stored.shards.map((shard) => [shard.id, shard]))
  return { topic, openShards: openShardsOf(stored), shardsById, ...stored }
}

export function isOpen({ endOffset }: Shard): boolean {
  return endOffset === undefined
}

/** In the order of their hashes. */
export function openShardsOf({ shards }: StoredStream): Shard[] {
  return shards.filter(isOpen).sort((left, right) => (left.firstHash < right.firstHash ? -1 : 1))
}

/** Counts the partitions that the stored stream knows. Kafka's tools may have added more. */
export function partitionCountOf({ shards, spare }: StoredStream): number {
  return shards.filter(isOpen).length + spare.length
}

/** Records and closed shards from before this time have expired. */
export function trimHorizonMs({ retentionMs }: Topic, nowMs: number): number {
  return nowMs - retentionMs
}

export function shardIdOf(id: number): string {
  return `shardId-${String(id).padStart(12, '0')}`
}

/** Returns undefined if no shard can have this id. Like the service, it takes the number alone. */
export function parseShardId(text: string): number | undefined {
  const digits = /^(?:[^-]*-)?(\d+)$/.exec(text)?.[1]
  return digits === undefined || Number(digits) >= 2 ** 31 ? undefined : Number(digits)
}
