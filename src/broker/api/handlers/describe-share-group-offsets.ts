import {
  type DescribeShareGroupOffsetsResponseGroupDraft as Described,
  ErrorCode,
  KafkaError,
  type DescribeShareGroupOffsetsRequestGroup as Requested,
  ZERO_UUID,
} from '#protocol'
import { eachInChunks } from '../../../env/time-budget.ts'
import type { ShareProgress } from '../../group/share/share-requests.ts'
import type { ShareKey } from '../../share/state-records.ts'
import { departsFor } from '../departs-for.ts'
import { eachElement } from '../each-partition.ts'
import type { Handler, RequestContext } from '../request-context.ts'
import { ResponseBudget } from '../response-budget.ts'
import { errorFields } from '../responses.ts'
import { withoutRepeats } from '../without-repeats.ts'

type DescribedPartition = Described['topics'][number]['partitions'][number]

/** The position of a group in one partition, or the error if it could not be read. */
interface PartitionRead {
  readonly topicId: string
  readonly partition: number
  readonly progress: ShareProgress | KafkaError
}

const UNKNOWN = -1

// DescribeShareGroupOffsets v0–1
// Returns the start offset of share groups in each partition: the first one not completed, or -1 if
// nothing has been read yet (KIP-932). A group that does not exist has no topics, as in Kafka.
// v1: lag (KIP-1226).
export const describeShareGroupOffsets: Handler<'DescribeShareGroupOffsets'> = async (
  context,
  request,
) => ({
  throttleTimeMs: 0,
  groups: await eachElement(
    context,
    withoutRepeats(request.groups),
    new ResponseBudget('offsets').around((group: Requested) => describe(context, group)),
    ({ groupId }, errorCode, errorMessage): Described => ({
      groupId,
      topics: [],
      errorCode: errorCode === ErrorCode.GROUP_ID_NOT_FOUND ? ErrorCode.NONE : errorCode,
      errorMessage: errorCode === ErrorCode.GROUP_ID_NOT_FOUND ? null : errorMessage,
    }),
  ),
})

async function describe(
  context: RequestContext,
  { groupId, topics }: Requested,
): Promise<Described> {
  const { topicsByName } = context.broker.metadata.current
  const isOdd = topics?.some(
    ({ topicName, partitions }) =>
      topicsByName.has(topicName) && partitions.some((index) => index < 0 || groupId === ''),
  )
  if (isOdd && !departsFor(context, 'odd share requests')) {
    throw new KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, 'no such share partition (ottla.like)')
  }
  const wanted = topics && new Map(topics.map((topic) => [topic.topicName, topic.partitions]))
  const found = await context.broker.groups.shares.progress(groupId, wanted ?? undefined)
  const described = await eachInChunks(
    context.broker.clock,
    found.flatMap(({ topicId, partitions }) => partitions.map((read) => ({ topicId, ...read }))),
    (read) => describePartition(context, groupId, read),
  )
  let next = 0
  return {
    groupId,
    errorCode: ErrorCode.NONE,
    topics: found.map(({ topicId, topicName, partitions }) => ({
      topicName,
      topicId: topicId === '' ? ZERO_UUID : topicId,
      partitions: partitions.map(() => described[next++]!),
    })),
  }
}

async function describePartition(
  context: RequestContext,
  groupId: string,
  { topicId, partition: partitionIndex, progress }: PartitionRead,
): Promise<DescribedPartition> {
  if (progress instanceof KafkaError) {
    const nothing = { partitionIndex, startOffset: UNKNOWN, leaderEpoch: 0 }
    return { ...nothing, ...errorFields(progress) }
  }
  const { startOffset } = progress
  // Kafka returns 0 if no leader has read yet.
  const leaderEpoch = Math.max(0, progress.leaderEpoch)
  const lag = await lagOf(context, topicId, partitionIndex, progress)
  const key = { groupId, topicId, partition: partitionIndex }
  // Kafka's clients ignore a message without an error code.
  const errorMessage = lag > 0 ? await problemOf(context, key) : null
  return { partitionIndex, startOffset, leaderEpoch, lag, errorCode: ErrorCode.NONE, errorMessage }
}

/** Asks the partition's leader whether records wait for their dead letters, and why. */
async function problemOf(
  { broker }: RequestContext,
  { groupId, topicId, partition }: ShareKey,
): Promise<string | null> {
  const { sharePartitionManager, partitionLeaders, leaseManager } = broker
  if (sharePartitionManager.configOf(groupId)['errors.deadletterqueue.topic.name'] === '')
    return null
  const shareStatus = {
    groupId,
    topicId: Buffer.from(topicId, 'base64url'),
    partitions: [partition],
  }
  const locally = () => leaseManager.status(shareStatus)
  const response = await partitionLeaders.ask(topicId, partition, { shareStatus }, locally)
  return response?.shareStatus?.partitions?.[0]?.problem || null
}

/** Returns the number of records not completed, or -1 if the start or end offset is unknown. */
async function lagOf(
  { broker }: RequestContext,
  topicId: string,
  partition: number,
  { startOffset, completeCount }: ShareProgress,
): Promise<number> {
  if (startOffset === UNKNOWN) return UNKNOWN
  const endOffset = await broker.partitionLeaders.endOffsetOf(topicId, partition)
  return endOffset === undefined ? UNKNOWN : Math.max(0, endOffset - startOffset - completeCount)
}
