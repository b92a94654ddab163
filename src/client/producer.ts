import { ErrorCode, type ProduceResponse } from '#protocol'
import { pushAll } from '../base/push-all.ts'
import { NetworkError } from '../env/env.ts'
import { endOfTurn, pause } from '../env/pause.ts'
import { buildBatch, type RecordToBuild, recordBytes } from '../records/build.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../records/codecs/codec.ts'
import { codecByName } from '../records/codecs/codecs.ts'
import { recompress } from '../records/decompress.ts'
import { BrokerError, errorOfLeader, hasCode, throwIfError } from './broker-error.ts'
import { isRetriable, type KafkaClient } from './kafka-client.ts'
import { connectToLeader, Leaders } from './leaders.ts'
import { Partitioner } from './partitioner.ts'
import {
  conditionalKeys,
  errorOfCompanion,
  isBacklogFull,
  keyOf,
  namedRecords,
} from './refused-records.ts'
import { byTopic, type Position, partitionKey, type TopicPartition } from './topic-partition.ts'

export interface ProducerOptions {
  /** -1 waits for all in-sync replicas. */
  readonly acks: -1 | 0 | 1
  readonly codec: 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd'
  readonly batchBytes: number
  /** Limit for all unacknowledged records, sent or not. When it is exceeded, `send` waits. */
  readonly bufferBytes: number
  /** Whether a missing topic is created, if the cluster allows it. */
  readonly createsTopics: boolean
  /** Whether a batch that is too large or has an invalid record is sent again in parts. */
  readonly splitsBatches: boolean
  /** Called whenever a batch has to wait for a group whose backlog is full. */
  readonly onHeld?: ((reason: Error) => void) | undefined
}

export interface ProducerIdentity {
  readonly producerId: number
  readonly producerEpoch: number
}

/** The transaction of one producer epoch, which a `TransactionalProducer` gives its `Producer`. */
export interface TransactionContext {
  readonly transactionalId: string
  readonly identity: ProducerIdentity
  /** Called before each request. A rejection is handled like an error of the request. */
  addPartitions(partitions: readonly TopicPartition[]): Promise<void>
}

const DEFAULT_PRODUCER_OPTIONS: ProducerOptions = {
  acks: -1,
  codec: 'none',
  batchBytes: 512 * 1024,
  bufferBytes: 32 * 1024 * 1024,
  createsTopics: true,
  splitsBatches: true,
}

export interface RecordToSend extends RecordToBuild {
  readonly topic: string
  /** If the partition is undefined, the producer chooses it by the key. */
  readonly partition?: number | undefined
}

interface Queued {
  readonly record: RecordToBuild
  readonly sizeBytes: number
  readonly delivered: (position: Position) => void
  readonly failed: (error: Error) => void
}

/** A batch in flight to one partition. Retries send the same bytes. */
interface Batch {
  readonly records: readonly Queued[]
  readonly bytes: Buffer
  readonly sinceMs: number
  /** When a full backlog last refused the batch. The timeout for other errors runs from then. */
  heldAtMs?: number
  /** True after an attempt whose outcome is unknown. */
  mayBeStored: boolean
}

interface Queue extends TopicPartition {
  readonly records: Queued[]
  batch: Batch | undefined
  /**
   * True until the response to the queue's batch is handled. A new leader must not get the batch
   * meanwhile, or the old leader's response would be taken for the response to the next batch.
   */
  isSending: boolean
  sequence: number
  /** Limit for the next batch, reduced after the broker found one too large. */
  maxRecords: number
  /**
   * Set if it is unknown whether the last batch was stored. A new batch with the same sequence
   * could be mistaken for it.
   */
  broken: Error | undefined
}

/** Sequence numbers are int32 and wrap to 0. */
const SEQUENCES = 2 ** 31
const DEFAULT_LEVEL = -1
const PAUSE_MS = 100
/**
 * The newest Produce version for transactions. Later versions add partitions to the transaction
 * implicitly, and expect a new epoch for each transaction (KIP-890).
 */
const MAX_TRANSACTIONAL_VERSION = 11
/** A batch with such an error has not been stored by an earlier attempt either. */
export const INVALID_CONTENT: ReadonlySet<number> = new Set([
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
  ErrorCode.INVALID_RECORD,
  ErrorCode.INVALID_TIMESTAMP,
])

