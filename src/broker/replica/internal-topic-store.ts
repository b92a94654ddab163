import { ErrorCode, KafkaError } from '#protocol'
import type { Clock } from '../../env/env.ts'
import type { TimeBudget } from '../../env/time-budget.ts'
import {
  baseOffsetOf,
  baseTimestampOf,
  isControl,
  isLogAppendTime,
  isTransactional,
  maxTimestampOf,
  producerEpochOf,
  producerIdOf,
  sizeOf,
} from '../../records/batch.ts'
import { buildBatch } from '../../records/build.ts'
import { CodecError, DEFAULT_DECOMPRESSION_LIMITS } from '../../records/codecs/codec.ts'
import { recordsOf } from '../../records/decompress.ts'
import type { RecordCursor } from '../../records/record-cursor.ts'
import { readMarker } from '../../records/transaction-marker.ts'
import type {
  MarkerToAppend,
  PartitionStore,
  StoredRecord,
  TransactionalProducer,
  TransactionMarker,
  VisitRecord,
} from '../coordinator/partition-store.ts'
import { LoadQueue } from './load-queue.ts'
import type { Partition } from './partition.ts'
import { awaitAppend } from './produce/pending-appends.ts'

/** The part of `ReplicaManager` that a coordinator's log needs. */
export interface OpenPartitions {
  find(topic: string, byId: boolean, index: number): Partition | undefined
  absence(topic: string, byId: boolean, index: number): ErrorCode
  whenOpen(topic: string, index: number): Promise<Partition>
}

type VisitMarker = (marker: TransactionMarker) => void

const READ_BYTES = 256 * 1024

/** Stores the records of one internal topic in the partitions that this broker leads. */
export class InternalTopicStore implements PartitionStore {
  readonly #topic: string
  readonly #partitions: OpenPartitions
  readonly #clock: Clock
  readonly #loads: LoadQueue

  constructor(topic: string, partitions: OpenPartitions, clock: Clock) {
    this.#topic = topic
    this.#partitions = partitions
    this.#clock = clock
    this.#loads = new LoadQueue(clock)
  }

  leads(index: number, leaderEpoch: number): boolean {
    const partition = this.#partitions.find(this.#topic, false, index)
    return partition !== undefined && partition.refusal(leaderEpoch) === ErrorCode.NONE
  }

  hasEnoughReplicas(index: number): boolean {
    return this.#find(index).hasEnoughInSync
  }

  async append(
    index: number,
    leaderEpoch: number,
    records: readonly StoredRecord[],
  ): Promise<void> {
    return this.#append(index, leaderEpoch, buildBatch({ records, timestampMs: this.#clock.now() }))
  }

  appendTransactional(
    index: number,
    leaderEpoch: number,
    { producerId, producerEpoch }: TransactionalProducer,
    records: readonly StoredRecord[],
  ): Promise<void> {
    const timestampMs = this.#clock.now()
    const batch = buildBatch({
      records,
      timestampMs,
      transactional: true,
      producerId,
      producerEpoch,
    })
    return this.#append(index, leaderEpoch, batch)
  }

  appendMarker(index: number, leaderEpoch: number, marker: MarkerToAppend): Promise<void> {
    return awaitAppend((pending) =>
      this.#find(index).appendMarker(marker, this.#clock.now(), leaderEpoch, pending),
    )
  }

  #append(index: number, leaderEpoch: number, batch: Buffer): Promise<void> {
    return awaitAppend((pending) => this.#find(index).appendInternal(batch, leaderEpoch, pending))
  }

  #find(index: number): Partition {
    const partition = this.#partitions.find(this.#topic, false, index)
    if (partition !== undefined) return partition
    throw new KafkaError(this.#partitions.absence(this.#topic, false, index))
  }

