import {
  ErrorCode,
  type ProduceRequest,
  type ProduceRequestPartitionProduceData,
  type ProduceRequestTopicProduceData,
} from '#protocol'
import { othersTurn } from '../../../env/pause.ts'
import { codecOf, HEADER_BYTES } from '../../../records/batch.ts'
import { codecWork } from '../../../records/decompress.ts'
import { batchOfMessages } from '../../../records/message-set.ts'
import { magicDefectOf } from '../../../records/validate.ts'
import { AppendRequest, PartitionAppend } from '../../replica/append-request.ts'
import {
  type Admission,
  Check,
  checkAhead,
  checkNow,
  keepBatch,
} from '../../replica/batch-checks.ts'
import { CheckedBatch } from '../../replica/checked-batch.ts'
import { appendDeferred, type DeferredBatch, mustDefer } from '../../replica/deferred-batches.ts'
import { ACKS_ALL, ACKS_LEADER, ACKS_NONE, type Partition } from '../../replica/partition.ts'
import { decompressionLimits } from '../decompression-limits.ts'
import { isAppendedAtOnce, isCheckedAsWhole, refusalsOfWhole } from '../kafkajs/whole-requests.ts'
import { LeaderHints } from '../leader-hints.ts'
import {
  type Caller,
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
  /** Resolves when the earlier requests of the connection are appended; undefined if they are. */
  readonly earlier: Promise<Turn> | undefined
  /** True if all batches are postponed, to be checked before any is appended. */
  readonly isWhole: boolean
  /** True if all batches are deferred, to be appended in the same moment. */
  isAtOnce: boolean
  /** What may still be done before the rest waits for a later turn of the event loop. */
  turn: Turn
}

interface Turn {
  batchesLeft: number
  /** `codecWork()` at which the turn is over. */
  readonly codecWorkEnd: number
}

/** A batch that is appended in a later turn, and the list to which its result belongs. */
interface Postponed {
  readonly topic: ProduceRequestTopicProduceData
  readonly data: ProduceRequestPartitionProduceData
  readonly partitionResponses: PartitionAppend[]
  /** Set until its result is taken. */
  check: Pending | undefined
}

/** What a batch waits for: a thread, or the checks that its topic asks for. */
type Pending = Check | CheckedBatch

/** The last request of each connection that still has batches to append. */
const lastAppending = new WeakMap<Caller, Promise<Turn>>()

/**
 * Bytes that a request may decompress in one turn of the event loop: a batch of 1 MiB can become
 * 128 MiB, which takes up to a second, and a request can have hundreds of them. Requests of the
 * usual clients stay below it.
 */
const CODEC_WORK_PER_TURN = 16 * 1024 * 1024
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
// loop. A batch that takes long to decompress or convert is checked on another thread. The later
// batches of its connection wait behind it, and each is then appended as if it had only just
// arrived, so whatever has changed in the meantime applies to it. They also wait behind a batch
// whose schemas are looked up or checked, or whose partition has a backlog to measure or a pause.
//
// v0, v1: messages of magic 0. v2: magic 1, log append time. v3: magic 2 only, transactional id.
// v7: zstd. v8: record errors and error message. v9: flexible (KIP-482). v10: leader hints
// (KIP-951). v11: TRANSACTION_ABORTABLE. v12: adds the partition to the transaction (KIP-890).
// v13: topic ids instead of names (KIP-516).
export const produce: Handler<'Produce'> = (context, request) => {
  const appends = new AppendRequest(request.acks, request.timeoutMs, context.broker.clock)
  const earlier = lastAppending.get(context.caller)
  const isWhole = isCheckedAsWhole(context, request)
  const work: Work = {
    appends,
    deferred: [],
    postponed: [],
    earlier,
    isWhole,
    isAtOnce: false,
    turn: newTurn(),
  }
  const responses: TopicAppends[] = []
  for (const topic of request.topicData) responses.push(appendTopic(context, request, topic, work))
  if (work.postponed.length > 0) return appendLater(context, request, work, responses)
  const appended = whenAppended(context, request, work, responses)
  return codecWork() > work.turn.codecWorkEnd ? afterOthersTurn(context, appended) : appended
}

