import { inChunks } from '../base/in-chunks.ts'
import { describeAnyGroups } from '../client/group-descriptions.ts'
import type { KafkaClient } from '../client/kafka-client.ts'
import { partitionKey, type TopicPartition } from '../client/topic-partition.ts'
import type { SyncedGroup } from './offset-sync.ts'
import { problemOf } from './problems.ts'

const GROUPS_AT_ONCE = 32

/**
 * Returns the groups whose members at the source have not committed the `ends` of partitions that
 * they read. What they commit after a stop would be read again at the copy.
 */
export async function readingGroups(
  source: KafkaClient,
  groups: readonly SyncedGroup[],
  ends: ReadonlyMap<string, number>,
): Promise<string[]> {
  const reading: string[] = []
  const check = async (group: SyncedGroup) => {
    const committed = new Map(group.offsets.map((one) => [partitionKey(one), one.offset]))
    const keys = (await partitionsOf(source, group)).map(partitionKey)
    const isBehind = keys.some((key) => (committed.get(key) ?? 0) < (ends.get(key) ?? 0))
    if (isBehind) reading.push(group.groupId)
  }
  const active = groups.filter(({ isActiveAtSource }) => isActiveAtSource)
  for (const some of inChunks(active, GROUPS_AT_ONCE)) await Promise.all(some.map(check))
  return reading.sort()
}

/** Returns a group's assigned partitions, or, while it is not stable, all it has offsets for. */
async function partitionsOf(
  source: KafkaClient,
  { groupId, offsets }: SyncedGroup,
): Promise<readonly TopicPartition[]> {
  const described = await describeAnyGroups(source, [groupId]).catch(problemOf)
  const group = typeof described === 'string' ? undefined : described[0]
  return group?.state === 'Stable' ? group.members.flatMap(({ assignment }) => assignment) : offsets
}
