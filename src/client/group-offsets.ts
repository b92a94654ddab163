import { type CommittedOffset, committedOffsets, subscribedSince } from './committed-offsets.ts'
import type { GroupDescription, MemberDescription } from './group-descriptions.ts'
import type { KafkaClient } from './kafka-client.ts'
import { OffsetTime, offsetsAt } from './offsets.ts'
import { knownOffsets } from './partial-reads.ts'
import { bordersOf, ledIn } from './partition-sizes.ts'
import { type ShareProgress, shareOffsets } from './share-offsets.ts'
import { startingPoints } from './starting-points.ts'
import { inOrder, type Position, partitionKey, type TopicPartition } from './topic-partition.ts'
import { withUncommittedLag } from './uncommitted-lag.ts'

export interface GroupPartition extends TopicPartition {
  readonly committed:
    | (Omit<CommittedOffset, 'metadata'> & Pick<ShareProgress, 'problem'>)
    | undefined
  /** Undefined if no leader tells it, or if the partition does not exist any more. */
  readonly endOffset: number | undefined
  /** Undefined if it is unknown. */
  readonly lag: number | undefined
  /** The members to which the partition is assigned. Only share groups can have several. */
  readonly members: readonly MemberDescription[]
}

export interface GroupProgress {
  readonly group: GroupDescription
  /** Assigned partitions come first. */
  readonly partitions: readonly GroupPartition[]
}

/** Describes the first partition in which records wait for their dead letters, if there is one. */
export function firstProblem(partitions: readonly GroupPartition[]): string | undefined {
  const [first, ...others] = partitions.filter(({ committed }) => committed?.problem !== undefined)
  const more = others.length === 0 ? '' : ` and ${others.length} more`
  return first && `in ${first.topic}-${first.partition}${more}, ${first.committed?.problem}`
}

/** Returns the progress of groups as Kafka's tools show it: without a commit there is no lag. */
export function groupProgress(
  client: KafkaClient,
  groups: readonly GroupDescription[],
): Promise<GroupProgress[]> {
  const endsOf: EndsOf = (led) => offsetsAt(client, led, OffsetTime.latest)
  return Promise.all(
    groups.map(async (group) => ({ group, partitions: await progressOf(client, group, endsOf) })),
  )
}

/** Returns the progress of a group, with its lag in partitions where it has committed nothing. */
export async function wholeProgress(
  client: KafkaClient,
  group: GroupDescription,
): Promise<GroupProgress> {
  const since = group.kind === 'share' ? undefined : await subscribedSince(client, group.groupId)
  const endsOf: EndsOf = async (led) => (await knownOffsets(client, led, OffsetTime.latest)).offsets
  const all = await progressOf(client, group, endsOf, [...(since?.keys() ?? [])])
  const uncommitted = all
    .filter(({ committed }) => committed === undefined)
    .map(({ lag: _, ...each }) => ({ sinceMs: since?.get(each.topic), ...each }))
  const counted = await withUncommittedLag(client, uncommitted)
  const byPartition = new Map(counted.map((each) => [partitionKey(each), each]))
  return { group, partitions: all.map((each) => byPartition.get(partitionKey(each)) ?? each) }
}

type EndsOf = (led: readonly TopicPartition[]) => Promise<ReadonlyMap<string, number>>

/** Lists the partitions that are assigned or have an offset, and all of the `subscribed` topics. */
async function progressOf(
  client: KafkaClient,
  { groupId, kind, members }: GroupDescription,
  endsOf: EndsOf,
  subscribed: readonly string[] = [],
): Promise<GroupPartition[]> {
  const committed: readonly (Omit<CommittedOffset, 'metadata'> & {
    readonly lag?: number | undefined
  })[] =
    kind === 'share' ? await shareOffsets(client, groupId) : await committedOffsets(client, groupId)
  const byPartition = new Map(committed.map((each) => [partitionKey(each), each]))
  const readers = new Map<string, TopicPartition & { readonly members: MemberDescription[] }>()
  for (const member of [...members].sort(
    (left, right) => right.assignment.length - left.assignment.length,
  )) {
    for (const { topic, partition } of inOrder(member.assignment)) {
      const key = partitionKey({ topic, partition })
      const known = readers.get(key)
      if (known === undefined) readers.set(key, { topic, partition, members: [member] })
      else known.members.push(member)
    }
  }
  const names = [...committed, ...readers.values()].map(({ topic }) => topic)
  const { topics } = await client.withRetries(() =>
    client.metadata([...new Set([...names, ...subscribed])]),
  )
  const ends = await endsOf(ledIn(topics))
  const isSubscribed = new Set(subscribed)
  const uncommitted = topics
    .flatMap(({ name, partitions }) =>
      partitions.map((each) => ({ topic: name ?? '', partition: each.partitionIndex })),
    )
    .filter((each) => isSubscribed.has(each.topic) && !byPartition.has(partitionKey(each)))
  const unread = [...committed, ...uncommitted].filter((each) => !readers.has(partitionKey(each)))
  const all = [
    ...readers.values(),
    ...inOrder(unread).map(({ topic, partition }) => ({ topic, partition, members: [] })),
  ]
  return all.map((each) => {
    const own = byPartition.get(partitionKey(each))
    const endOffset = ends.get(partitionKey(each))
    const lag =
      own === undefined || endOffset === undefined ? undefined : (own.lag ?? endOffset - own.offset)
    return { ...each, committed: own, endOffset, lag }
  })
}

