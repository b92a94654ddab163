import {
  ErrorCode,
  KafkaError,
  type ListOffsetsRequest,
  type ListOffsetsRequestPartition,
  type ListOffsetsResponsePartitionResponseDraft as PartitionResponse,
} from '#protocol'
import { within } from '../../../env/pause.ts'
import { readerName } from '../../replica/backlog/reader-starts.ts'
import {
  EARLIEST,
  EARLIEST_LOCAL,
  EARLIEST_PENDING_UPLOAD,
  type FoundOffset,
  LATEST_TIERED,
  lookUpOffset,
  MAX_TIMESTAMP,
  mayNeedBucket,
  type Reader,
  startsBefore,
} from '../../replica/fetch/offset-lookup.ts'
import type { Partition } from '../../replica/partition.ts'
import { clientHostOf } from '../client-host.ts'
import { eachAtOnce, eachPartition, whenTakenOver } from '../each-partition.ts'
import { requireNoFault } from '../partition-faults.ts'
import type { Handler, RequestContext } from '../request-context.ts'
import { onResponse } from '../responses.ts'

const CONSUMER = -1
const READ_COMMITTED = 1

// ListOffsets v0–11
// Returns the offset of the first record at or after a timestamp, or of a special timestamp. If
// there is none, the offset is -1, without an error. Tools that send a replica id other than -1 see
// records up to the log end offset.
// v0: returns a list of offsets at which reading may start, latest first. v1: returns one offset
// with its timestamp (KIP-79). v2: isolation level. v4: leader epochs (KIP-320).
// v5: OFFSET_NOT_AVAILABLE (KIP-207). v6: flexible (KIP-482). v7: -3, largest timestamp (KIP-734).
// v8: -4, earliest local (KIP-405). v9: -5, latest tiered (KIP-1005). v10: timeout for tiered
// storage (KIP-1075). v11: -6, earliest pending upload (KIP-1023).
export const listOffsets: Handler<'ListOffsets'> = async (context, request) => {
  const twice = partitionsNamedTwice(request)
  const reader = readerOf(request)
  const failed = (wanted: ListOffsetsRequestPartition, errorCode: ErrorCode) =>
    withoutOffset(wanted, inVersion(errorCode, context.apiVersion))
  const remote: RemoteQuery[] = []
  const takenOver = whenTakenOver(context, request.topics, (it) => it.partitionIndex)
  if (takenOver !== undefined) await takenOver
  const topics = await eachPartition(
    context,
    request.topics,
    (topic, wanted) => {
      if (twice.has(wanted)) throw new KafkaError(ErrorCode.INVALID_REQUEST)
      const { partitionIndex, currentLeaderEpoch, timestamp } = wanted
      requireNoFault(context, topic, partitionIndex)
      const partition = context.broker.replicas.leaderOf(topic, partitionIndex, currentLeaderEpoch)
      const answer = () => find(context, partition, wanted, reader)
      if (context.apiVersion === 0 || !mayNeedBucket(partition, timestamp)) return answer()
      const response = failed(wanted, ErrorCode.REQUEST_TIMED_OUT)
      remote.push({ wanted, answer, response })
      return response
    },
    failed,
  )
  if (remote.length > 0) await askBucket(context, request, remote, failed)
  return { throttleTimeMs: 0, topics }
}

/** A search that may wait for the bucket. Its answer replaces the content of `response`. */
interface RemoteQuery {
  readonly wanted: ListOffsetsRequestPartition
  readonly answer: () => PartitionResponse | Promise<PartitionResponse>
  readonly response: PartitionResponse
}

