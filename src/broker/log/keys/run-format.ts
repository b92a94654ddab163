/** The files of the index (docs/formats/key-index-format.md). */
import type { DiskFile } from '../../../env/env.ts'
import { crc32c } from '../../../records/crc32c.ts'
import type { BloomFilter } from './bloom-filter.ts'
import { ENTRY_BYTES } from './entries.ts'
import { SECRET_BYTES } from './key-hasher.ts'
import type { KeySample } from './key-sample.ts'

export const PAGE_ENTRIES = 128
export const PAGE_BYTES = PAGE_ENTRIES * ENTRY_BYTES

const MAGIC = 'OKIX'
const VERSION = 2
const TRAILER_BYTES = 16
const NUMBER_COUNT = 12

/** Thrown for a file that cannot be used. The index is then built again from the log. */
export class DamagedRun extends Error {
  override readonly name = 'DamagedRun'
  readonly reason: string

  constructor(path: string, reason: string) {
    super(`${path}: ${reason}`)
    this.reason = reason
  }
}

/** What keeps the index from finding all records, in the whole log up to some offset. */
export interface Flaws {
  /** The topic's number of partitions when the keys were checked against the partitioner. */
  readonly partitionCount: number
  /** The last offset of the last batch with a key of another partition, or -1. */
  readonly misplacedOffset: number
  /** The last offset of the last batch that cannot be read, or -1. */
  readonly unreadableOffset: number
}

/** What is needed to go on after the last batch of a table, and to recognize that batch. */
export interface TableEnd {
  readonly leaderEpoch: number
  readonly batchCrc: number
  /** Pairs of first offset and producer id of the transactions that are open at the table's end. */
  readonly open: readonly number[]
  readonly flaws: Flaws
}

/** What stays in memory of a run: everything but its entries and its key sample. */
export interface Summary {
  readonly from: number
  readonly to: number
  readonly count: number
  readonly keyCount: number
  readonly minTimestampMs: number
  readonly sampleBytes: number
  readonly sampleCrc: number
  readonly secret: Buffer
  readonly end: TableEnd
  readonly aborted: readonly number[]
  /** For each page, the first word of its first hash, and its checksum. */
  readonly pages: Int32Array
  readonly filter: BloomFilter
}

export function bytesOf({ buffer, byteOffset, byteLength }: ArrayBufferView): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength)
}

export function checksumOf(bytes: Buffer, start = 0, end = bytes.length): number {
  return crc32c(bytes, start, end) | 0
}

/** Throws unless `bytes`, which begin with the page `firstPage`, are as they were written. */
export function checkPages(
  path: string,
  { pages }: Summary,
  firstPage: number,
  bytes: Buffer,
): void {
  for (let at = 0, page = firstPage; at < bytes.length; at += PAGE_BYTES, page++) {
    if (checksumOf(bytes, at, Math.min(at + PAGE_BYTES, bytes.length)) !== pages[2 * page + 1]) {
      throw new DamagedRun(path, `the checksum of page ${page} is wrong`)
    }
  }
}

/** Reads the key sample of a run. Throws `DamagedRun` or `DiskError`. */
export function readSample(file: DiskFile, { count, sampleBytes, sampleCrc }: Summary): KeySample {
  const sample = new Float64Array(sampleBytes / 8)
  file.readSync(bytesOf(sample), count * ENTRY_BYTES)
  if (checksumOf(bytesOf(sample)) === sampleCrc) return sample
  throw new DamagedRun(file.path, 'the checksum of its sample is wrong')
}

/** Returns the summary with the trailer. */
export function encodeSummary(summary: Summary): Buffer {
  const { end, aborted, pages, filter } = summary
  const numbers = Float64Array.from([
    ...[summary.from, summary.to, summary.count, summary.keyCount, summary.minTimestampMs],
    ...[summary.sampleBytes, summary.sampleCrc, end.leaderEpoch, end.batchCrc],
    ...[end.open.length, aborted.length, filter.length],
    ...[end.flaws.partitionCount, end.flaws.misplacedOffset, end.flaws.unreadableOffset],
    ...end.open,
    ...aborted,
  ])
  const parts = [bytesOf(numbers), summary.secret, bytesOf(pages), bytesOf(filter)]
  const bytes = Buffer.concat([...parts, Buffer.alloc(TRAILER_BYTES)])
  const at = bytes.length - TRAILER_BYTES
  bytes.writeUInt32LE(at, at)
  bytes.writeInt32LE(checksumOf(bytes, 0, at), at + 4)
  bytes.writeUInt32LE(VERSION, at + 8)
  bytes.write(MAGIC, at + 12, 'latin1')
  return bytes
}

/** Reads the summary at the end of a run's file. Rejects with `DamagedRun` or `DiskError`. */
export async function readSummary(file: DiskFile): Promise<Summary> {
  const damaged = (reason: string) => new DamagedRun(file.path, reason)
  const trailerAt = file.sizeBytes() - TRAILER_BYTES
  const trailer = Buffer.alloc(TRAILER_BYTES)
  if (trailerAt >= 0) await file.read(trailer, trailerAt)
  if (trailer.toString('latin1', 12) !== MAGIC) throw damaged('its end is missing')
  const version = trailer.readUInt32LE(8)
  if (version < 1 || version > VERSION) {
    throw damaged(`it has version ${version}, and this release reads 1 to ${VERSION}`)
  }
  const sizeBytes = trailer.readUInt32LE(0)
  if (sizeBytes > trailerAt || sizeBytes < NUMBER_COUNT * 8) throw damaged('its size is wrong')
  const memory = new ArrayBuffer(sizeBytes)
  await file.read(Buffer.from(memory), trailerAt - sizeBytes)
  if (checksumOf(Buffer.from(memory)) !== trailer.readInt32LE(4)) {
    throw damaged('the checksum of its summary is wrong')
  }
  const summary = decodeSummary(memory, version)
  if (summary.count * ENTRY_BYTES + summary.sampleBytes + sizeBytes !== trailerAt) {
    throw damaged('its size is wrong')
  }
  return summary
}

function decodeSummary(memory: ArrayBuffer, version: number): Summary {
  let at = 0
  const skip = (sizeBytes: number) => {
    at += sizeBytes
    return at - sizeBytes
  }
  const numbers = (count: number) => Array.from(new Float64Array(memory, skip(count * 8), count))
  const words = (count: number) => new Int32Array(memory, skip(count * 4), count)
  const [from = 0, to = 0, count = 0, keyCount = 0, minTimestampMs = 0] = numbers(5)
  const [sampleBytes = 0, sampleCrc = 0, leaderEpoch = 0, batchCrc = 0] = numbers(4)
  const [openCount = 0, abortedCount = 0, filterWords = 0] = numbers(3)
  // Version 1 does not say whether keys are in the right partition, so it serves only a topic with
  // one partition.
  const [partitionCount = 1, misplacedOffset = -1, unreadableOffset = -1] =
    version === 1 ? [] : numbers(3)
  const flaws = { partitionCount, misplacedOffset, unreadableOffset }
  const end = { leaderEpoch, batchCrc, open: numbers(openCount), flaws }
  const aborted = numbers(abortedCount)
  const secret = Buffer.from(new Uint8Array(memory, skip(SECRET_BYTES), SECRET_BYTES))
  const pages = words(2 * Math.ceil(count / PAGE_ENTRIES))
  const filter = words(filterWords)
  const counts = { count, keyCount, sampleBytes, sampleCrc }
  return { from, to, minTimestampMs, secret, end, aborted, pages, filter, ...counts }
}
