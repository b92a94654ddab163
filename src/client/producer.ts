import { ErrorCode, type ProduceResponse } from '#protocol'
import { getOrMake } from '../base/get-or-make.ts'
import { endOfTurn, pause } from '../env/pause.ts'
import { buildBatch, type RecordToBuild, recordBytes } from '../records/build.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../records/codecs/codec.ts'
import { codecByName } from '../records/codecs/codecs.ts'
import { recompressed } from '../records/decompress.ts'
import { accepted, BrokerError, errorOfLeader } from './broker-error.ts'
import { isRetriable, type KafkaClient } from './kafka-client.ts'
import { Leaders } from './leaders.ts'
import { Partitioner } from './partitioner.ts'
import { byTopic, type Position, partitionKey, type TopicPartition } from './topic-partition.ts'

export interface ProducerOptions {
  /** -1 waits for all in-sync replicas. */
  readonly acks: -1 | 0 | 1
  readonly codec: 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd'
  readonly batchBytes: number
  /** Limit for all unacknowledged records, sent or not. When it is exceeded, `send` waits. */
  readonly bufferBytes: number
}

const DEFAULT_PRODUCER_OPTIONS: ProducerOptions = {
  acks: -1,
  codec: 'none',
  batchBytes: 512 * 1024,
  bufferBytes: 32 * 1024 * 1024,
}

export interface RecordToSend extends RecordToBuild {
  readonly topic: string
  /** Undefined to choose it by the key. */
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
}

interface Queue extends TopicPartition {
  readonly records: Queued[]
  batch: Batch | undefined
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
 * Sends records in batches, each exactly once and in order. There is one request in flight per
 * broker, and a batch whose response was lost is sent again with the same sequence number (KIP-98).
 */
export class Producer {
  readonly #client: KafkaClient
  readonly #options: ProducerOptions
  readonly #partitioner: Partitioner
  readonly #queues = new Map<string, Queue>()
  readonly #busy = new Set<number>()
  #leaders = new Map<string, Leaders>()
  #producer: { readonly producerId: number; readonly producerEpoch: number } | undefined
  #ready: Promise<void> | undefined
  #queuedBytes = 0
  #isScheduled = false
  /** Bytes queued since the last turn of the event loop. */
  #turnBytes = 0
  /** Called when records have been acknowledged. */
  #waiting: (() => void)[] = []

  constructor(client: KafkaClient, options: Partial<ProducerOptions> = {}) {
    this.#client = client
    this.#options = { ...DEFAULT_PRODUCER_OPTIONS, ...options }
    this.#partitioner = new Partitioner(client.world.random)
  }

  /**
   * Resolves when there is room for the record. `delivery` settles when the broker has responded.
   * With acks=0, its offset is -1.
   */
  async send(record: RecordToSend): Promise<{ readonly delivery: Promise<Position> }> {
    const leaders = this.#leaders.get(record.topic) ?? (await this.#leadersOf(record.topic))
    this.#ready ??= this.#prepare()
    await this.#ready
    while (this.#queuedBytes > this.#options.bufferBytes) await this.#progress()
    const sizeBytes = recordBytes(record, 0, 0)
    const partitionCount = leaders.partitionsOf.get(record.topic)?.length ?? 0
    const { topic, partition = this.#partitionOf(record, sizeBytes, partitionCount) } = record
    if (partition < 0 || partition >= partitionCount) {
      const reason = `${topic} has no partition ${partition}, only ${partitionCount}`
      throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, reason)
    }
    const queue = this.#queueOf({ topic, partition })
    if (queue.broken !== undefined) throw queue.broken
    this.#queuedBytes += sizeBytes
    const delivery = new Promise<Position>((delivered, failed) => {
      queue.records.push({ record, sizeBytes, delivered, failed })
    })
    this.#schedule()
    this.#turnBytes += sizeBytes
    // Yields to the event loop, which could not send anything otherwise.
    if (this.#turnBytes > this.#options.batchBytes) await endOfTurn(this.#client.world.clock)
    return { delivery }
  }

  /** Resolves when all records are acknowledged or have failed. */
  async flush(): Promise<void> {
    while (this.#queuedBytes > 0) await this.#progress()
  }

  #partitionOf({ key }: RecordToBuild, sizeBytes: number, partitionCount: number): number {
    return this.#partitioner.partitionFor(key, sizeBytes, partitionCount)
  }

  #queueOf(partition: TopicPartition): Queue {
    return getOrMake(this.#queues, partitionKey(partition), () => ({
      ...partition,
      records: [],
      batch: undefined,
      sequence: 0,
      maxRecords: Infinity,
      broken: undefined,
    }))
  }