  async load(
    index: number,
    leaderEpoch: number,
    visit: VisitRecord,
    visitMarker: VisitMarker = () => undefined,
  ): Promise<void> {
    const partition = await this.#partitions.whenOpen(this.#topic, index)
    const reader = new SlicedReader(this.#loads.budget, visit, visitMarker)
    const { compaction } = partition.log
    compaction.runningLoads++
    try {
      await this.#replay(partition, leaderEpoch, reader)
    } finally {
      compaction.runningLoads--
    }
  }

  async #replay(partition: Partition, leaderEpoch: number, reader: SlicedReader): Promise<void> {
    const { log } = partition
    // Records from the previous leader may not be written yet, and only written records can be
    // read.
    await log.flush()
    let offset = log.logStartOffset
    for (;;) {
      requireEpoch(partition, leaderEpoch)
      // The coordinator must not answer with records that another leader could still truncate.
      if (offset >= log.logEndOffset) return partition.whenCommitted(log.logEndOffset)
      const { writtenOffset } = log
      const slice = await log.read(offset, READ_BYTES, log.logEndOffset, true)
      if (slice.sizeBytes === 0 && offset >= writtenOffset) {
        throw new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, `nothing to read at offset ${offset}`)
      }
      await this.#loads.run(log.sizeBytes, async () => {
        for (const chunk of slice.chunks) await reader.read(chunk, offset)
      })
      // An imported log may end with offsets that compaction has left without a batch.
      offset = slice.sizeBytes === 0 ? writtenOffset : slice.nextOffset
    }
  }
}

/** Passes on records batch by batch, and yields in between. */
class SlicedReader {
  readonly #slice: TimeBudget
  readonly #visit: VisitRecord
  readonly #visitMarker: VisitMarker

  constructor(slice: TimeBudget, visit: VisitRecord, visitMarker: VisitMarker) {
    this.#slice = slice
    this.#visit = visit
    this.#visitMarker = visitMarker
  }

  /** Passes on the records from `fromOffset` on. `chunk` must contain whole batches. */
  async read(chunk: Buffer, fromOffset: number): Promise<void> {
    for (let at = 0; at < chunk.length; at += sizeOf(chunk, at)) {
      if (isControl(chunk, at)) this.#readMarker(chunk, at)
      else this.#readBatch(chunk, at, fromOffset)
      if (this.#slice.isOver(true)) await this.#slice.pause()
    }
  }

  #readMarker(chunk: Buffer, at: number): void {
    const marker = readMarker(chunk, at)
    if (marker === undefined) return
    const producerId = producerIdOf(chunk, at)
    this.#visitMarker({ producerId, producerEpoch: producerEpochOf(chunk, at), ...marker })
  }

  #readBatch(chunk: Buffer, at: number, fromOffset: number): void {
    const baseOffset = baseOffsetOf(chunk, at)
    const appendTimeMs = isLogAppendTime(chunk, at) ? maxTimestampOf(chunk, at) : undefined
    const baseTimestampMs = baseTimestampOf(chunk, at)
    const producer = isTransactional(chunk, at)
      ? { producerId: producerIdOf(chunk, at), producerEpoch: producerEpochOf(chunk, at) }
      : undefined
    const cursor = openRecords(chunk, at)
    while (cursor.next()) {
      if (baseOffset + cursor.offsetDelta < fromOffset) continue
      const key = cursor.key()
      if (key === null) throw corrupt(`a record without a key in the batch at ${baseOffset}`)
      const record = { key, value: cursor.value() }
      this.#visit(record, appendTimeMs ?? baseTimestampMs + cursor.timestampDelta, producer)
    }
    if (cursor.defect !== undefined) {
      throw corrupt(`${cursor.defect} in the batch at ${baseOffset}`)
    }
  }
}

function openRecords(chunk: Buffer, at: number): RecordCursor {
  try {
    return recordsOf(chunk, at, DEFAULT_DECOMPRESSION_LIMITS)
  } catch (error) {
    if (error instanceof CodecError) throw corrupt(error.message)
    throw error
  }
}

function corrupt(detail: string): KafkaError {
  return new KafkaError(ErrorCode.CORRUPT_MESSAGE, detail)
}

function requireEpoch(partition: Partition, leaderEpoch: number): void {
  partition.requireLeader()
  if (partition.leaderEpoch !== leaderEpoch) {
    throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }
}
