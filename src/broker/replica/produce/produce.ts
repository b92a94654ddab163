import {
  ErrorCode,
  type ProduceRequest,
  type ProduceRequestPartitionProduceData,
  type ProduceRequestTopicProduceData,
} from '#protocol'
import type { Clock } from '../../../env/env.ts'
import { codecOf, HEADER_BYTES, recordCountOf } from '../../../records/batch.ts'
import { batchOfMessages } from '../../../records/message-set.ts'
import { magicDefectOf } from '../../../records/validate.ts'
import { ACKS_ALL, ACKS_LEADER, ACKS_NONE, type Partition } from '../partition.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import { AppendRequest, PartitionAppend } from './append-request.ts'
import { type Admission, Check, type CheckPool, checkAhead, checkNow } from './batch-checks.ts'
import { CheckedBatch, type Sender } from './checked-batch.ts'
import { appendDeferred, type DeferredBatch, mustDefer } from './deferred-batches.ts'
import type { VerificationHost } from './transaction-verification.ts'

/** Only Kafka's admin client may write to internal topics, which it does to repair them. */
const ADMIN_CLIENT_ID = '__admin_client'

const ZSTD = 4
const FIRST_VERSION_WITH_BATCHES = 3
const FIRST_VERSION_WITH_ABORTABLE = 11
const FIRST_ADDING_VERSION = 12

/** A Produce request's part of `RequestContext`. */
export interface ProduceContext {
  readonly apiVersion: number
  readonly clientId: string | null
  readonly caller: Sender
  readonly arrivedMs?: number | undefined
  readonly broker: VerificationHost & {
    readonly clock: Clock
    readonly replicas: ReplicaManager
    readonly checkPool?: CheckPool | undefined
  }
  nextWaits?: Promise<void> | 'for the response'
}

interface TopicAppends {
  readonly name: string
  readonly topicId: string
  readonly partitionResponses: PartitionAppend[]
}

/** What a batch waits for: a thread, or the checks that its topic asks for. */
export type Pending = Check | CheckedBatch

/** Returns an error for the batches of a partition, or NONE. */
export type PartitionRefusal = (partition: Partition) => ErrorCode

/** One Produce request: decides what becomes of each batch. `AppendQueue` decides when. */
export class Produce {
  readonly context: ProduceContext
  readonly request: ProduceRequest
  readonly appends: AppendRequest
  readonly responses: TopicAppends[] = []
  /** True if all batches are deferred, to be appended in the same moment. */
  isAtOnce = false
  readonly #deferred: DeferredBatch[] = []
  readonly #refusal: PartitionRefusal | undefined

  constructor(context: ProduceContext, request: ProduceRequest, refusal?: PartitionRefusal) {
    this.#refusal = refusal
    this.context = context
    this.request = request
    this.appends = new AppendRequest(request.acks, request.timeoutMs, context.broker.clock)
    this.appends.arrivedMs = context.arrivedMs
  }

  /** Returns a promise while this broker fetches the last records from the partition's old leader. */
  whenTakenOver(topic: ProduceRequestTopicProduceData, index: number): Promise<void> | undefined {
    const { replicas } = this.context.broker
    if (!replicas.handovers.hasTakeovers) return undefined
    const byId = this.context.apiVersion >= 13
    const partition = replicas.find(byId ? topic.topicId : topic.name, byId, index)
    return partition && replicas.handovers.whenTakenOver(partition)
  }

  /** Returns the check that has been started for a queued batch, if any. */
  startCheck(
    topic: ProduceRequestTopicProduceData,
    { index, records }: ProduceRequestPartitionProduceData,
  ): Check | undefined {
    const { apiVersion, broker, caller } = this.context
    const { checkPool, replicas } = broker
    if (checkPool === undefined || records === null) return undefined
    if (apiVersion < FIRST_VERSION_WITH_BATCHES) return undefined
    const byId = apiVersion >= 13
    const partition = replicas.find(byId ? topic.topicId : topic.name, byId, index)
    return partition && checkAhead(checkPool, caller, partition, records)
  }