  async #leadersOf(topic: string): Promise<Leaders> {
    const leaders = await this.#client.withRetries(async () => {
      const found = await Leaders.of(this.#client, [topic], { creating: true })
      // A new topic has no leaders for a moment.
      for (const partition of found.partitions) found.of(partition)
      return found
    })
    this.#leaders.set(topic, leaders)
    return leaders
  }

  async #prepare(): Promise<void> {
    // Idempotence requires acks=all.
    if (this.#options.acks !== -1) return
    const request = { transactionalId: null, transactionTimeoutMs: 60_000 }
    this.#producer = await this.#client.withRetries(async () => {
      const response = await this.#client.send('InitProducerId', request)
      accepted(response)
      return { producerId: response.producerId, producerEpoch: response.producerEpoch }
    })
  }

  #progress(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  /** Batches all records of one turn of the event loop. */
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
      if (queue.batch === undefined && queue.records.length === 0) continue
      const leader = this.#leaders.get(queue.topic)?.of(queue)
      if (leader === undefined || this.#busy.has(leader)) continue
      getOrMake(byLeader, leader, () => []).push(queue)
    }
    for (const [leader, queues] of byLeader) {
      this.#busy.add(leader)
      void this.#exchange(leader, queues).then(() => {
        this.#busy.delete(leader)
        this.#schedule()
        const waiting = this.#waiting
        this.#waiting = []
        for (const wake of waiting) wake()
      })
    }
  }

  async #exchange(leader: number, queues: readonly Queue[]): Promise<void> {
    const batches = queues.map((queue) => {
      queue.batch ??= this.#nextBatch(queue)
      return { topic: queue.topic, partition: queue.partition, records: queue.batch.bytes }
    })
    const { acks } = this.#options
    const request = {
      acks,
      timeoutMs: this.#client.settings.requestTimeoutMs,
      topicData: byTopic(batches).map(([name, own]) => ({
        name,
        partitionData: own.map(({ partition, records }) => ({ index: partition, records })),
      })),
    }
    try {
      const connection = await this.#client.broker(leader)
      if (acks === 0) {
        connection.tell('Produce', request)
        for (const queue of queues) this.#delivered(queue, -1)
        return
      }
      await this.#received(queues, await connection.request('Produce', request))
    } catch (error) {
      if (!(error instanceof Error)) throw error
      await this.#refused(queues, error)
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
      ...(this.#producer === undefined ? {} : { ...this.#producer, baseSequence: queue.sequence }),
    })
    const codecId = codecByName(codec)?.id
    const bytes =
      codecId === undefined
        ? plain
        : recompressed(plain, codecId, DEFAULT_LEVEL, DEFAULT_DECOMPRESSION_LIMITS)
    return { records, bytes, sinceMs: this.#client.world.clock.monotonicMs() }
  }

  async #received(queues: readonly Queue[], { responses }: ProduceResponse): Promise<void> {
    const troubled = new Map<Queue, BrokerError>()
    for (const { name, partitionResponses } of responses) {
      for (const { index, errorCode, errorMessage, baseOffset } of partitionResponses) {
        const queue = queues.find(({ topic, partition }) => topic === name && partition === index)
        if (queue === undefined) continue
        const isThere = errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER
        if (errorCode === ErrorCode.NONE || isThere) this.#delivered(queue, baseOffset)
        else troubled.set(queue, errorOfLeader(errorCode, errorMessage))
      }
    }
    for (const [queue, brokerError] of troubled) await this.#refused([queue], brokerError)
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

  /** Retries after temporary errors, splits batches that are too large, and fails all others. */
  async #refused(queues: readonly Queue[], error: Error): Promise<void> {
    const { clock } = this.#client.world
    const isTooLarge = error instanceof BrokerError && error.code === ErrorCode.MESSAGE_TOO_LARGE
    let isWaiting = false
    for (const queue of queues) {
      const { batch } = queue
      if (batch === undefined) continue
      const ageMs = clock.monotonicMs() - batch.sinceMs
      if (isTooLarge && batch.records.length > 1) {
        queue.maxRecords = Math.ceil(batch.records.length / 2)
        queue.records.unshift(...batch.records)
        queue.batch = undefined
      } else if (isRetriable(error) && ageMs < this.#client.settings.timeoutMs) {
        isWaiting = true
      } else {
        this.#giveUp(queue, batch, error)
      }
    }
    if (!isWaiting) return
    await pause(clock, PAUSE_MS)
    for (const topic of new Set(queues.map((queue) => queue.topic))) {
      await this.#leadersOf(topic).catch((reason: unknown) => {
        // Keeps the old leaders. The records fail when their timeout has passed.
        if (!(reason instanceof Error)) throw reason
      })
    }
  }

  #giveUp(queue: Queue, { records }: Batch, error: Error): void {
    /** True if the batch was certainly not stored. */
    const isKnown = error instanceof BrokerError && !error.isRetriable
    const lost = isKnown ? records : [...records, ...queue.records.splice(0)]
    if (!isKnown) queue.broken = error
    queue.batch = undefined
    for (const { sizeBytes, failed } of lost) {
      this.#queuedBytes -= sizeBytes
      failed(error)
    }
  }
}
