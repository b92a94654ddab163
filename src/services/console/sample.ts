import { ifAvailable } from '../../client/broker-error.ts'
import { type PartitionLag, partitionLags, progressOfGroups } from '../../client/group-lags.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { OffsetTime, offsetsOfLeader } from '../../client/offsets.ts'
import { knownGroups } from '../../client/partial-reads.ts'
import { ledIn } from '../../client/partition-sizes.ts'
import { ownTopic } from '../../config/own-topics.ts'
import { HttpError } from '../../http/http-error.ts'

/** An offset for each partition, or undefined where the cluster has not reported one. */
type Numbers = (number | undefined)[]

interface Reader {
  readonly groupId: string
  readonly topic: string
  readonly hasMembers: boolean
  readonly lag: number
}

export interface Behind extends PartitionLag {
  readonly endOffset: number
  readonly hasMembers: boolean
}

/** The end offsets of the users' topics at one time, and how far each group is in them. */
export interface Offsets {
  readonly timeMs: number
  readonly topics: ReadonlyMap<string, { readonly topicId: string; readonly ends: Numbers }>
  /** The progress of each group in each topic. The key is topic id, topic name and group id. */
  readonly groups: ReadonlyMap<string, Reader & { readonly done: Numbers }>
  /** The partitions in which a group is behind, or may be. */
  readonly behind: readonly Behind[]
  /** False if a leader or a coordinator has not answered. */
  readonly isWhole: boolean
}

/**
 * What has happened between two looks at the offsets. It leaves out what is idle and has no lag.
 */
export interface Sample extends Pick<Offsets, 'timeMs' | 'isWhole'> {
  /** The time since the previous sample, or 0 for the first. */
  readonly spanMs: number
  readonly written: ReadonlyMap<string, number>
  readonly groups: readonly (Reader & { readonly committed: number })[]
}

const MAX_PARTITIONS = 50_000
const MAX_GROUPS = 5_000

export async function readOffsets(client: KafkaClient, schemasTopic: string): Promise<Offsets> {
  const [metadata, { groups: listed, gaps }] = await Promise.all([
    client.metadata(undefined),
    knownGroups(client),
  ])
  const ofUsers = metadata.topics.filter(
    ({ name, isInternal }) => !isInternal && !ownTopic(name ?? '', schemasTopic),
  )
  const led = ledIn(ofUsers)
  if (led.length > MAX_PARTITIONS || listed.length > MAX_GROUPS) {
    throw new HttpError(
      400,
      `the cluster has more than ${MAX_PARTITIONS} partitions or ${MAX_GROUPS} groups`,
    )
  }
  // The end offsets are read after the groups', so that no group seems to be ahead of an end.
  const progress = await progressOfGroups(client, listed)
  const timeMs = client.world.clock.now()
  const topics: Offsets['topics'] = new Map(
    ofUsers.map(({ name, topicId, partitions }) => [
      name ?? '',
      { topicId, ends: partitions.map(() => undefined) },
    ]),
  )
  const asking = [...Map.groupBy(led, ({ leader }) => leader)].map(async ([leader, own]) => {
    const questions = own.map(({ topic, partition }) => ({
      topic,
      partition,
      time: OffsetTime.latest,
    }))
    return [
      ...(
        await offsetsOfLeader(await client.broker(leader), questions, 'read_uncommitted')
      ).values(),
    ]
  })
  for (const { topic, partition, offset } of (await Promise.all(asking.map(ifAvailable))).flat()) {
    const ends = topics.get(topic)?.ends ?? []
    ends[partition] = offset
  }
  const empty = new Set(listed.flatMap(({ groupId, state }) => (state === 'Empty' ? groupId : [])))
  const groups = new Map<string, Omit<Reader, 'lag'> & { lag: number; readonly done: Numbers }>()
  const lags = await partitionLags(client, progress, (topic) => topics.get(topic)?.ends ?? [])
  for (const { groupId, topic, partition, endOffset, lag } of lags) {
    if (endOffset === undefined || lag === undefined) continue
    const reader = groups.getOrInsertComputed(
      `${topics.get(topic)?.topicId} ${topic} ${groupId}`,
      () => {
        return { groupId, topic, hasMembers: !empty.has(groupId), lag: 0, done: [] }
      },
    )
    reader.lag += lag
    // This is not always the offset: a share group may be done with records after its start offset.
    reader.done[partition] = endOffset - lag
  }
  const hasEnds = [...topics.values()].every(({ ends }) => !ends.includes(undefined))
  const behind = lags.flatMap(({ endOffset, ...each }) =>
    endOffset && each.lag !== 0 ? { endOffset, hasMembers: !empty.has(each.groupId), ...each } : [],
  )
  const isWhole = hasEnds && gaps.length === 0 && progress.length === listed.length
  return { timeMs, topics, groups, behind, isWhole }
}

export function sampleOf(now: Offsets, before = now): Sample {
  const written = new Map<string, number>()
  for (const [name, { topicId, ends }] of now.topics) {
    const known = before.topics.get(name)
    // A topic or a partition that is new has begun at 0.
    const earlier = known?.topicId === topicId ? known.ends : []
    const count = advance(ends, (at) => (at < earlier.length ? earlier[at] : 0))
    if (count > 0) written.set(name, count)
  }
  const groups = [...now.groups].flatMap(([key, { done, ...reader }]) => {
    const committed = advance(done, (at) => before.groups.get(key)?.done[at])
    return committed > 0 || reader.lag > 0 ? [{ committed, ...reader }] : []
  })
  const { timeMs, isWhole } = now
  return {
    timeMs,
    spanMs: timeMs - before.timeMs,
    written,
    groups,
    isWhole: isWhole && before.isWhole,
  }
}

/** Sums how far the offsets have advanced. A step back counts as 0, as does an unknown offset. */
function advance(offsets: Numbers, earlierAt: (partition: number) => number | undefined): number {
  return offsets.reduce<number>(
    (sum, offset = 0, at) => sum + Math.max(0, offset - (earlierAt(at) ?? offset)),
    0,
  )
}
