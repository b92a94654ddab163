import { ErrorCode } from '#protocol'
import { describeProducers } from '../../client/active-producers.ts'
import { errorOfLeader } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { connectToLeader, Leaders } from '../../client/leaders.ts'
import { namedRecords } from '../../client/refused-records.ts'
import type { Clock } from '../../env/env.ts'
import { HEADER_BYTES } from '../../records/batch.ts'
import { buildBatch, recordBytes } from '../../records/build.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../records/codecs/codec.ts'
import { codecByName } from '../../records/codecs/codecs.ts'
import { recompress } from '../../records/decompress.ts'
import { partitionOfKey } from '../../records/key-partition.ts'
import type { InputRecord } from '../../services/input/input-records.ts'
import { partitionOf } from '../../services/input/record-options.ts'
import type { Marker } from './markers.ts'
import type { RecordSource } from './record-source.ts'

/** Records are sent when this many bytes wait. Another value would cut other batches. */
const ROUND_BYTES = 1024 * 1024
const DEFAULT_LEVEL = -1
/** A batch with one of these answers is stored. Out of order, it lies far behind the last one. */
const STORED: ReadonlySet<number> = new Set([
  ErrorCode.NONE,
  ErrorCode.DUPLICATE_SEQUENCE_NUMBER,
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
])

/**
 * Writes a topic's records so that any number of attempts, also at the same time, store each once.
 * All attempts have the marker's producer id and cut the same batches, which the broker takes for
 * retries (KIP-98). `Producer` cannot do this, since its batches depend on timing.
 */
export class RepeatableWriter {
  readonly #client: KafkaClient
  readonly #topic: string
  readonly #marker: Marker
  readonly #clock: Pick<Clock, 'now'>
  readonly #waiting = new Map<number, InputRecord[]>()
  /** The number of stored records, which is the next sequence number, by partition. */
  readonly #counts = new Map<number, number>()
  #waitingBytes = 0
  /** Counts the records without a key, which go to the partitions in turn. */
  #turn = 0
  #leaders: Promise<Leaders> | undefined

  constructor(client: KafkaClient, topic: string, marker: Marker, clock: Pick<Clock, 'now'>) {
    this.#client = client
    this.#topic = topic
    this.#marker = marker
    this.#clock = clock
  }

  /** Queues a record. If it returns a promise, the next call must wait for that. */
  add(record: InputRecord, source: RecordSource): Promise<void> | undefined {
    const { key } = record
    const count = this.#marker.partitions
    const partition =
      partitionOf(record, source.placement, count) ??
      (key === null ? this.#turn++ % count : partitionOfKey(key, 0, key.length, count))
    this.#waiting.getOrInsertComputed(partition, () => []).push(record)
    this.#waitingBytes += mostBytes(record)
    return this.#waitingBytes < ROUND_BYTES ? undefined : this.flush(source)
  }

  /** Resolves when the queued records, all of this source, are committed. */
  async flush({ codec }: RecordSource): Promise<void> {
    const writes = [...this.#waiting].map(async ([partition, records]) => {
      for (const batch of batchesOf(records, this.#marker.batchBytes)) {
        await this.#store(partition, batch, codec)
      }
    })
    this.#waiting.clear()
    this.#waitingBytes = 0
    await Promise.all(writes)
  }

  /** Resolves to the number of records, if the partitions confirm that they have them all. */
  async confirm(): Promise<number> {
    const topic = this.#topic
    const partitions = [...this.#counts.keys()].map((partition) => ({ topic, partition }))
    const own = (await describeProducers(this.#client, partitions)).filter(
      ({ producerId, partition, lastSequence }) =>
        producerId === this.#marker.producerId && lastSequence + 1 === this.#counts.get(partition),
    )
    if (own.length < partitions.length) throw new Error(`${topic} has not stored all its records`)
    return own.reduce((sum, { lastSequence }) => sum + lastSequence + 1, 0)
  }

  async #store(partition: number, records: InputRecord[], codec: RecordSource['codec']) {
    const [client, topic] = [this.#client, this.#topic]
    const baseSequence = this.#counts.get(partition) ?? 0
    const { producerId, topicId } = this.#marker
    const timestampMs = this.#clock.now()
    const plain = buildBatch({ records, timestampMs, producerId, producerEpoch: 0, baseSequence })
    const codecId = codecByName(codec)?.id
    const bytes =
      codecId === undefined
        ? plain
        : recompress(plain, codecId, DEFAULT_LEVEL, DEFAULT_DECOMPRESSION_LIMITS)
    const attempt = async () => {
      this.#leaders ??= Leaders.of(client, [topic])
      const leaders = await this.#leaders
      if (leaders.topicIds.get(topic) !== topicId) throw new Error(`${topic} was deleted`)
      const leader = await connectToLeader(client, leaders.of({ topic, partition }))
      const { responses } = await leader.request('Produce', {
        transactionalId: null,
        acks: -1,
        timeoutMs: client.settings.requestTimeoutMs,
        topicData: [{ name: topic, partitionData: [{ index: partition, records: bytes }] }],
      })
      for (const response of responses.flatMap((each) => each.partitionResponses)) {
        if (STORED.has(response.errorCode)) continue
        const [[at, error] = []] = namedRecords(response, records.length)
        if (error === undefined) throw errorOfLeader(response.errorCode, response.errorMessage)
        throw new Error(`${topic} refuses line ${records[at ?? 0]?.line}: ${error.message}`)
      }
    }
    await client.withRetries(() =>
      attempt().catch((error: unknown) => {
        // The leader may have moved.
        this.#leaders = undefined
        throw error
      }),
    )
    this.#counts.set(partition, baseSequence + records.length)
  }
}

/** Returns the size of a record at worst, so that no batch depends on the time of its attempt. */
function mostBytes(record: InputRecord): number {
  return recordBytes(record, 2 ** 52, ROUND_BYTES)
}

function* batchesOf(records: readonly InputRecord[], maxBytes: number): Generator<InputRecord[]> {
  let batch: InputRecord[] = []
  let sizeBytes = HEADER_BYTES
  for (const record of records) {
    const ownBytes = mostBytes(record)
    if (batch.length > 0 && sizeBytes + ownBytes > maxBytes) {
      yield batch
      batch = []
      sizeBytes = HEADER_BYTES
    }
    batch.push(record)
    sizeBytes += ownBytes
  }
  yield batch
}
