import { KafkaError } from '#protocol'
import { DiskError } from '../../../env/env.ts'
import {
  baseOffsetOf,
  HEADER_BYTES,
  lastOffsetOf,
  leaderEpochOf,
  sizeOf,
} from '../../../records/batch.ts'
import { damageOf } from '../../../records/validate.ts'
import { isRetriable } from '../disk-errors.ts'
import type { LogParts } from '../log-parts.ts'
import type { LogState } from '../log-state.ts'
import { isPlausibleHeader } from '../reading/batch-scan.ts'
import type { Segment } from '../segments/segment.ts'
import { type BatchPlace, findDamage, type SegmentDamage } from './segment-scrub.ts'

/**
 * An active segment is read past the page cache only after this time without an append, since such
 * a read makes writes to the same file wait.
 */
const IDLE_MS = 10_000

/** Is called before each read with its size. Resolves to false if the reading is to end. */
export type ScrubPace = (sizeBytes: number) => Promise<boolean>

/** A damaged batch that the same batch of another replica could replace. */
export interface DamagedBatch extends BatchPlace {
  readonly segment: Segment
  /** The number of truncations of the log when the batch was found. */
  readonly cutCount: number
}

class ScrubEnded extends Error {}

/** Finds damaged batches in the segments of a log, and replaces them where they are. */
export class LogScrub {
  readonly #log: LogState
  readonly #parts: LogParts

  constructor(log: LogState, parts: LogParts) {
    this.#log = log
    this.#parts = parts
  }

  /** Returns the segments that have batches. */
  segments(): Segment[] {
    return this.#parts.segments.toArray().filter(({ writtenBytes }) => writtenBytes > 0)
  }

