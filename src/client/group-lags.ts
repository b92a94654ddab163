import { ErrorCode } from '#protocol'
import { groupBy } from '../base/group-by.ts'
import { inChunks } from '../base/in-chunks.ts'
import { NetworkError } from '../env/env.ts'
import type { BrokerConnection } from './broker-connection.ts'
import { BrokerError } from './broker-error.ts'
import type { GroupListing } from './groups.ts'
import type { KafkaClient } from './kafka-client.ts'
import { OffsetTime, offsetsAt } from './offsets.ts'
import { ledIn } from './partition-sizes.ts'
import { type Position, partitionKey } from './topic-partition.ts'

/** This limit keeps a response small enough not to block the broker's event loop. */
const GROUPS_PER_REQUEST = 200
/** The key type of FindCoordinator. */
const GROUP = 0

/** A group's offset in a partition. The broker reports `lag` only for share groups. */
type Progress = Position & { readonly lag?: number }
type ProgressOfGroup = readonly [groupId: string, partitions: readonly Progress[]]

/**
 * Returns how many records each group has yet to read, using a few requests for all groups. A group
 * is left out if it has no offsets, or if its offsets or one of its end offsets are unavailable.
 */
export async function groupLags(
  client: KafkaClient,
  groups: readonly GroupListing[],
): Promise<ReadonlyMap<string, number>> {
  const progress = await progressOfGroups(client, groups)
  // End offsets are read after the groups' offsets, so that no group seems ahead of the end.
  const topics = new Set(progress.flatMap(([, partitions]) => partitions.map(({ topic }) => topic)))
  const ends = new Map(await ifAvailable(endOffsets(client, [...topics])))
  return new Map(
    progress.flatMap(([groupId, partitions]) => {
      const lag = totalLag(partitions, ends)
      return lag === undefined ? [] : [[groupId, lag]]
    }),
  )
}

/** Returns the offsets of the groups. Groups whose coordinator fails to answer are left out. */
export async function progressOfGroups(
  client: KafkaClient,
  groups: readonly GroupListing[],
): Promise<ProgressOfGroup[]> {
  const progress: ProgressOfGroup[] = []
  for (const [isShare, own] of groupBy(groups, ({ type }) => type.toLowerCase() === 'share')) {
    const ids = own.map(({ groupId }) => groupId)
    for (const some of inChunks(ids, GROUPS_PER_REQUEST)) {
      const read = isShare ? shareProgress : committedProgress
      progress.push(...(await ifAvailable(fromCoordinators(client, some, read))))
    }
  }
  return progress
}

function totalLag(
  partitions: readonly Progress[],
  ends: ReadonlyMap<string, number | undefined>,
): number | undefined {
  let total: number | undefined
  for (const each of partitions.filter((one) => ends.has(partitionKey(one)))) {
    const end = ends.get(partitionKey(each))
    if (end === undefined) return undefined
    total = (total ?? 0) + (each.lag ?? Math.max(0, end - each.offset))
  }
  return total
}

/**
 * Returns an empty list in place of a broker's or the network's error. A list of groups is useful
 * even without their lag, most of all while a node is down.
 */
export async function ifAvailable<Item>(reading: Promise<Item[]>): Promise<Item[]> {
  try {
    return await reading
  } catch (error) {
    if (error instanceof BrokerError || error instanceof NetworkError) return []
    throw error
  }
}

async function fromCoordinators(
  client: KafkaClient,
  coordinatorKeys: readonly string[],
  read: (coordinator: BrokerConnection, groupIds: readonly string[]) => Promise<ProgressOfGroup[]>,
): Promise<ProgressOfGroup[]> {
  const { coordinators } = await client.send('FindCoordinator', { keyType: GROUP, coordinatorKeys })
  const byNode = groupBy(coordinators.filter(isGood), ({ nodeId }) => nodeId)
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
  })
  return groups.filter(isGood).map(({ groupId, topics }): ProgressOfGroup => {
    const positions = topics.flatMap(({ name: topic, partitions }) =>
      partitions
        .filter((each) => isGood(each) && each.committedOffset >= 0)
        .map((each) => ({ topic, partition: each.partitionIndex, offset: each.committedOffset })),
    )
    return [groupId, positions]
  })
}

async function shareProgress(coordinator: BrokerConnection, groupIds: readonly string[]) {
  const { groups } = await coordinator.request('DescribeShareGroupOffsets', {
    groups: groupIds.map((groupId) => ({ groupId, topics: null })),
  })
  return groups.filter(isGood).map(({ groupId, topics }): ProgressOfGroup => {
    const positions = topics.flatMap(({ topicName: topic, partitions }) =>
      partitions
        .filter((each) => isGood(each) && each.startOffset >= 0)
        .map(({ partitionIndex: partition, startOffset: offset, lag }) =>
          lag < 0 ? { topic, partition, offset } : { topic, partition, offset, lag },
        ),
    )
    return [groupId, positions]
  })
}

/** Returns the end offset of each partition that exists, or undefined if it has no leader. */
async function endOffsets(
  client: KafkaClient,
  names: readonly string[],
): Promise<(readonly [string, number | undefined])[]> {
  if (names.length === 0) return []
  const { topics } = await client.metadata(names)
  const ends = await offsetsAt(client, ledIn(topics), OffsetTime.latest)
  const keys = topics.flatMap(({ name, partitions }) =>
    partitions.map((each) => partitionKey({ topic: name ?? '', partition: each.partitionIndex })),
  )
  return keys.map((key) => [key, ends.get(key)])
}

function isGood({ errorCode }: { readonly errorCode: number }): boolean {
  return errorCode === ErrorCode.NONE
}
