import { ErrorCode } from '#protocol'
import { BrokerError, hasCode } from '../../client/broker-error.ts'
import { committedOffsets } from '../../client/committed-offsets.ts'
import { describeAnyGroups, type GroupDescription } from '../../client/group-descriptions.ts'
import {
  firstProblem,
  type GroupPartition,
  type GroupProgress,
  wholeProgress,
} from '../../client/group-offsets.ts'
import type { GroupListing } from '../../client/groups.ts'
import { knownGroups } from '../../client/partial-reads.ts'
import { shareProgress } from '../../client/share-offsets.ts'
import { partitionKey, type TopicPartition } from '../../client/topic-partition.ts'
import { describeTopics } from '../../client/topics.ts'
import { totalLag } from '../../client/uncommitted-lag.ts'
import { eachInChunks } from '../../env/time-budget.ts'
import { HttpError } from '../../http/http-error.ts'
import { Operation, ResourceType } from '../../security/acls/acl.ts'
import { sinkIn } from '../connect/runtime/names.ts'
import { ifAllowed } from '../refusals.ts'
import type { GroupData, GroupDetails } from './data.ts'
import { ifKnown, promptly } from './outages.ts'
import { recordsAt } from './record-scan.ts'
import { authorize, type ConsoleRequest } from './request.ts'
import { topicIds } from './same-topic.ts'

/** Above this number, asking for the progress of every group would be a burden on the cluster. */
const MAX_MEASURED_GROUPS = 200
/** A topic's groups are found only in a cluster with at most this many, since each is asked. */
const MAX_ASKED_GROUPS = 5_000
/** The most partitions whose lag in seconds one view measures, since each takes a fetch. */
const MAX_TIMED_PARTITIONS = 200

export async function groupsData(request: ConsoleRequest): Promise<GroupData[]> {
  const groups = await visibleGroups(request)
  const isMeasured = groups.length <= MAX_MEASURED_GROUPS
  return Promise.all(
    groups.map(async ({ groupId, type, state }) => {
      const progress = isMeasured ? await knownProgress(request, groupId) : undefined
      return { groupId, type, state, ...(progress === undefined ? {} : summaryOf(progress)) }
    }),
  )
}

/** Returns the groups that read the topic, with their lag in it. */
export async function groupsOfTopic(request: ConsoleRequest): Promise<GroupData[]> {
  const { client, user, name } = request
  authorize(user, 'DESCRIBE', 'TOPIC', name)
  const [[described], all] = await Promise.all([
    describeTopics(client, [name]),
    visibleGroups(request),
  ])
  const ofTopic = (described?.partitions ?? []).map(({ partition }) => ({ topic: name, partition }))
  if (all.length > MAX_ASKED_GROUPS) {
    throw new HttpError(400, `the groups of a topic are found among at most ${MAX_ASKED_GROUPS}`)
  }
  const reads = await eachInChunks(client.world.clock, all, (group) =>
    ifAllowed(promptly(client, isReader(request, group, ofTopic))),
  )
  const groups = all.filter((_, index) => reads[index] === true)
  const isMeasured = groups.length <= MAX_MEASURED_GROUPS
  return Promise.all(
    groups.map(async ({ groupId, type, state }) => {
      const progress = isMeasured ? await knownProgress(request, groupId) : undefined
      if (progress === undefined) return { groupId, type, state }
      const partitions = progress.partitions.filter(({ topic }) => topic === name)
      const ages = await lagsInSeconds(request, partitions, MAX_TIMED_PARTITIONS / groups.length)
      return {
        groupId,
        type,
        state,
        lagSeconds: largestOf(ages),
        ...summaryOf({ ...progress, partitions }),
      }
    }),
  )
}