  /**
   * Verifies a segment, updates `Log.damage`, and resolves to true if the segment is damaged.
   * Rejects with a `DiskError` if space or file descriptors are lacking.
   */
  async check(segment: Segment, pace: ScrubPace = async () => true): Promise<boolean> {
    const { changes, reader, damaged } = this.#parts
    const { cutCount } = changes
    await changes.idle()
    const isCurrent = () => (this.#log.isOpen || this.#log.isPaused) && !segment.removed
    // Recovery has reported this segment already.
    if (!isCurrent() || damaged.overlaps(segment.baseOffset, this.#endOf(segment).offset))
      return false
    try {
      const mayGoOn = async (sizeBytes: number) => (await pace(sizeBytes)) && isCurrent()
      const suspect = await this.#find(segment, undefined, mayGoOn)
      if (suspect === undefined) {
        this.#healed(segment)
        return false
      }
      // The damage is confirmed while no segment changes: a file that compaction was renaming may
      // have looked damaged.
      await changes.run(async () => {
        if (cutCount !== changes.cutCount) return
        const found = await this.#find(segment, suspect, async () => isCurrent())
        if (found !== undefined) reader.damage.add(segment, found.offset, found.reason)
      })
    } catch (error) {
      if (error instanceof ScrubEnded) return false
      throw error
    }
    // The check is repeated after a truncation, which may have looked like damage.
    if (cutCount !== changes.cutCount) return this.check(segment, pace)
    if (!reader.damage.has(segment)) return false
    this.#log.progressed()
    return true
  }

  #healed(segment: Segment): void {
    const { reader, context } = this.#parts
    if (!reader.damage.delete(segment)) return
    // The open file is closed, since a good copy may have replaced it on disk.
    if (segment.sealed) context.openFiles.close(segment)
    const fields = { directory: this.#log.directory, baseOffset: segment.baseOffset }
    context.env.logger.warn(fields, 'a damaged segment is whole again')
  }

  /**
   * Returns the first damaged batch of the log, for `replace`. Returns undefined if no damage is
   * left, or if only a truncation helps: a file is missing or too short, or the state of the
   * producers may stem from the damaged batch.
   */
  async firstDamagedBatch(): Promise<DamagedBatch | undefined> {
    const { changes, reader, damaged, segments } = this.#parts
    if (!damaged.isEmpty) return undefined
    return changes.run(async () => {
      for (const segment of segments.toArray().filter((each) => reader.damage.has(each))) {
        const found = await this.#find(segment)
        if (found === undefined) this.#healed(segment)
        else if (segment.isReplayed || !(await this.#hasFullSize(segment))) return undefined
        else return { segment, cutCount: changes.cutCount, ...found }
      }
      return undefined
    })
  }

  /**
   * Overwrites the damaged batch, and damaged ones behind it, with the first of `batches`. These
   * come from another replica, and begin at its offset. Returns false, without a change, unless
   * they take exactly the same bytes and offsets: compaction may have changed either copy.
   */
  replace(damage: DamagedBatch, batches: Buffer): Promise<boolean> {
    const { changes, context, reader } = this.#parts
    const { segment, position } = damage
    const work = async () => {
      if (!this.#log.isOpen || segment.removed || damage.cutCount !== changes.cutCount) return false
      const sizeBytes = await this.#fittingBytes(damage, batches)
      if (sizeBytes === 0) return false
      const file = context.env.disk.open(segment.path('.log'), 'existing')
      try {
        await file.write([batches.subarray(0, sizeBytes)], position)
        await file.sync()
      } finally {
        file.close()
      }
      // The indexes may have been built from the damaged headers.
      await reader.rebuildIndexes(segment)
      return true
    }
    return reader.translated(changes.run(work))
  }

  /**
   * Returns how many bytes of `batches` replace the damage, up to the next intact header or the end
   * of the segment. Returns 0 if they do not fit.
   */
  async #fittingBytes({ segment, position, offset }: DamagedBatch, batches: Buffer) {
    const end = this.#endOf(segment)
    let next: BatchPlace = { position, offset }
    for (let at = 0; at + HEADER_BYTES <= batches.length; at = next.position - position) {
      const batch = batches.subarray(at, at + sizeOf(batches, at))
      if (damageOf(batch) !== undefined) return 0
      const baseOffset = baseOffsetOf(batch, 0)
      // The log may start inside its first batch.
      const isFirst = at === 0 && offset === this.#log.localLogStartOffset && baseOffset < offset
      // Batches with the same offset and leader epoch have the same records on all replicas.
      const isSame = leaderEpochOf(batch, 0) === this.#parts.epochs.epochAt(next.offset)
      if (!isSame || (baseOffset !== next.offset && !isFirst)) return 0
      next = { position: next.position + batch.length, offset: lastOffsetOf(batch, 0) + 1 }
      if (next.position >= end.position || next.offset >= end.offset) {
        return next.position === end.position && next.offset === end.offset ? at + batch.length : 0
      }
      if (await this.#goesOnAt(segment, next)) return at + batch.length
    }
    return 0
  }

  async #goesOnAt(segment: Segment, { position, offset }: BatchPlace): Promise<boolean> {
    const header = await this.#readOrZeros(segment, position, HEADER_BYTES)
    return isPlausibleHeader(header.bytes, 0) && baseOffsetOf(header.bytes, 0) === offset
  }

  async #hasFullSize(segment: Segment): Promise<boolean> {
    return (await this.#readOrZeros(segment, segment.writtenBytes - 1, 1)).isWhole
  }

  async #readOrZeros(segment: Segment, position: number, length: number) {
    const bytes = Buffer.alloc(length)
    try {
      return { bytes, isWhole: (await this.#read(segment, bytes, position, true)) === length }
    } catch (error) {
      if (!(error instanceof DiskError) || isRetriable(error)) throw error
      return { bytes, isWhole: false }
    }
  }

  /**
   * Finds the first damage in a segment. Known damage is looked for on the device and then in the
   * page cache, since it may be in either.
   */
  async #find(segment: Segment, from?: BatchPlace, pace?: ScrubPace) {
    const isKnown = this.#parts.reader.damage.has(segment)
    const idleMs = this.#parts.context.env.clock.now() - segment.appendedMs
    const isDirect = isKnown || segment.sealed || idleMs > IDLE_MS
    const found = await this.#findOnce(segment, isDirect, from, pace)
    return found ?? (isKnown ? this.#findOnce(segment, false, from, pace) : undefined)
  }

  async #findOnce(segment: Segment, isDirect: boolean, from?: BatchPlace, pace?: ScrubPace) {
    const read = async (target: Buffer, position: number) => {
      if (pace !== undefined && !(await pace(target.length))) throw new ScrubEnded()
      return this.#read(segment, target, position, isDirect)
    }
    const file = { path: segment.path('.log'), read }
    const end = this.#endOf(segment)
    const found = await findDamage(file, from ?? { position: 0, offset: segment.baseOffset }, end)
    if (found === undefined || found.offset >= this.#log.localLogStartOffset) return found
    return this.#findFromLogStart(segment, found, (start) => findDamage(file, start, end))
  }

  /** Searches on from the log start, since the damage found below it does no harm. */
  async #findFromLogStart(
    segment: Segment,
    below: SegmentDamage,
    find: (start: BatchPlace) => Promise<SegmentDamage | undefined>,
  ): Promise<SegmentDamage | undefined> {
    const { localLogStartOffset } = this.#log
    if (this.#endOf(segment).offset <= localLogStartOffset) return undefined
    const position = await this.#parts.reader
      .positionOf(segment, localLogStartOffset)
      .catch(noPosition)
    const found = position === undefined ? below : await find({ position, offset: below.offset })
    return found && { ...found, offset: Math.max(found.offset, localLogStartOffset) }
  }

  /**
   * Reads part of a segment. The file is opened by name each time, so that a removed or replaced
   * file is noticed.
   */
  async #read(segment: Segment, target: Buffer, position: number, isDirect: boolean) {
    const { disk } = this.#parts.context.env
    const path = segment.path('.log')
    if (disk.readPart !== undefined) return disk.readPart(path, target, position, isDirect)
    const file = disk.open(path, 'read')
    try {
      return await file.read(target, position)
    } finally {
      file.close()
    }
  }

  /** Returns where the written batches of the segment end. */
  #endOf(segment: Segment): BatchPlace {
    const { segments, writer } = this.#parts
    const nextOffset = segments.behind(segment)?.baseOffset ?? writer.writtenOffset
    return { position: segment.writtenBytes, offset: Math.min(nextOffset, writer.writtenOffset) }
  }
}

function noPosition(error: unknown): undefined {
  if (error instanceof KafkaError) return undefined
  throw error
}
