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
  /** The ids of the parent shards: none, one after a split, or two after a merge. */
  readonly parents: readonly number[]
  readonly partition: number
}

/** A range of offsets in a partition. */
export interface Shard extends PlannedShard {
  readonly startOffset: number
  /** When the shard was opened. It is absent for the shards with which the stream began. */
  readonly openedMs?: number
  /** The offset after the shard's last record. It is absent while the shard is open. */
  readonly endOffset?: number
  readonly closedMs?: number
}

/** A partition that a merge has left without an open shard. */
export interface SparePartition {
  readonly partition: number
  /** The end offset of the partition's last shard. */
  readonly offset: number
  /** The first hash key of the partition's last shard. */
  readonly hash: Hash
}

/** A change of the shards that has begun. It closes the parents of `children`. */
export interface Resharding {
  readonly id: string
  /** The node that has begun the resharding. */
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
  /** The shards are sorted by id. */
  readonly shards: readonly Shard[]
  readonly spare: readonly SparePartition[]
  readonly resharding?: Resharding | undefined
}

/** A stored stream together with its topic's metadata, while no resharding is in progress. */
export interface Stream extends StoredStream {
  readonly topic: Topic
  /** The open shards are sorted by hash key. */
  readonly openShards: readonly Shard[]
  readonly shardsById: ReadonlyMap<number, Shard>
}

export const MAX_OPEN_SHARDS = 10_000

/** Returns the stream for a topic that is seen for the first time: a shard for each partition. */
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

/** Returns the open shards, sorted by hash key. */
export function openShardsOf({ shards }: StoredStream): Shard[] {
  return shards.filter(isOpen).sort((left, right) => (left.firstHash < right.firstHash ? -1 : 1))
}

/** Counts the partitions that the stored stream knows. Kafka's tools may have added more. */
export function partitionCountOf({ shards, spare }: StoredStream): number {
  return shards.filter(isOpen).length + spare.length
}

/** Returns the time before which records and closed shards have expired. */
export function trimHorizonMs({ retentionMs }: Topic, nowMs: number): number {
  return nowMs - retentionMs
}

export function shardIdOf(id: number): string {
  return `shardId-${String(id).padStart(12, '0')}`
}

/** Parses a shard id, or returns undefined. As in AWS, the number alone is accepted too. */
export function parseShardId(text: string): number | undefined {
  const digits = /^(?:[^-]*-)?(\d+)$/.exec(text)?.[1]
  return digits === undefined || Number(digits) >= 2 ** 31 ? undefined : Number(digits)
}
