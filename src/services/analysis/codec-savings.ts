import type { ReceivedRecord } from '../../client/received-records.ts'
import type { TimeBudget } from '../../env/time-budget.ts'
import { codecOf, HEADER_BYTES, recordCountOf } from '../../records/batch.ts'
import { buildBatch } from '../../records/build.ts'
import { type Codec, DEFAULT_DECOMPRESSION_LIMITS } from '../../records/codecs/codec.ts'
import { codecById } from '../../records/codecs/codecs.ts'
import { gzip } from '../../records/codecs/gzip.ts'
import { lz4 } from '../../records/codecs/lz4.ts'
import { snappy } from '../../records/codecs/snappy.ts'
import { zstd } from '../../records/codecs/zstd.ts'
import { decompressWithin } from '../../records/decompress.ts'
import { type CompressionData, shareOf } from './report.ts'
import { bytesOf, type SampledBatch } from './stratum-reader.ts'

/** The size that a batch is assumed to have if its producer fills it. */
const FULL_BYTES = 128 * 1024
/**
 * Each codec with Kafka's default level, and how much it compresses at once, which is at least its
 * window. The rest of a larger batch is assumed to compress as well as its start.
 */
const CODECS: readonly (readonly [Codec, level: number, pieceBytes: number])[] = [
  [zstd, 3, 2 * 1024 * 1024],
  [gzip, -1, FULL_BYTES],
  [lz4, 9, FULL_BYTES],
  [snappy, 0, FULL_BYTES],
]
/** The first batches of each stratum are compressed, until one of these limits is reached. */
const MAX_BATCHES = 32
const MAX_BYTES = 256 * 1024

/** The stored bytes of some records, and what each codec would make of them. */
class Trial {
  #stored = 0
  readonly #packed = CODECS.map(() => 0)

  /**
   * Compresses one batch, which stands for `weight` batches. `kept` is the codec that it already
   * has.
   */
  async add(plain: Buffer, stored: number, weight: number, budget: TimeBudget, kept?: Codec) {
    this.#stored += weight * stored
    for (const [index, [codec, level, pieceBytes]] of CODECS.entries()) {
      const piece = plain.subarray(0, pieceBytes)
      const packed =
        codec === kept
          ? stored
          : HEADER_BYTES + (codec.compress(piece, level).length * plain.length) / piece.length
      this.#packed[index] = (this.#packed[index] ?? 0) + weight * packed
      if (budget.isOver(true)) await budget.pause()
    }
  }

  savingOf(index: number): number {
    return shareOf(this.#stored - (this.#packed[index] ?? 0), this.#stored)
  }
}

/** Compresses batches as they are stored, and the same records in full batches. */
export class CodecSavings {
  readonly #budget: TimeBudget
  readonly #same = new Trial()
  readonly #full = new Trial()
  readonly #inUse = new Map<string, number>()
  #records = 0
  #batches = 0
  /** How much of the current stratum, a slice of the topic that is sampled, was compressed. */
  #tried = { batches: 0, bytes: 0 }
  /** The records of the next full batch. At most one is built for each stratum. */
  #filling = { records: [] as ReceivedRecord[], bytes: 0, stored: 0 }
  #hasFilled = false

  constructor(budget: TimeBudget) {
    this.#budget = budget
  }

  async add({ batch, records }: SampledBatch): Promise<void> {
    const count = Math.max(recordCountOf(batch, 0), records.length)
    const codec = codecById(codecOf(batch, 0))
    const name = codec?.name ?? 'none'
    this.#inUse.set(name, (this.#inUse.get(name) ?? 0) + records.length)
    this.#records += records.length
    this.#batches += records.length / count
    if (this.#tried.batches < MAX_BATCHES && this.#tried.bytes < MAX_BYTES) {
      const packed = batch.subarray(HEADER_BYTES)
      const plain = codec
        ? decompressWithin(DEFAULT_DECOMPRESSION_LIMITS, packed, codec.id)
        : packed
      this.#tried.batches++
      this.#tried.bytes += plain.length
      await this.#same.add(plain, batch.length, records.length / count, this.#budget, codec)
    }
    for (const record of records) {
      if (this.#hasFilled) break
      // Start a new batch when the partition changes, as a producer would.
      if (this.#filling.records[0]?.partition !== record.partition) await this.#packFilled()
      this.#filling.records.push(record)
      this.#filling.bytes += bytesOf(record)
      this.#filling.stored += batch.length / count
      this.#hasFilled = this.#filling.bytes >= FULL_BYTES
    }
  }

  async endStratum(): Promise<void> {
    if (this.#hasFilled) await this.#packFilled()
    this.#hasFilled = false
    this.#tried = { batches: 0, bytes: 0 }
  }

  async result(): Promise<CompressionData | null> {
    if (this.#records === 0) return null
    await this.#packFilled()
    const shares = [...this.#inUse].map(([name, count]) => [name, shareOf(count, this.#records)])
    return {
      inUse: Object.fromEntries(shares),
      recordsPerBatch: Math.round((10 * this.#records) / this.#batches) / 10,
      savings: CODECS.map(([{ name }], index) => ({
        codec: name,
        sameBatches: this.#same.savingOf(index),
        fullBatches: this.#full.savingOf(index),
      })),
    }
  }

  async #packFilled(): Promise<void> {
    const { records, stored } = this.#filling
    if (records.length === 0) return
    this.#filling = { records: [], bytes: 0, stored: 0 }
    const plain = buildBatch({ records, timestampMs: 0 }).subarray(HEADER_BYTES)
    await this.#full.add(plain, stored, 1, this.#budget)
  }
}