export async function groupDetails(request: ConsoleRequest): Promise<GroupDetails> {
  const { client, user, name: groupId } = request
  authorize(user, 'DESCRIBE', 'GROUP', groupId)
  const { group, partitions } = await progressOf(request, groupId)
  const timeMs = client.world.clock.now()
  const stuck = new Set(
    request.sampler
      .waitsOf(client)
      .filter((each) => each.groupId === groupId && each.verdict === 'stuck')
      .map((each) => `${partitionKey(each)} ${each.committed}`),
  )
  const isStuck = (each: GroupPartition) =>
    stuck.has(`${partitionKey(each)} ${each.committed?.offset}`)
  const urgentFirst = partitions.toSorted(
    (one, other) =>
      Number(isStuck(other)) - Number(isStuck(one)) || (other.lag ?? 0) - (one.lag ?? 0),
  )
  const [ages, next, ids] = await Promise.all([
    lagsInSeconds(request, partitions, MAX_TIMED_PARTITIONS),
    nextOffsets(request, urgentFirst),
    topicIds(
      client,
      partitions.map(({ topic }) => topic),
    ),
  ])
  return {
    groupId,
    state: group.state,
    isShareGroup: group.kind === 'share',
    connector: sinkIn(group),
    assignor: group.assignor,
    coordinator: group.coordinator.id,
    timeMs,
    problem: firstProblem(partitions),
    lag: totalLag(partitions),
    lagSeconds: largestOf(ages),
    members: group.members.map(({ memberId, clientId, host, assignment }) => ({
      memberId,
      clientId,
      host: host.replace(/^\//, ''),
      partitions: assignment.length,
    })),
    partitions: partitions.map((each) => {
      const { topic, partition, committed, endOffset, lag, members } = each
      return {
        topic,
        partition,
        ...(endOffset === undefined ? {} : { endOffset }),
        ...(committed === undefined ? {} : { committedOffset: committed.offset }),
        ...(lag === undefined ? {} : { lag }),
        lagSeconds: ages.get(partitionKey(each)),
        nextOffset: next.get(partitionKey(each)),
        topicId: ids.get(topic),
        isStuck: isStuck(each),
        readBy: members.map(({ clientId }) => clientId),
      }
    }),
  }
}

/** Returns a group's progress, without the topics that the user may not describe. */
export function progressOf(request: ConsoleRequest, groupId: string): Promise<GroupProgress> {
  return readProgress(request, groupId).catch((error: unknown) => {
    if (!hasCode(error, ErrorCode.GROUP_ID_NOT_FOUND)) throw error
    throw new HttpError(404, `there is no group ${groupId}`)
  })
}

/** For a list, in which a group may have expired or been deleted since it was listed. */
function knownProgress(request: ConsoleRequest, groupId: string) {
  return ifKnown(request.client, readProgress(request, groupId))
}

async function readProgress(
  { client, user }: ConsoleRequest,
  groupId: string,
): Promise<GroupProgress> {
  const [group] = await promptly(client, describeAnyGroups(client, [groupId]))
  if (group === undefined) throw new BrokerError(ErrorCode.GROUP_ID_NOT_FOUND)
  const progress = await promptly(client, wholeProgress(client, group))
  const partitions = progress.partitions.filter(({ topic }) =>
    user.may(Operation.DESCRIBE, ResourceType.TOPIC, topic),
  )
  return { ...progress, partitions }
}

/** Throws `HttpError` if the group has members, which would overwrite a change of its offsets. */
export function requireNoMembers(group: GroupDescription): void {
  if (group.members.length === 0) return
  const sink = sinkIn(group)
  const remedy = sink === undefined ? 'stop them first' : `pause the connector ${sink} first`
  throw new HttpError(409, `the group ${group.groupId} has members; ${remedy}`)
}

async function visibleGroups({ client, user, gaps }: ConsoleRequest): Promise<GroupListing[]> {
  const known = await promptly(client, knownGroups(client))
  if (known.gaps.length > 0) gaps.push(`Groups may be missing: ${known.gaps.join('; ')}.`)
  return known.groups.filter(({ groupId }) =>
    user.may(Operation.DESCRIBE, ResourceType.GROUP, groupId),
  )
}

async function isReader(
  { client, name }: ConsoleRequest,
  { groupId, protocolType, state }: GroupListing,
  partitions: readonly TopicPartition[],
): Promise<boolean> {
  const hasTopic = (some: readonly TopicPartition[]) => some.some(({ topic }) => topic === name)
  if (protocolType === 'share') return hasTopic(await shareProgress(client, groupId))
  if (hasTopic(await committedOffsets(client, groupId, partitions))) return true
  // Members may not have committed yet, so assignments count too. Connect's workers have none.
  if (state === 'Empty' || !['consumer', 'streams'].includes(protocolType)) return false
  const groups = await describeAnyGroups(client, [groupId])
  return groups.some(({ members }) => members.some(({ assignment }) => hasTopic(assignment)))
}

/**
 * Returns the age of the first record that a group has not committed, by partition. Of those with a
 * lag it looks at the `maxCount` with the largest, if the user may read them.
 */
async function lagsInSeconds(
  { client, user }: ConsoleRequest,
  partitions: readonly GroupPartition[],
  maxCount: number,
): Promise<ReadonlyMap<string, number | undefined>> {
  const ages = new Map<string, number | undefined>()
  for (const each of partitions) ages.set(partitionKey(each), (each.lag ?? 1) > 0 ? undefined : 0)
  const behind = partitions
    .filter(({ topic, lag = 0 }) => lag > 0 && user.may(Operation.READ, ResourceType.TOPIC, topic))
    .sort((one, other) => (other.lag ?? 0) - (one.lag ?? 0))
    .slice(0, Math.ceil(maxCount))
    .map(({ topic, partition, committed, endOffset = 0, lag = 0 }) => ({
      topic,
      partition,
      offset: committed?.offset ?? endOffset - lag,
    }))
  const records = await ifKnown(client, recordsAt(client, behind))
  const nowMs = client.world.clock.now()
  for (const [index, position] of records === undefined ? [] : behind.entries()) {
    // If no record was found, only a transaction marker is left, and the age is 0.
    const timestampMs = records?.[index]?.timestampMs ?? nowMs
    if (timestampMs >= 0) ages.set(partitionKey(position), Math.max(0, nowMs - timestampMs) / 1_000)
  }
  return ages
}

/**
 * Returns the offset of the first committed record at or after a group's offset, by partition.
 * Where the group has no offset, that is the oldest record.
 */
async function nextOffsets(
  { client, user }: ConsoleRequest,
  partitions: readonly GroupPartition[],
) {
  const positions = partitions
    .filter(({ endOffset, lag }) => endOffset !== undefined && lag !== 0)
    .filter(({ topic }) => user.may(Operation.READ, ResourceType.TOPIC, topic))
    .slice(0, MAX_TIMED_PARTITIONS)
    .map(({ topic, partition, committed }) => ({
      topic,
      partition,
      offset: committed?.offset ?? 0,
    }))
  const records = await ifKnown(client, recordsAt(client, positions, 'read_committed'))
  return new Map(records?.flatMap((each) => (each ? [[partitionKey(each), each.offset]] : [])))
}

/** Returns the largest age, or undefined if it would be 0 only because some ages are unknown. */
function largestOf(ages: ReadonlyMap<string, number | undefined>): number | undefined {
  const all = [...ages.values()]
  const largest = all.reduce<number>((most, age = 0) => Math.max(most, age), 0)
  return largest === 0 && (all.length === 0 || all.includes(undefined)) ? undefined : largest
}

function summaryOf({ group, partitions }: GroupProgress) {
  return { members: group.members.length, lag: totalLag(partitions) }
}
