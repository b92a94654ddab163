import { ErrorCode } from '#protocol'
import { inChunks } from '../base/in-chunks.ts'
import type { BrokerConnection } from './broker-connection.ts'
import { errorIn, ifAvailable } from './broker-error.ts'
import { subscribedIn } from './committed-offsets.ts'
import { describeAnyGroups } from './group-descriptions.ts'
import type { GroupListing } from './groups.ts'
import type { KafkaClient } from './kafka-client.ts'
import { OffsetTime } from './offsets.ts'
import { knownOffsets } from './partial-reads.ts'
import { ledIn } from './partition-sizes.ts'
import { type Position, partitionKey, type TopicPartition } from './topic-partition.ts'
import { totalLag, withUncommittedLag } from './uncommitted-lag.ts'

/** This limit keeps a response small enough not to block the broker's event loop. */
const GROUPS_PER_REQUEST = 200
/** The key type of FindCoordinator. */
const GROUP = 0

/** A group's offset in a partition. The broker reports `lag` only for share groups. */
type Progress = Position & { readonly lag?: number }

export interface ProgressOfGroup {
  readonly groupId: string
  readonly positions: readonly Progress[]
  /** The topics that the group reads, and since when if that is known. */
  readonly subscribed: ReadonlyMap<string, number | undefined>
}

export interface PartitionLag extends TopicPartition {
  readonly groupId: string
  readonly committed?: number
  readonly endOffset: number | undefined
  readonly lag: number | undefined
}

/** The end offsets of a topic's partitions. One that no leader tells is undefined. */
type EndsOf = (topic: string) => readonly (number | undefined)[]

/**
 * Returns how many records each group has yet to read, or undefined if that is unknown. With Ottla
 * it takes a few requests for all groups.
 */
export async function groupLags(
  client: KafkaClient,
  groups: readonly GroupListing[],
): Promise<ReadonlyMap<string, number | undefined>> {
  const progress = await withAssignedTopics(client, groups, await progressOfGroups(client, groups))
  // End offsets are read after the groups' offsets, so that no group seems ahead of the end.
  const topics = new Set(
    progress.flatMap(({ positions, subscribed }) => [
      ...positions.map(({ topic }) => topic),
      ...subscribed.keys(),
    ]),
  )
  const ends = new Map(await ifAvailable(endOffsets(client, [...topics])))
  const lags = await partitionLags(client, progress, (topic) => ends.get(topic) ?? [])
  return new Map(
    [...Map.groupBy(lags, ({ groupId }) => groupId)].map(([id, own]) => [id, totalLag(own)]),
  )
}

/** Returns the lag of the groups in each partition that exists, and that they read. */
export async function partitionLags(
  client: KafkaClient,
  progress: readonly ProgressOfGroup[],
  endsOf: EndsOf,
): Promise<PartitionLag[]> {
  const committed = progress.flatMap(({ groupId, positions }) =>
    positions.flatMap(({ topic, partition, offset, lag: reported }) => {
      const ends = endsOf(topic)
      if (partition >= ends.length) return []
      const endOffset = ends[partition]
      const lag =
        endOffset === undefined ? undefined : (reported ?? Math.max(0, endOffset - offset))
      return { groupId, topic, partition, endOffset, lag, committed: offset }
    }),
  )
  const uncommitted = progress.flatMap(({ groupId, positions, subscribed }) => {
    const known = new Set(positions.map(partitionKey))
    return [...subscribed].flatMap(([topic, sinceMs]) =>
      endsOf(topic)
        .map((endOffset, partition) => ({ groupId, topic, partition, endOffset, sinceMs }))
        .filter((each) => !known.has(partitionKey(each))),
    )
  })
  return [...committed, ...(await withUncommittedLag(client, uncommitted))]
}

/**
 * Adds the topics of the members' assignments where the coordinator has named none. The committed
 * offsets alone could make a group look caught up.
 */
