import { ErrorCode, type ProduceRequest, type ProduceRequestTopicProduceData } from '#protocol'
import { othersTurn } from '../../../env/pause.ts'
import { codecOf, HEADER_BYTES } from '../../../records/batch.ts'
import { bytesDecompressed } from '../../../records/decompress.ts'
import { batchOfMessages } from '../../../records/message-set.ts'
import { AppendRequest, type PartitionAppend } from '../../replica/append-request.ts'
import { appendDeferred, type DeferredBatch, mustDefer } from '../../replica/deferred-batches.ts'
import { ACKS_ALL, ACKS_LEADER, ACKS_NONE, type Partition } from '../../replica/partition.ts'
import { decompressionLimits } from '../decompression-limits.ts'
import { LeaderHints } from '../leader-hints.ts'
import {
  CLOSE_CONNECTION,
  type Handler,
  type HandlerResult,
  NO_RESPONSE,
  type RequestContext,
} from '../request-context.ts'

interface TopicAppends {
  readonly name: string
  readonly topicId: string
  readonly partitionResponses: PartitionAppend[]
}

/** One Produce request, while its batches are appended. */
interface Work {
  readonly appends: AppendRequest
  readonly deferred: DeferredBatch[]
  readonly postponed: Postponed[]
  /** What may still be done before the rest waits for a later turn of the event loop. */
  turn: Turn
}

interface Turn {
  batchesLeft: number
  /** `bytesDecompressed()` at which the turn is over. */
  readonly decompressedEnd: number
}

/** A batch that is appended in a later turn, and the list to which its result belongs. */
interface Postponed {
  readonly topic: ProduceRequestTopicProduceData
  readonly partitionResponses: PartitionAppend[]
}

/**
 * Bytes that a request may decompress in one turn of the event loop: a batch of 1 MiB can become
 * 128 MiB, which takes up to a second, and a request can have hundreds of them. Requests of the
 * usual clients stay below it.
 */
const DECOMPRESSED_BYTES_PER_TURN = 16 * 1024 * 1024
/**
 * Batches that a request may append in one turn: a few milliseconds. A request can have tens of
 * thousands. Requests that one connection sends together share writes and syncs if they fit into
 * one turn.
 */
const BATCHES_PER_TURN = 500

/** Only Kafka's admin client may write to internal topics, which it does to repair them. */
const ADMIN_CLIENT_ID = '__admin_client'

const ZSTD = 4
const FIRST_VERSION_WITH_BATCHES = 3
const FIRST_VERSION_WITH_ABORTABLE = 11
const FIRST_ADDING_VERSION = 12

// Produce v0–13
// Appends one batch per partition. Partitions are independent of each other. With acks=0 there is
// no response, and an error closes the connection, which tells the producer. UNKNOWN_SERVER_ERROR
// is never returned, because idempotent clients would resend the batch as a new one (KAFKA-14034).
//
// The first batch of a transaction in a partition waits until the coordinator has confirmed that
// the partition belongs to the transaction, and later batches wait with it. A batch sent after one
// that was rejected with a retriable error is rejected with the same error. Kafka accepts it if the
// producer is new to the partition, and else calls it out of order. A request with hundreds of
// batches, or with much that the broker has to decompress, continues in later turns of the event
// loop.
//
// v0, v1: messages of magic 0. v2: magic 1, log append time. v3: magic 2 only, transactional id.
// v7: zstd. v8: record errors and error message. v9: flexible (KIP-482). v10: leader hints
// (KIP-951). v11: TRANSACTION_ABORTABLE. v12: adds the partition to the transaction (KIP-890).
// v13: topic ids instead of names (KIP-516).
export const produce: Handler<'Produce'> = (context, request) => {
  const appends = new AppendRequest(request.acks, request.timeoutMs, context.broker.clock)
  const work: Work = { appends, deferred: [], postponed: [], turn: newTurn() }
  const responses: TopicAppends[] = []
  for (const topic of request.topicData) responses.push(appendTopic(context, request, topic, work))
  if (work.postponed.length === 0) {
    const appended = whenAppended(context, request, work, responses)
    return bytesDecompressed() > work.turn.decompressedEnd
      ? afterOthersTurn(context, appended)
      : appended
  }
  const appending = appendPostponed(context, request, work)
  const responding = appending.then(() => whenAppended(context, request, work, responses))
  // Later batches of the same producer must not overtake those that are still to be appended.
  // `whenAppended` queues those that wait for their transaction, and is called first.
  context.nextWaits = appending
  return responding
}

/**
 * For a request that has decompressed much. The connection may have many more of them at hand: each
 * is a few kilobytes.
 */
async function afterOthersTurn(
  context: RequestContext,
  responding: HandlerResult<'Produce'> | Promise<HandlerResult<'Produce'>>,
): Promise<HandlerResult<'Produce'>> {
  context.nextWaits = othersTurn(context.broker.clock)
  await Promise.all([responding, context.nextWaits])
  return responding
}

function newTurn(): Turn {
  return {
    batchesLeft: BATCHES_PER_TURN,
    decompressedEnd: bytesDecompressed() + DECOMPRESSED_BYTES_PER_TURN,
  }
}

function isOver({ batchesLeft, decompressedEnd }: Turn): boolean {
  return batchesLeft === 0 || bytesDecompressed() > decompressedEnd
}

async function appendPostponed(
  context: RequestContext,
  request: ProduceRequest,
  work: Work,
): Promise<void> {
  for (const { topic, partitionResponses } of work.postponed) {
    if (isOver(work.turn)) {
      await othersTurn(context.broker.clock)
      // Not before the end of the turn: other requests that continue then decompress their batches,
      // too.
      work.turn = newTurn()
    }
    partitionResponses.push(...appendTopic(context, request, topic, work).partitionResponses)
  }
}