/**
 * Sends records in batches, each exactly once and in order. There is one request in flight per
 * broker, and a batch whose response was lost is sent again with the same sequence number (KIP-98).
 */
export class Producer {
  readonly #client: KafkaClient
  readonly #options: ProducerOptions
  readonly #transaction: TransactionContext | undefined
  readonly #partitioner: Partitioner
  readonly #queues = new Map<string, Queue>()
  #lastQueue: Queue | undefined
  readonly #busy = new Set<number>()
  #leaders = new Map<string, Leaders>()
  #producer: ProducerIdentity | undefined
  #cancelled: Error | undefined
  #ready: Promise<void> | undefined
  #isPrepared = false
  #queuedBytes = 0
  #isScheduled = false
  /** Bytes queued since the last turn of the event loop. */
  #turnBytes = 0
  /** Called when records have been acknowledged. */
  readonly #waiting: (() => void)[] = []

  constructor(
    client: KafkaClient,
    options: Partial<ProducerOptions> = {},
    transaction?: TransactionContext,
  ) {
    this.#client = client
    this.#options = { ...DEFAULT_PRODUCER_OPTIONS, ...options }
    this.#transaction = transaction
    this.#producer = transaction?.identity
    this.#partitioner = new Partitioner(client.world.random)
  }

  /**
   * Resolves when there is room for the record. `delivery` settles when the broker has responded.
   * With acks=0, its offset is -1.
   */
  async send(record: RecordToSend): Promise<{ readonly delivery: Promise<Position> }> {
    const leaders = this.#leaders.get(record.topic) ?? (await this.#leadersOf(record.topic))
    await this.#prepared()
    this.#isPrepared = true
    while (this.#isFull) await this.#progress()
    const queue = this.#queueFor(record, leaders)
    const delivery = new Promise<Position>((delivered, failed) => {
      this.#enqueue(queue, record, delivered, failed)
    })
    // Yields to the event loop, which could not send anything otherwise.
    if (this.#turnBytes > this.#options.batchBytes) await endOfTurn(this.#client.world.clock)
    return { delivery }
  }

  /**
   * Like `send`, without its promises. Returns false, and does nothing, if the record has to wait.
   * The callbacks must not throw or use the producer.
   */
  trySend(record: RecordToSend, delivered: Queued['delivered'], failed: Queued['failed']): boolean {
    const leaders = this.#leaders.get(record.topic)
    const hasRoom = !this.#isFull && this.#turnBytes <= this.#options.batchBytes
    if (leaders === undefined || !this.#isPrepared || !hasRoom) return false
    this.#enqueue(this.#queueFor(record, leaders), record, delivered, failed)
    return true
  }

  /** Like `send`, for many records with one `delivery`, which settles after the last record. */
  async sendAll(
    records: readonly RecordToSend[],
    onDelivery?: (position: Position) => void,
  ): Promise<{ readonly delivery: Promise<void> }> {
    for (const { topic } of records) if (!this.#leaders.has(topic)) await this.#leadersOf(topic)
    await this.#prepared()
    while (this.#isFull) await this.#progress()
    const queues = records.map((record) => this.#queueFor(record, this.#leaders.get(record.topic)))
    const delivery = new Promise<void>((resolve, reject) => {
      let left = records.length
      let failure: Error | undefined
      const delivered = (position?: Position) => {
        if (position !== undefined) onDelivery?.(position)
        if (--left > 0) return
        if (failure === undefined) resolve()
        else reject(failure)
      }
      const failed = (error: Error) => {
        failure ??= error
        delivered()
      }
      for (const [index, queue] of queues.entries()) {
        this.#enqueue(queue, records[index]!, delivered, failed)
      }
      if (left === 0) resolve()
    })
    return { delivery }
  }

  /** Resolves when all records are acknowledged or have failed. */
  async flush(): Promise<void> {
    while (this.#queuedBytes > 0) await this.#progress()
  }

  /**
   * Fails all later records with `error`, and all that are waiting or would be retried. Requests in
   * flight take their course, and `flush` waits for them.
   */
  cancel(error: Error): void {
    this.#cancelled ??= error
    for (const queue of this.#queues.values()) {
      this.#fail(queue.records.splice(0), error)
      if (!queue.isSending) this.#giveUp(queue, error)
    }
    this.#wake()
  }

  get #isFull(): boolean {
    return this.#queuedBytes > this.#options.bufferBytes
  }

  #prepared(): Promise<void> {
    this.#ready ??= this.#prepare().catch((error: unknown) => {
      this.#ready = undefined
      throw error
    })
    return this.#ready
  }

  #queueFor(record: RecordToSend, leaders: Leaders | undefined): Queue {
    if (this.#cancelled !== undefined) throw this.#cancelled
    const partitionCount = leaders?.partitionsOf.get(record.topic)?.length ?? 0
    const { topic, partition = this.#partitionOf(record, partitionCount) } = record
    if (partition < 0 || partition >= partitionCount) {
      const reason = `${topic} has no partition ${partition}, only ${partitionCount}`
      throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, reason)
    }
    const last = this.#lastQueue
    const isSame = last?.partition === partition && last.topic === topic
    const queue = isSame ? last : this.#queueOf({ topic, partition })
    this.#lastQueue = queue
    if (queue.broken !== undefined) throw queue.broken
    return queue
  }

  #enqueue(
    queue: Queue,
    record: RecordToBuild,
    delivered: Queued['delivered'],
    failed: Queued['failed'],
  ): void {
    const sizeBytes = recordBytes(record, 0, 0)
    this.#queuedBytes += sizeBytes
    this.#turnBytes += sizeBytes
    queue.records.push({ record, sizeBytes, delivered, failed })
    this.#schedule()
  }

  #partitionOf(record: RecordToBuild, partitionCount: number): number {
    const sizeBytes = record.key === null ? recordBytes(record, 0, 0) : 0
    return this.#partitioner.partitionFor(record.key, sizeBytes, partitionCount)
  }

  #queueOf(partition: TopicPartition): Queue {
    return this.#queues.getOrInsertComputed(partitionKey(partition), () => ({
      ...partition,
      records: [],
      batch: undefined,
      isSending: false,
      sequence: 0,
      maxRecords: Infinity,
      broken: undefined,
    }))
  }

  async #leadersOf(topic: string): Promise<Leaders> {
    const creating = this.#options.createsTopics
    const leaders = await this.#client.withRetries(async () => {
      const found = await Leaders.of(this.#client, [topic], { creating })
      // A new topic has no leaders for a moment.
      for (const partition of found.partitions) found.of(partition)
      return found
    })
    this.#leaders.set(topic, leaders)
    return leaders
  }

  async #prepare(): Promise<void> {
    // Idempotence requires acks=all.
    if (this.#options.acks !== -1 || this.#producer !== undefined) return
    const request = { transactionalId: null, transactionTimeoutMs: 60_000 }
    this.#producer = await this.#client.withRetries(async () => {
      const response = await this.#client.send('InitProducerId', request)
      throwIfError(response)
      return { producerId: response.producerId, producerEpoch: response.producerEpoch }
    })
  }

  #progress(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  #wake(): void {
    for (const wake of this.#waiting.splice(0)) wake()
  }

  /** Sends at the end of this turn of the event loop, so that its records share batches. */
  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#client.world.clock.endOfTick(() => {
      this.#isScheduled = false
      this.#turnBytes = 0
      this.#sendAll()
    })
  }

  #sendAll(): void {
    const byLeader = new Map<number, Queue[]>()
    for (const queue of this.#queues.values()) {
      if (queue.isSending || (queue.batch === undefined && queue.records.length === 0)) continue
      const leader = this.#leaderOf(queue)
      if (leader === undefined || this.#busy.has(leader)) continue
      byLeader.getOrInsertComputed(leader, () => []).push(queue)
    }
    for (const [leader, queues] of byLeader) {
      this.#busy.add(leader)
      for (const queue of queues) queue.isSending = true
      void this.#exchange(leader, queues).then(() => {
        for (const queue of queues) {
          queue.isSending = false
          if (this.#cancelled !== undefined) this.#giveUp(queue, this.#cancelled)
        }
        this.#busy.delete(leader)
        this.#schedule()
        this.#wake()
      })
    }
  }

  /**
   * Returns the queue's leader. Fails the queue's records if the partition is gone, because its
   * topic was created again with fewer partitions.
   */
  #leaderOf(queue: Queue): number | undefined {
    try {
      return this.#leaders.get(queue.topic)?.of(queue)
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      this.#giveUp(queue, error)
      this.#fail(queue.records.splice(0), error)
      this.#wake()
      return undefined
    }
  }

  async #exchange(leader: number, queues: readonly Queue[]): Promise<void> {
    const batches = queues.map((queue) => {
      queue.batch ??= this.#nextBatch(queue)
      return { topic: queue.topic, partition: queue.partition, records: queue.batch.bytes }
    })
    const { acks } = this.#options
    const request = {
      transactionalId: this.#transaction?.transactionalId ?? null,
      acks,
      timeoutMs: this.#client.settings.requestTimeoutMs,
      topicData: byTopic(batches).map(([name, own]) => ({
        name,
        partitionData: own.map(({ partition, records }) => ({ index: partition, records })),
      })),
    }
    try {
      await this.#transaction?.addPartitions(queues)
      const connection = await connectToLeader(this.#client, leader)
      if (acks === 0) {
        await connection.tell('Produce', request)
        for (const queue of queues) this.#delivered(queue, -1)
        return
      }
      const isTooNew =
        this.#transaction !== undefined &&
        (connection.versionOf('Produce') ?? 0) > MAX_TRANSACTIONAL_VERSION
      const response = isTooNew
        ? connection.requestIn(MAX_TRANSACTIONAL_VERSION, 'Produce', request)
        : connection.request('Produce', request)
      await this.#received(queues, await response)
    } catch (error) {
      if (!(error instanceof Error)) throw error
      await this.#refused(new Map(queues.map((queue) => [queue, error])))
    }
  }

  #nextBatch(queue: Queue): Batch {
    const { batchBytes, codec } = this.#options
    let count = 0
    let sizeBytes = 0
    for (const { sizeBytes: next } of queue.records) {
      if (count > 0 && (sizeBytes + next > batchBytes || count >= queue.maxRecords)) break
      sizeBytes += next
      count++
    }
    const records = queue.records.splice(0, count)
    const plain = buildBatch({
      records: records.map(({ record }) => record),
      timestampMs: this.#client.world.clock.now(),
      transactional: this.#transaction !== undefined,
      ...(this.#producer === undefined ? {} : { ...this.#producer, baseSequence: queue.sequence }),
    })
    const codecId = codecByName(codec)?.id
    const bytes =
      codecId === undefined
        ? plain
        : recompress(plain, codecId, DEFAULT_LEVEL, DEFAULT_DECOMPRESSION_LIMITS)
    return { records, bytes, sinceMs: this.#client.world.clock.monotonicMs(), mayBeStored: false }
  }

  async #received(queues: readonly Queue[], { responses }: ProduceResponse): Promise<void> {
    const troubled = new Map<Queue, BrokerError>()
    for (const { name, partitionResponses } of responses) {
      for (const response of partitionResponses) {
        const { index, errorCode, errorMessage, baseOffset } = response
        const queue = queues.find(({ topic, partition }) => topic === name && partition === index)
        if (queue === undefined) continue
        const isThere = errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER
        const named = namedRecords(response, queue.batch?.records.length ?? 0)
        if (errorCode === ErrorCode.NONE || isThere) this.#delivered(queue, baseOffset)
        else if (INVALID_CONTENT.has(errorCode) && named.size > 0) this.#sortOut(queue, named)
        else troubled.set(queue, errorOfLeader(errorCode, errorMessage))
      }
    }
    await this.#refused(troubled)
  }

  #delivered(queue: Queue, baseOffset: number): void {
    const { topic, partition, batch } = queue
    queue.batch = undefined
    if (batch === undefined) return
    queue.sequence = (queue.sequence + batch.records.length) % SEQUENCES
    for (const [index, { sizeBytes, delivered }] of batch.records.entries()) {
      this.#queuedBytes -= sizeBytes
      delivered({ topic, partition, offset: baseOffset < 0 ? -1 : baseOffset + index })
    }
  }

  /**
   * Fails the records that the broker names as invalid, and queues the others again. Records of a
   * key with an expected offset fail together, and so does the batch of a transaction, which is
   * aborted anyway.
   */
  #sortOut(queue: Queue, named: ReadonlyMap<number, Error>): void {
    const batch = queue.batch?.records ?? []
    queue.batch = undefined
    const [first] = named.values()
    const isWhole = this.#transaction !== undefined || !this.#options.splitsBatches
    const ofBatch = this.#cancelled ?? (isWhole ? first : undefined)
    const keys = conditionalKeys(batch.map(({ record }) => record))
    const ofKeys = new Map<string | undefined, Error>()
    for (const [position, error] of named) {
      const key = keyOf(batch[position]?.record ?? { key: null })
      if (key === undefined || !keys.has(key) || ofKeys.has(key)) continue
      ofKeys.set(key, errorOfCompanion(error))
    }
    for (const [position, queued] of [...batch, ...queue.records.splice(0)].entries()) {
      const error =
        named.get(position) ??
        (ofKeys.size > 0 ? ofKeys.get(keyOf(queued.record)) : undefined) ??
        (position < batch.length ? ofBatch : undefined)
      if (error === undefined) queue.records.push(queued)
      else this.#fail([queued], error)
    }
  }

  /** Retries after temporary errors, splits batches that are too large, and fails all others. */
  async #refused(errors: ReadonlyMap<Queue, Error>): Promise<void> {
    const { clock } = this.#client.world
    const retried: Queue[] = []
    for (const [queue, error] of errors) {
      const { batch } = queue
      if (batch === undefined) continue
      batch.mayBeStored ||= !(error instanceof BrokerError) || error.isRetriable
      const isTooLarge = hasCode(error, ErrorCode.MESSAGE_TOO_LARGE)
      const isClosed = error instanceof NetworkError && error.code === 'ECANCELED'
      if (this.#cancelled !== undefined || isClosed) {
        this.#giveUp(queue, error)
      } else if (isTooLarge && batch.records.length > 1 && this.#options.splitsBatches) {
        queue.maxRecords = Math.ceil(batch.records.length / 2)
        const later = queue.records.splice(0)
        pushAll(queue.records, batch.records)
        pushAll(queue.records, later)
        queue.batch = undefined
      } else if (isRetriable(error) && this.#waitsOn(batch, error)) {
        retried.push(queue)
      } else {
        this.#giveUp(queue, error)
      }
    }
    if (retried.length === 0) return
    await pause(clock, PAUSE_MS)
    for (const [topic, queues] of byTopic(retried)) {
      await this.#leadersOf(topic).catch((reason: unknown) => {
        if (!(reason instanceof Error)) throw reason
        // After a temporary error the old leaders stay, and the records fail at their timeout.
        if (!isRetriable(reason)) for (const queue of queues) this.#giveUp(queue, reason)
      })
    }
  }

  /** Returns whether a batch with a temporary error has time left. */
  #waitsOn(batch: Batch, error: Error): boolean {
    const { timeoutMs, backlogTimeoutMs = timeoutMs } = this.#client.settings
    const nowMs = this.#client.world.clock.monotonicMs()
    // A transaction does not wait for a full backlog, since it would time out meanwhile.
    const isHeld =
      error instanceof BrokerError && isBacklogFull(error) && this.#transaction === undefined
    if (!isHeld) return this.#client.retriedMs(batch.heldAtMs ?? batch.sinceMs) < timeoutMs
    batch.heldAtMs = nowMs
    this.#options.onHeld?.(error)
    return nowMs - batch.sinceMs < backlogTimeoutMs
  }

  /** Fails the queue's batch, if any. If the batch may be stored, all later records fail too. */
  #giveUp(queue: Queue, error: Error): void {
    const { batch } = queue
    if (batch === undefined) return
    queue.batch = undefined
    this.#fail(batch.records, error)
    const isInvalid = error instanceof BrokerError && INVALID_CONTENT.has(error.code)
    if (!batch.mayBeStored || isInvalid) return
    queue.broken = error
    this.#fail(queue.records.splice(0), error)
  }

  #fail(records: readonly Queued[], error: Error): void {
    for (const { sizeBytes, failed } of records) {
      this.#queuedBytes -= sizeBytes
      failed(error)
    }
  }
}