async function withAssignedTopics(
  client: KafkaClient,
  groups: readonly GroupListing[],
  progress: readonly ProgressOfGroup[],
): Promise<ProgressOfGroup[]> {
  const idle = new Set(groups.flatMap((each) => (each.state === 'Empty' ? each.groupId : [])))
  const complete = async (each: ProgressOfGroup) => {
    if (each.subscribed.size > 0 || idle.has(each.groupId)) return [each]
    return (await ifAvailable(describeAnyGroups(client, [each.groupId]))).map(({ members }) => {
      const assigned = members.flatMap(({ assignment }) => assignment)
      return { ...each, subscribed: new Map(assigned.map(({ topic }) => [topic, undefined])) }
    })
  }
  const all: ProgressOfGroup[] = []
  for (const some of inChunks(progress, GROUPS_PER_REQUEST)) {
    all.push(...(await Promise.all(some.map(complete))).flat())
  }
  return all
}

/** Returns the offsets of the groups. Groups whose coordinator fails to answer are left out. */
export async function progressOfGroups(
  client: KafkaClient,
  groups: readonly GroupListing[],
): Promise<ProgressOfGroup[]> {
  const progress: ProgressOfGroup[] = []
  for (const [isShare, own] of Map.groupBy(groups, ({ type }) => type.toLowerCase() === 'share')) {
    const ids = own.map(({ groupId }) => groupId)
    for (const some of inChunks(ids, GROUPS_PER_REQUEST)) {
      const read = isShare ? shareProgress : committedProgress
      progress.push(...(await ifAvailable(fromCoordinators(client, some, read))))
    }
  }
  return progress
}

async function fromCoordinators(
  client: KafkaClient,
  coordinatorKeys: readonly string[],
  read: (coordinator: BrokerConnection, groupIds: readonly string[]) => Promise<ProgressOfGroup[]>,
): Promise<ProgressOfGroup[]> {
  const { coordinators } = await client.send('FindCoordinator', { keyType: GROUP, coordinatorKeys })
  const byNode = Map.groupBy(coordinators.filter(isGood), ({ nodeId }) => nodeId)
  const ask = async (nodeId: number, keys: string[]) => read(await client.broker(nodeId), keys)
  const answers = [...byNode].map(([nodeId, own]) =>
    ifAvailable(
      ask(
        nodeId,
        own.map(({ key }) => key),
      ),
    ),
  )
  return (await Promise.all(answers)).flat()
}

async function committedProgress(coordinator: BrokerConnection, groupIds: readonly string[]) {
  const { groups } = await coordinator.request('OffsetFetch', {
    groups: groupIds.map((groupId) => ({ groupId, topics: null })),
    requireStable: false,
    includeSubscribed: true,
  })
  return groups.filter(isGood).map(({ groupId, topics }): ProgressOfGroup => {
    const positions = topics.flatMap(({ name: topic, partitions }) =>
      partitions
        .filter((each) => isGood(each) && each.committedOffset >= 0)
        .map((each) => ({ topic, partition: each.partitionIndex, offset: each.committedOffset })),
    )
    return { groupId, positions, subscribed: subscribedIn(topics) }
  })
}

async function shareProgress(coordinator: BrokerConnection, groupIds: readonly string[]) {
  const { groups } = await coordinator.request('DescribeShareGroupOffsets', {
    groups: groupIds.map((groupId) => ({ groupId, topics: null })),
  })
  // The other partitions of a group would pass for all of them.
  const whole = groups.filter(({ topics }) =>
    topics.every(({ partitions }) => !partitions.some((each) => errorIn(each)?.isRetriable)),
  )
  return whole.filter(isGood).map(({ groupId, topics }): ProgressOfGroup => {
    const positions = topics.flatMap(({ topicName: topic, partitions }) =>
      partitions
        .filter((each) => isGood(each) && each.startOffset >= 0)
        .map(({ partitionIndex: partition, startOffset: offset, lag }) =>
          lag < 0 ? { topic, partition, offset } : { topic, partition, offset, lag },
        ),
    )
    return { groupId, positions, subscribed: new Map() }
  })
}

/** Returns the end offsets of each topic. */
async function endOffsets(
  client: KafkaClient,
  names: readonly string[],
): Promise<(readonly [string, ReturnType<EndsOf>])[]> {
  if (names.length === 0) return []
  const { topics } = await client.metadata(names)
  const { offsets: ends } = await knownOffsets(client, ledIn(topics), OffsetTime.latest)
  return topics.map(({ name, partitions }) => {
    const topic = name ?? ''
    return [topic, partitions.map((_, partition) => ends.get(partitionKey({ topic, partition })))]
  })
}

function isGood({ errorCode }: { readonly errorCode: number }): boolean {
  return errorCode === ErrorCode.NONE
}
