import { ErrorCode, KafkaError } from '#protocol'
import { baseOffsetOf, lastOffsetOf, stampOffset } from '../../../records/batch.ts'
import type { LogParts } from '../log-parts.ts'
import type { LogState } from '../log-state.ts'
import type { LogSlice } from '../reading/batch-reader.ts'
import { readRequest } from '../reading/read-request.ts'
import type { Segment } from '../segments/segment.ts'
import {
  type IntactPart,
  intactParts,
  readIntact,
  type SegmentFile,
  withoutErrors,
} from './intact-parts.ts'
import { type BatchPlace, findDamage, type SegmentDamage } from './segment-scrub.ts'

/**
 * An active segment is read past the page cache only after this time without an append, since such
 * a read makes writes to the same file wait.
 */
const IDLE_MS = 10_000

/** Is called before each read with its size. Resolves to false if the reading is to end. */
export type ScrubPace = (sizeBytes: number) => Promise<boolean>

/** How long the intact parts of a segment are remembered. Followers may ask every second. */
const REMEMBERED_MS = 60_000

interface Remains {
  readonly file: SegmentFile
  readonly parts: readonly IntactPart[]
}

class ScrubEnded extends Error {}

/** Finds damaged batches in the segments of a log, and the intact ones around them. */
export class LogScrub {
  readonly #log: LogState
  readonly #parts: LogParts
  #remembered:
    | WeakMap<Segment, { remains: Promise<Remains>; cutCount: number; untilMs: number }>
    | undefined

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

  /** Reads a whole segment from the device, and returns what is left of it. */
  async intactPartsOf(segment: Segment): Promise<Remains> {
    const read = (target: Buffer, position: number) => this.#read(segment, target, position, true)
    const file = withoutErrors({ path: segment.path('.log'), read })
    return { file, parts: await intactParts(file, segment.baseOffset, this.#endOf(segment)) }
  }

  /**
   * Like `Log.read`, but also finds intact batches behind a damaged header. They may be the only
   * ones that can heal a follower.
   */
  async readAroundDamage(offset: number, maxBytes: number, upperOffset: number): Promise<LogSlice> {
    const { reader, segments, epochs } = this.#parts
    try {
      return await reader.read(
        readRequest(this.#log, this.#parts, offset, maxBytes, upperOffset, true),
      )
    } catch (error) {
      const segment = segments.at(segments.floorIndex(offset))
      const isDamage = error instanceof KafkaError && error.code === ErrorCode.CORRUPT_MESSAGE
      if (!isDamage || segment === undefined) throw error
      const { file, parts } = await reader.translated(this.#recentPartsOf(segment))
      const part = parts.find(({ from, to }) => from <= offset && offset < to)
      if (!part?.isCertain) throw error
      const { batches } = await reader.translated(readIntact(file, part, offset, maxBytes))
      const last = batches.at(-1)
      if (last === undefined) throw error
      for (const batch of batches) {
        // The checksum does not cover the leader epoch.
        stampOffset(batch, baseOffsetOf(batch, 0), epochs.epochAt(lastOffsetOf(batch, 0)))
      }
      const bytes = Buffer.concat(batches)
      return { chunks: [bytes], sizeBytes: bytes.length, nextOffset: lastOffsetOf(last, 0) + 1 }
    }
  }

  #recentPartsOf(segment: Segment): Promise<Remains> {
    const { cutCount } = this.#log
    const nowMs = this.#parts.context.env.clock.monotonicMs()
    const known = this.#remembered?.get(segment)
    if (known?.cutCount === cutCount && nowMs < known.untilMs) return known.remains
    const remains = this.intactPartsOf(segment)
    this.#remembered ??= new WeakMap()
    this.#remembered.set(segment, { remains, cutCount, untilMs: nowMs + REMEMBERED_MS })
    return remains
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
    const mustReach = (offset: number) =>
      this.#parts.segments.mustReach(segment, Math.max(offset, this.#log.localLogStartOffset))
    const find = (start: BatchPlace) => findDamage(file, start, end, mustReach)
    const found = await find(from ?? { position: 0, offset: segment.baseOffset })
    if (found === undefined || found.offset >= this.#log.localLogStartOffset) return found
    return this.#findFromLogStart(segment, found, find)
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