  /** Appends, defers or refuses a batch, or returns the check after which to try again. */
  appendBatch(
    topic: ProduceRequestTopicProduceData,
    { index, records }: ProduceRequestPartitionProduceData,
    finished: Pending | undefined,
  ): PartitionAppend | Pending {
    const { context, request, appends } = this
    const { replicas, checkPool } = context.broker
    const byId = context.apiVersion >= 13
    const hasBatches = context.apiVersion >= FIRST_VERSION_WITH_BATCHES
    const nameOrId = byId ? topic.topicId : topic.name
    const partition = replicas.find(nameOrId, byId, index)
    const wrongMagic = hasBatches && records !== null ? magicDefectOf(records) : undefined
    const refusal = (partition && this.#refusal?.(partition)) ?? ErrorCode.NONE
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
    } else if (refusal !== ErrorCode.NONE) {
      append = appends.refuse(index, refusal)
    } else if (finished instanceof CheckedBatch) {
      append = this.#appendIfAllowed(nameOrId, finished)
    } else if (!hasBatches) {
      append = this.#appendMessages(nameOrId, partition, records)
    } else if (isUnsupported(context.apiVersion, records)) {
      append = appends.refuse(index, ErrorCode.UNSUPPORTED_COMPRESSION_TYPE)
    } else {
      const defers = this.isAtOnce || mustDefer(partition, records)
      // The frame may be overwritten once this handler has returned.
      const batch = defers ? Buffer.from(records) : records
      if (!defers && replicas.retryOrder.overtakes(nameOrId, partition, batch)) {
        append = appends.refuse(index, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
      } else {
        const admitted = checkNow(checkPool, context.caller, partition, batch, finished)
        if (admitted instanceof Check) return admitted
        const checked = replicas.checks?.begin(appends, partition, batch, admitted, context.caller)
        if (checked !== undefined) append = this.#appendIfAllowed(nameOrId, checked)
        else if (defers) append = this.#defer(nameOrId, partition, batch, admitted)
        else append = appends.append(partition, batch, admitted)
      }
    }
    if (!(append instanceof PartitionAppend)) return append
    if (append.errorCode !== ErrorCode.NONE && hasBatches && records !== null) {
      replicas.retryOrder.rejected(nameOrId, partition, append, records, refusal !== ErrorCode.NONE)
    }
    return append
  }

  #defer(
    topic: string,
    partition: Partition,
    batch: Buffer,
    checked: Admission | undefined,
  ): PartitionAppend {
    const append = this.appends.defer(partition.index)
    this.#deferred.push({ append, topic, partition, batch, checked })
    return append
  }

  /** Runs the topic's `ProducerChecks`, then appends. Returns `checked` if it has to wait. */
  #appendIfAllowed(topic: string, checked: CheckedBatch): PartitionAppend | CheckedBatch {
    const { replicas } = this.context.broker
    const { partition } = checked
    const refusal = replicas.checks?.refusalOf(checked)
    if (refusal !== undefined) return this.appends.refuseWith(partition, refusal)
    if (checked.isWaiting) return checked
    if (this.isAtOnce || mustDefer(partition, checked.batch)) {
      checked.keep()
      return this.#defer(topic, partition, checked.batch, checked.admitted)
    }
    // An earlier batch may have been rejected while this one has waited.
    return replicas.retryOrder.overtakes(topic, partition, checked.batch)
      ? this.appends.refuse(partition.index, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
      : this.appends.append(partition, checked.batch, checked.admitted)
  }

  /** Converts messages of old producers to a batch, and appends it. */
  #appendMessages(
    topic: string,
    partition: Partition,
    messages: Buffer,
  ): PartitionAppend | CheckedBatch {
    const { broker, caller } = this.context
    const { appends } = this
    const batch = batchOfMessages(messages, {
      maxBatchBytes: partition.config['max.message.bytes'],
      limits: partition.log.appends.currentRules().limits,
      gzipLevel: partition.config['compression.gzip.level'],
    })
    if ('errorCode' in batch) return appends.refuse(partition.index, batch.errorCode, batch.message)
    broker.replicas.conversions.produced += recordCountOf(batch, 0)
    const checked = broker.replicas.checks?.begin(appends, partition, batch, undefined, caller)
    return checked ? this.#appendIfAllowed(topic, checked) : appends.append(partition, batch)
  }

  /**
   * Called after the last batch. Resolves when all are stored or refused; undefined if they are.
   * The first batch of a transaction in a partition waits here for the coordinator. It holds up the
   * later batches of its producer in that partition, on any connection, and no others.
   */
  whenSettled(): Promise<void> | undefined {
    const { context, request, appends, isAtOnce } = this
    const settled = appends.whenSettled()
    if (this.#deferred.length > 0) {
      const { apiVersion, broker } = context
      const joining = apiVersion >= FIRST_ADDING_VERSION ? 'add' : 'verify'
      const knowsAbortable = apiVersion >= FIRST_VERSION_WITH_ABORTABLE
      appendDeferred(
        broker,
        appends,
        this.#deferred,
        request.transactionalId,
        joining,
        knowsAbortable,
        isAtOnce,
      )
    }
    return settled
  }
}

function isValidAcks(acks: number): boolean {
  return acks === ACKS_ALL || acks === ACKS_LEADER || acks === ACKS_NONE
}

/** Checks what only the version of the request forbids. All other checks belong to the log. */
function isUnsupported(apiVersion: number, batch: Buffer): boolean {
  return apiVersion < 7 && batch.length >= HEADER_BYTES && codecOf(batch, 0) === ZSTD
}
