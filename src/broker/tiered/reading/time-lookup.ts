import type { KafkaError } from '#protocol'
import type { DecompressionLimits } from '../../../records/codecs/codec.ts'
import {
  type BatchTime,
  firstBatchTime,
  firstRecordAtOrAfter,
  type LookupRange,
  recordOfMaxTimestamp,
  type TimestampOffset,
} from '../../log/reading/timestamp-lookup.ts'
import type { ManifestEntry, RemoteSegment } from '../manifest.ts'
import type { RemoteSegments } from '../remote-segments.ts'
import { type Block, readSegmentIndex, type SegmentIndex } from '../segment-index.ts'
import { damageError, defectOf, firstBlockFrom, readBytes, withSecondTry } from './blocks.ts'
import { findOverlapping } from './range.ts'

/** The offsets [fromOffset, upperOffset), all below the local log start. */
export interface Searched {
  readonly fromOffset: number
  readonly upperOffset: number
  readonly limits: DecompressionLimits
}

type Timed = Pick<ManifestEntry, 'maxTimestampMs'>

/**
 * Finds records in the bucket by time. The manifest and the index lead to one block, which is read
 * past the cache. All calls reject with `KafkaError`.
 */
export class TimeLookup {
  readonly #remoteLog: RemoteSegments
  readonly #reported: (error: unknown, offset: number) => KafkaError

  constructor(remoteLog: RemoteSegments, reported: (error: unknown, offset: number) => KafkaError) {
    this.#remoteLog = remoteLog
    this.#reported = reported
  }

  /** Finds the first record with a timestamp of at least `timestampMs`. */
  firstAtOrAfter(timestampMs: number, searched: Searched): Promise<TimestampOffset | undefined> {
    const isWanted = ({ maxTimestampMs }: Timed) => maxTimestampMs >= timestampMs
    return this.#first(searched, isWanted, (range) => firstRecordAtOrAfter(range, timestampMs))
  }

  /** Finds the first record with the largest timestamp, if that is at least `minTimestampMs`. */
  async maxTimestamp(
    minTimestampMs: number,
    searched: Searched,
  ): Promise<TimestampOffset | undefined> {
    const { fromOffset, upperOffset } = searched
    let maxMs = minTimestampMs
    const isWanted = ({ maxTimestampMs }: Timed) => maxTimestampMs >= maxMs
    // A part that lies wholly inside the offsets has its largest timestamp on record. Only the two
    // parts at the edges have to be read.
    const hasToBeOpened = (part: Timed & Pick<ManifestEntry, 'baseOffset' | 'endOffset'>) => {
      if (part.baseOffset < fromOffset || part.endOffset > upperOffset) return isWanted(part)
      maxMs = Math.max(maxMs, part.maxTimestampMs)
      return false
    }
    await this.#first(searched, hasToBeOpened, async (range) => {
      maxMs = Math.max(maxMs, (await recordOfMaxTimestamp(range))?.timestampMs ?? -1)
      return undefined
    })
    return this.firstAtOrAfter(maxMs, searched)
  }

  /** Finds the first batch with records of a producer, and tells whether they were aborted. */
  nextBatch(searched: Searched): Promise<(BatchTime & { isAborted: boolean }) | undefined> {
    const search = async (range: LookupRange, { aborted }: SegmentIndex) => {
      const batch = await firstBatchTime(range)
      if (batch === undefined) return undefined
      const { lastOffset, transactionOf } = batch
      const all = [...aborted, ...this.#remoteLog.aborts]
      const around = findOverlapping(all, lastOffset, lastOffset + 1)
      return { isAborted: around.some(({ producerId }) => producerId === transactionOf), ...batch }
    }
    return this.#first(searched, () => true, search)
  }

  /** Returns the first result of `search` in the blocks that `isWanted` leads to. */
  async #first<Found>(
    searched: Searched,
    isWanted: (part: Timed & Pick<ManifestEntry, 'baseOffset' | 'endOffset'>) => boolean,
    search: (range: LookupRange, index: SegmentIndex) => Promise<Found | undefined>,
  ): Promise<Found | undefined> {
    const remoteLog = this.#remoteLog
    const { store, place, bucket } = remoteLog
    const { fromOffset, upperOffset } = searched
    const isNear = (entry: ManifestEntry) => entry.baseOffset < upperOffset && isWanted(entry)
    // Only reads of segments queue up: most searches end at the manifest, even during an outage.
    const searchSegment = async (segment: RemoteSegment) => {
      const index = await readSegmentIndex(store, place, segment)
      const { blocks } = index
      for (let next = firstBlockFrom(blocks, fromOffset); next < blocks.length; next++) {
        const block = blocks[next]!
        const baseOffset = blocks[next - 1]?.endOffset ?? segment.baseOffset
        if (baseOffset >= upperOffset) break
        if (!isWanted({ baseOffset, ...block })) continue
        const found = await search(await this.#open(segment, block, searched), index)
        if (found !== undefined) return found
      }
      return undefined
    }
    try {
      return await withSecondTry(remoteLog, async () => {
        for await (const segment of remoteLog.segments(fromOffset, isNear)) {
          const found = await bucket.reads.inTurn(() => searchSegment(segment))
          if (found !== undefined) return found
        }
        return undefined
      })
    } catch (error) {
      throw this.#reported(error, fromOffset)
    }
  }

  /** Presents a block as a small segment without indexes. */
  async #open(segment: RemoteSegment, block: Block, searched: Searched): Promise<LookupRange> {
    const bytes = await readBytes(this.#remoteLog, segment, block)
    const defect = defectOf(block, bytes, 0)
    if (defect !== undefined) throw damageError(this.#remoteLog, segment, defect)
    return {
      segment: { writtenBytes: bytes.length, timeIndex: undefined, floorPosition: () => 0 },
      file: { read: async (target, position) => bytes.copy(target, 0, position) },
      ...searched,
    }
  }
}