/** Later batches of the same producer must not overtake those that are still to be appended. */
function appendLater(
  context: RequestContext,
  request: ProduceRequest,
  work: Work,
  responses: readonly TopicAppends[],
): Promise<HandlerResult<'Produce'>> {
  const { caller, broker } = context
  const pool = broker.checkPool
  const bytes = work.postponed.reduce((sum, { data }) => sum + (data.records?.length ?? 0), 0)
  // The next request can be checked meanwhile. Its batches wait in `lastAppending`.
  const overlaps = work.earlier !== undefined || work.postponed[0]!.check instanceof Check
  pool?.hold(caller, bytes)
  const appending = appendPostponed(context, request, work).finally(() => {
    for (const { check } of work.postponed) if (check instanceof Check) pool?.cancel(caller, check)
    pool?.hold(caller, -bytes)
    // The response may take long, and need not keep the copies alive.
    work.postponed.length = 0
  })
  lastAppending.set(caller, appending)
  caller.hasPostponedBatches = true
  // `whenAppended` queues the batches that wait for their transaction, so it is called first.
  const responding = appending.then(() => {
    if (lastAppending.get(caller) === appending) lastAppending.delete(caller)
    caller.hasPostponedBatches = lastAppending.has(caller)
    return whenAppended(context, request, work, responses)
  })
  if (!overlaps || pool?.isFullFor(caller)) context.nextWaits = appending.then(() => undefined)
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
    codecWorkEnd: codecWork() + CODEC_WORK_PER_TURN,
  }
}

function isOver({ batchesLeft, codecWorkEnd }: Turn): boolean {
  return batchesLeft === 0 || codecWork() > codecWorkEnd
}

/** Resolves to what is left of the turn, for the next request of the connection. */
async function appendPostponed(
  context: RequestContext,
  request: ProduceRequest,
  work: Work,
): Promise<Turn> {
  const { caller, broker } = context
  if (work.earlier !== undefined) work.turn = await work.earlier
  const refusals = work.isWhole && (await refusalsOfWhole(context, work.appends, work.postponed))
  if (refusals) {
    for (const [at, each] of refusals.entries()) work.postponed[at]?.partitionResponses.push(each)
    return work.turn
  }
  work.isAtOnce = work.isWhole && isAppendedAtOnce(work.postponed)
  for (const postponed of work.postponed) {
    const { topic, data, partitionResponses } = postponed
    for (;;) {
      const { check } = postponed
      postponed.check = undefined
      if (check instanceof Check) await broker.checkPool?.finished(caller, check)
      else if (check !== undefined) await check.waiting
      if (isOver(work.turn)) {
        await othersTurn(broker.clock)
        // Not before the end of the turn: other requests that continue then decompress their
        // batches, too.
        work.turn = newTurn()
      }
      const outcome = appendBatch(context, request, topic, data, work, check)
      if (outcome instanceof PartitionAppend) {
        partitionResponses.push(outcome)
        break
      }
      postponed.check = outcome
    }
  }
  return work.turn
}