/** Runs the searches concurrently. Those that do not end in time keep REQUEST_TIMED_OUT. */
async function askBucket(
  context: RequestContext,
  { timeoutMs }: ListOffsetsRequest,
  queries: readonly RemoteQuery[],
  failed: (wanted: ListOffsetsRequestPartition, errorCode: ErrorCode) => PartitionResponse,
): Promise<void> {
  const { clock, config } = context.broker
  let isLate = false
  const fill = (response: PartitionResponse, answer: PartitionResponse) => {
    if (!isLate) Object.assign(response, answer)
  }
  const answered = eachAtOnce(
    context,
    queries,
    async ({ answer, response }) => (isLate ? undefined : fill(response, await answer())),
    ({ wanted, response }, errorCode) => fill(response, failed(wanted, errorCode)),
  )
  const limitMs = timeoutMs > 0 ? timeoutMs : config.get('remote.list.offsets.request.timeout.ms')
  await within(clock, limitMs, answered, () => {
    isLate = true
  })
}

export function withoutOffset(
  { partitionIndex }: Pick<ListOffsetsRequestPartition, 'partitionIndex'>,
  errorCode: ErrorCode,
): PartitionResponse {
  const nothing = { timestamp: -1, offset: -1, leaderEpoch: -1, oldStyleOffsets: [] }
  return { partitionIndex, errorCode, ...nothing }
}

function find(
  context: RequestContext,
  partition: Partition,
  wanted: ListOffsetsRequestPartition,
  reader: Reader,
): PartitionResponse | Promise<PartitionResponse> {
  const { partitionIndex, timestamp, maxNumOffsets } = wanted
  if (timestamp < lowestTimestamp(context.apiVersion)) {
    throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION)
  }
  const note = (offset: number) =>
    context.broker.replicas.readerStarts?.note(
      partition,
      readerName({ clientHost: clientHostOf(context.caller), clientId: context.clientId }),
      timestamp,
      offset,
    )
  if (context.apiVersion === 0) {
    const oldStyleOffsets = startsBefore(partition, timestamp, maxNumOffsets, reader)
    note(oldStyleOffsets[0] ?? -1)
    return { partitionIndex, errorCode: ErrorCode.NONE, oldStyleOffsets }
  }
  const found = lookUpOffset(partition, timestamp, reader)
  return onResponse(found, (each) => {
    note(each.offset)
    return respond(partitionIndex, each)
  })
}

function respond(
  partitionIndex: number,
  { offset, timestampMs, leaderEpoch }: FoundOffset,
): PartitionResponse {
  return {
    partitionIndex,
    errorCode: ErrorCode.NONE,
    timestamp: timestampMs,
    offset,
    leaderEpoch,
  }
}

function readerOf({ replicaId, isolationLevel }: ListOffsetsRequest): Reader {
  if (replicaId !== CONSUMER) return 'replica'
  return isolationLevel === READ_COMMITTED ? 'read_committed' : 'read_uncommitted'
}

function lowestTimestamp(apiVersion: number): number {
  if (apiVersion >= 11) return EARLIEST_PENDING_UPLOAD
  if (apiVersion >= 9) return LATEST_TIERED
  if (apiVersion >= 8) return EARLIEST_LOCAL
  return apiVersion >= 7 ? MAX_TIMESTAMP : EARLIEST
}

/** Replaces OFFSET_NOT_AVAILABLE, unknown before v5, with LEADER_NOT_AVAILABLE. */
function inVersion(errorCode: ErrorCode, apiVersion: number): ErrorCode {
  return errorCode === ErrorCode.OFFSET_NOT_AVAILABLE && apiVersion < 5
    ? ErrorCode.LEADER_NOT_AVAILABLE
    : errorCode
}

/** Returns all entries of partitions that appear more than once, which the protocol forbids. */
function partitionsNamedTwice(request: ListOffsetsRequest): Set<ListOffsetsRequestPartition> {
  const firstOfTopics = new Map<string, Map<number, ListOffsetsRequestPartition>>()
  const twice = new Set<ListOffsetsRequestPartition>()
  for (const { name, partitions } of request.topics) {
    const first = firstOfTopics.getOrInsertComputed(name, () => new Map())
    for (const partition of partitions) {
      const earlier = first.get(partition.partitionIndex)
      if (earlier === undefined) first.set(partition.partitionIndex, partition)
      else twice.add(earlier).add(partition)
    }
  }
  return twice
}