export type Destination =
  | 'earliest'
  | 'latest'
  /** The committed offset, or the end of the log if there is none. */
  | 'current'
  | { readonly offset: number }
  | { readonly shiftBy: number }
  | { readonly timeMs: number }

/** A group's offset in a partition, which is undefined if it has not read the partition yet. */
export interface GroupPosition extends TopicPartition {
  readonly offset: number | undefined
}

/**
 * Returns the offsets for a reset, limited to the range of the log. `current` returns where the
 * group is now. Throws `RangeError` if `shiftBy` is applied to a partition without a committed
 * offset.
 */
export async function plannedOffsets(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  destination: Destination,
  current: () => Promise<readonly GroupPosition[]>,
): Promise<Position[]> {
  const isMoved = typeof destination === 'object' && 'shiftBy' in destination
  if (!isMoved && destination !== 'current') {
    const found = await startingPoints(client, partitions, destination)
    return typeof destination === 'object' ? withinLogs(client, found) : found
  }
  const committed = new Map(
    (await current()).flatMap(({ offset, ...each }) =>
      offset === undefined ? [] : [[partitionKey(each), offset]],
    ),
  )
  const shiftBy = isMoved ? destination.shiftBy : 0
  const missing = partitions.filter((each) => !committed.has(partitionKey(each)))
  const [unshiftable] = missing
  if (isMoved && unshiftable !== undefined) {
    const name = partitionKey(unshiftable)
    throw new RangeError(
      `Cannot shift offset for partition ${name} since there is no current committed offset`,
    )
  }
  const moved = partitions.flatMap(({ topic, partition }) => {
    const offset = committed.get(partitionKey({ topic, partition }))
    return offset === undefined ? [] : [{ topic, partition, offset: offset + shiftBy }]
  })
  return [
    ...(isMoved ? await withinLogs(client, moved) : moved),
    ...(await startingPoints(client, missing, 'latest')),
  ]
}

/** A planned offset, with what it means for the group. */
export interface OffsetMove extends Position {
  /** The group's offset before the reset, or undefined if it has none. */
  readonly current: number | undefined
  readonly endOffset: number
  /** How many records the group skips. It is negative if the group reads records again. */
  readonly distance: number
}

/** Measures a reset. Without an offset in the log, a group stands before the oldest record. */
export async function movesTo(
  client: KafkaClient,
  planned: readonly Position[],
  before: readonly GroupPosition[],
): Promise<OffsetMove[]> {
  const offsets = new Map(before.map((each) => [partitionKey(each), each.offset]))
  const borders = await bordersOf(client, planned)
  return planned.map((each) => {
    const current = offsets.get(partitionKey(each))
    const { startOffset = 0, endOffset = 0 } = borders.get(partitionKey(each)) ?? {}
    const from = Math.min(Math.max(current ?? 0, startOffset), endOffset)
    return { ...each, current, endOffset, distance: each.offset - from }
  })
}

export async function withinLogs(
  client: KafkaClient,
  positions: readonly Position[],
): Promise<Position[]> {
  const [starts, ends] = await Promise.all([
    startingPoints(client, positions, 'earliest'),
    startingPoints(client, positions, 'latest'),
  ])
  return positions.map(({ topic, partition, offset }, index) => ({
    topic,
    partition,
    offset: Math.min(Math.max(offset, starts[index]?.offset ?? 0), ends[index]?.offset ?? offset),
  }))
}