/** Responds once all batches have been stored. */
function whenAppended(
  context: RequestContext,
  request: ProduceRequest,
  { appends, deferred, isAtOnce }: Work,
  responses: readonly TopicAppends[],
): HandlerResult<'Produce'> | Promise<HandlerResult<'Produce'>> {
  const settled = appends.whenSettled()
  if (deferred.length > 0) {
    const { apiVersion, broker } = context
    const joining = apiVersion >= FIRST_ADDING_VERSION ? 'add' : 'verify'
    const knowsAbortable = apiVersion >= FIRST_VERSION_WITH_ABORTABLE
    appendDeferred(
      broker,
      appends,
      deferred,
      request.transactionalId,
      joining,
      knowsAbortable,
      isAtOnce,
    )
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
  const { postponed } = work
  const partitionResponses: PartitionAppend[] = []
  for (const data of topic.partitionData) {
    const { index } = data
    if (postponed.length > 0 || work.isWhole || work.earlier !== undefined || isOver(work.turn)) {
      const kept = { index, records: data.records === null ? null : keepBatch(data.records) }
      const check = startCheck(context, topic, kept)
      postponed.push({ topic, data: kept, partitionResponses, check })
      continue
    }
    const outcome = appendBatch(context, request, topic, data, work, undefined)
    if (outcome instanceof PartitionAppend) partitionResponses.push(outcome)
    else {
      const kept = { index, records: outcome.batch }
      postponed.push({ topic, data: kept, partitionResponses, check: outcome })
    }
  }
  return { name: topic.name, topicId: topic.topicId, partitionResponses }
}

/** Returns the check that has been started for a postponed batch, if any. */
function startCheck(
  { apiVersion, broker, caller }: RequestContext,
  topic: ProduceRequestTopicProduceData,
  { index, records }: ProduceRequestPartitionProduceData,
): Check | undefined {
  const { checkPool, replicas } = broker
  if (checkPool === undefined || records === null) return undefined
  if (apiVersion < FIRST_VERSION_WITH_BATCHES) return undefined
  const byId = apiVersion >= 13
  const partition = replicas.find(byId ? topic.topicId : topic.name, byId, index)
  return partition && checkAhead(checkPool, caller, partition, records)
}

/** Appends, defers or refuses a batch, or returns the check after which to try again. */
function appendBatch(
  context: RequestContext,
  request: ProduceRequest,
  topic: ProduceRequestTopicProduceData,
  { index, records }: ProduceRequestPartitionProduceData,
  work: Work,
  finished: Pending | undefined,
): PartitionAppend | Pending {
  const { appends } = work
  const { replicas, checkPool } = context.broker
  const byId = context.apiVersion >= 13
  const hasBatches = context.apiVersion >= FIRST_VERSION_WITH_BATCHES
  const nameOrId = byId ? topic.topicId : topic.name
  work.turn.batchesLeft--
  const partition = replicas.find(nameOrId, byId, index)
  const wrongMagic = hasBatches && records !== null ? magicDefectOf(records) : undefined
  let append: PartitionAppend | Pending
  if (!isValidAcks(request.acks)) {
    append = appends.refuse(index, ErrorCode.INVALID_REQUIRED_ACKS)
  } else if (partition === undefined) {
    append = appends.refuse(index, replicas.absence(nameOrId, byId, index))
  } else if (partition.internal && context.clientId !== ADMIN_CLIENT_ID) {
    append = appends.refuse(index, ErrorCode.INVALID_TOPIC_EXCEPTION)
  } else if (records === null) {
    append = appends.refuse(index, ErrorCode.INVALID_RECORD, 'there is no batch')
  } else if (wrongMagic !== undefined) {
    // The branches below read the header of a batch, where a message has other fields.
    append = appends.refuse(index, wrongMagic.errorCode, wrongMagic.message)
  } else if (finished instanceof CheckedBatch) {
    append = appendIfAllowed(context, nameOrId, work, finished)
  } else if (!hasBatches) {
    append = appendMessages(context, nameOrId, partition, records, work)
  } else if (isUnsupported(context.apiVersion, records)) {
    append = appends.refuse(index, ErrorCode.UNSUPPORTED_COMPRESSION_TYPE)
  } else {
    const defers = work.isAtOnce || mustDefer(partition, records)
    // The frame may be overwritten once this handler has returned.
    const batch = defers ? Buffer.from(records) : records
    if (!defers && replicas.retryOrder.overtakes(nameOrId, partition, batch)) {
      append = appends.refuse(index, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
    } else {
      const admitted = checkNow(checkPool, context.caller, partition, batch, finished)
      if (admitted instanceof Check) return admitted
      const checked = replicas.checks?.begin(appends, partition, batch, admitted, context.caller)
      if (checked !== undefined) append = appendIfAllowed(context, nameOrId, work, checked)
      else if (defers) append = defer(work, nameOrId, partition, batch, admitted)
      else append = appends.append(partition, batch, admitted)
    }
  }
  if (!(append instanceof PartitionAppend)) return append
  if (append.errorCode !== ErrorCode.NONE && hasBatches && records !== null) {
    replicas.retryOrder.rejected(nameOrId, partition, append, records)
  }
  return append
}

function defer(
  { appends, deferred }: Work,
  topic: string,
  partition: Partition,
  batch: Buffer,
  checked: Admission | undefined,
): PartitionAppend {
  const append = appends.defer(partition.index)
  deferred.push({ append, topic, partition, batch, checked })
  return append
}

/** For a topic with `hasProducerChecks`. Returns `checked` if it has to wait. */
function appendIfAllowed(
  { broker: { replicas } }: RequestContext,
  topic: string,
  work: Work,
  checked: CheckedBatch,
): PartitionAppend | CheckedBatch {
  const { partition } = checked
  const refusal = replicas.checks?.refusalOf(checked)
  if (refusal !== undefined) return work.appends.refuseWith(partition, refusal)
  if (checked.isWaiting) return checked
  if (work.isAtOnce || mustDefer(partition, checked.batch)) {
    checked.keep()
    return defer(work, topic, partition, checked.batch, checked.admitted)
  }
  // An earlier batch may have been rejected while this one has waited.
  return replicas.retryOrder.overtakes(topic, partition, checked.batch)
    ? work.appends.refuse(partition.index, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
    : work.appends.append(partition, checked.batch, checked.admitted)
}

/** Converts messages of old producers to a batch, and appends it. */
function appendMessages(
  context: RequestContext,
  topic: string,
  partition: Partition,
  messages: Buffer,
  work: Work,
): PartitionAppend | CheckedBatch {
  const { broker, caller } = context
  const { appends } = work
  const batch = batchOfMessages(messages, {
    maxBatchBytes: partition.config['max.message.bytes'],
    limits: decompressionLimits(broker.config),
    gzipLevel: partition.config['compression.gzip.level'],
  })
  if ('errorCode' in batch) return appends.refuse(partition.index, batch.errorCode, batch.message)
  const checked = broker.replicas.checks?.begin(appends, partition, batch, undefined, caller)
  return checked ? appendIfAllowed(context, topic, work, checked) : appends.append(partition, batch)
}

function isValidAcks(acks: number): boolean {
  return acks === ACKS_ALL || acks === ACKS_LEADER || acks === ACKS_NONE
}

/** Checks what only the version of the request forbids. All other checks belong to the log. */
function isUnsupported(apiVersion: number, batch: Buffer): boolean {
  return apiVersion < 7 && batch.length >= HEADER_BYTES && codecOf(batch, 0) === ZSTD
}

function respond(
  context: RequestContext,
  { acks, transactionalId }: ProduceRequest,
  appends: AppendRequest,
  responses: readonly TopicAppends[],
): HandlerResult<'Produce'> {
  if (acks === ACKS_NONE) return appends.failed ? CLOSE_CONNECTION : NO_RESPONSE
  // A client that is told to pause sends nothing to this broker, not even the commit (KIP-219).
  const throttleTimeMs = transactionalId === null ? appends.throttleMs : 0
  if (!appends.failed || context.apiVersion < 10) return { responses, throttleTimeMs }
  const hints = new LeaderHints(context)
  const byId = context.apiVersion >= 13
  for (const { name, topicId, partitionResponses } of responses) {
    for (const append of partitionResponses) {
      const { errorCode, index } = append
      append.currentLeader = hints.hint(errorCode, byId ? topicId : name, byId, index)
    }
  }
  return { responses, throttleTimeMs, nodeEndpoints: hints.endpoints }
}