/** Responds once all batches have been stored. */
function whenAppended(
  context: RequestContext,
  request: ProduceRequest,
  { appends, deferred }: Work,
  responses: readonly TopicAppends[],
): HandlerResult<'Produce'> | Promise<HandlerResult<'Produce'>> {
  const settled = appends.whenSettled()
  if (deferred.length > 0) {
    const { apiVersion, broker } = context
    const joining = apiVersion >= FIRST_ADDING_VERSION ? 'add' : 'verify'
    const knowsAbortable = apiVersion >= FIRST_VERSION_WITH_ABORTABLE
    appendDeferred(broker, appends, deferred, request.transactionalId, joining, knowsAbortable)
  }
  if (settled === undefined) return respond(context, request, appends, responses)
  return settled.then(() => respond(context, request, appends, responses))
}

function appendTopic(
  context: RequestContext,
  request: ProduceRequest,
  topic: ProduceRequestTopicProduceData,
  work: Work,
): TopicAppends {
  const { appends, deferred } = work
  const { replicas } = context.broker
  const byId = context.apiVersion >= 13
  const hasBatches = context.apiVersion >= FIRST_VERSION_WITH_BATCHES
  const nameOrId = byId ? topic.topicId : topic.name
  const partitionResponses: PartitionAppend[] = []
  for (const { index, records } of topic.partitionData) {
    if (isOver(work.turn)) {
      // The frame may be overwritten once this handler has returned.
      const copy = { index, records: records === null ? null : Buffer.from(records) }
      work.postponed.push({ topic: { ...topic, partitionData: [copy] }, partitionResponses })
      continue
    }
    work.turn.batchesLeft--
    const partition = replicas.find(nameOrId, byId, index)
    if (!isValidAcks(request.acks)) {
      partitionResponses.push(appends.refuse(index, ErrorCode.INVALID_REQUIRED_ACKS))
    } else if (partition === undefined) {
      const absence = replicas.absence(nameOrId, byId, index)
      partitionResponses.push(appends.refuse(index, absence))
    } else if (partition.internal && context.clientId !== ADMIN_CLIENT_ID) {
      partitionResponses.push(appends.refuse(index, ErrorCode.INVALID_TOPIC_EXCEPTION))
    } else if (records === null) {
      const message = 'there is no batch'
      partitionResponses.push(appends.refuse(index, ErrorCode.INVALID_RECORD, message))
    } else if (!hasBatches) {
      partitionResponses.push(appendMessages(context, partition, records, appends))
    } else {
      const refusal = unsupported(context.apiVersion, records)
      if (refusal !== ErrorCode.NONE) partitionResponses.push(appends.refuse(index, refusal))
      else if (mustDefer(partition, records)) {
        const append = appends.defer(index)
        // The frame may be overwritten once this handler has returned.
        deferred.push({ append, topic: nameOrId, partition, batch: Buffer.from(records) })
        partitionResponses.push(append)
      } else if (replicas.retryOrder.overtakes(nameOrId, partition, records)) {
        const errorCode = ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
        partitionResponses.push(appends.refuse(index, errorCode))
      } else partitionResponses.push(appends.append(partition, records))
    }
    const append = partitionResponses.at(-1)!
    if (append.errorCode !== ErrorCode.NONE && hasBatches && records !== null) {
      replicas.retryOrder.rejected(nameOrId, partition, append, records)
    }
  }
  return { name: topic.name, topicId: topic.topicId, partitionResponses }
}

/** Converts messages of old producers to a batch, and appends it. */
function appendMessages(
  { broker }: RequestContext,
  partition: Partition,
  messages: Buffer,
  appends: AppendRequest,
): PartitionAppend {
  const batch = batchOfMessages(messages, {
    maxBatchBytes: partition.config['max.message.bytes'],
    limits: decompressionLimits(broker.config),
    gzipLevel: partition.config['compression.gzip.level'],
  })
  return 'errorCode' in batch
    ? appends.refuse(partition.index, batch.errorCode, batch.message)
    : appends.append(partition, batch)
}

function isValidAcks(acks: number): boolean {
  return acks === ACKS_ALL || acks === ACKS_LEADER || acks === ACKS_NONE
}

/** Checks what only the version of the request forbids. All other checks belong to the log. */
function unsupported(apiVersion: number, batch: Buffer): ErrorCode {
  if (batch.length < HEADER_BYTES) return ErrorCode.NONE
  if (apiVersion < 7 && codecOf(batch, 0) === ZSTD) return ErrorCode.UNSUPPORTED_COMPRESSION_TYPE
  return ErrorCode.NONE
}

function respond(
  context: RequestContext,
  { acks }: ProduceRequest,
  appends: AppendRequest,
  responses: readonly TopicAppends[],
): HandlerResult<'Produce'> {
  if (acks === ACKS_NONE) return appends.failed ? CLOSE_CONNECTION : NO_RESPONSE
  if (!appends.failed || context.apiVersion < 10) return { responses, throttleTimeMs: 0 }
  const hints = new LeaderHints(context)
  const byId = context.apiVersion >= 13
  for (const { name, topicId, partitionResponses } of responses) {
    for (const append of partitionResponses) {
      const { errorCode, index } = append
      append.currentLeader = hints.hint(errorCode, byId ? topicId : name, byId, index)
    }
  }
  return { responses, throttleTimeMs: 0, nodeEndpoints: hints.endpoints }
}
