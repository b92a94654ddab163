import { dirname } from 'node:path'
import type { DiskFile } from '../../../env/env.ts'
import { subtractRanges } from '../checkpoints/log-summary.ts'
import { storeIfRoom } from '../checkpoints/store-later.ts'
import type { OffsetRange } from '../scrub/damaged-offsets.ts'
import { type IntactPart, intactParts } from '../scrub/intact-parts.ts'
import type { BatchPlace } from '../scrub/segment-scrub.ts'
import { MAX_OFFSETS, type Segment } from '../segments/segment.ts'
import { loggedBatches, NOTHING_LOGGED } from '../wal/logged-folders.ts'
import { KeptFiles } from './kept-files.ts'
import { knownEndOf, type RecoveryOptions } from './recovery-options.ts'

const READ_BYTES = 1024 * 1024

/**
 * What follows an invalid or missing batch above the recovery point. Usually that is a torn write,
 * and the write-ahead log has all of it that was acknowledged. But it may be damage.
 */
export class InvalidTail {
  readonly #options: RecoveryOptions
  readonly #segments: readonly Segment[]
  readonly #kept: KeptFiles
  readonly #parts = new Map<Segment, IntactPart[]>()
  #restoredFrom = -1

  constructor(options: RecoveryOptions, segments: readonly Segment[]) {
    this.#options = options
    this.#segments = segments
    this.#kept = new KeptFiles(options.context.env, 'cut')
  }

  /**
   * Returns where the check of the segment goes on, or undefined if the log is cut at `invalid`. It
   * goes on only for the sake of later batches that the write-ahead log lacks: at `invalid` if that
   * batch could be restored, or behind it if it is known to have been durable.
   */
  async placeToGoOn(segment: Segment, invalid: BatchPlace): Promise<BatchPlace | undefined> {
    const { context, hints } = this.#options
    if (invalid.offset < hints.logStartOffset) return undefined
    const later = this.#segments.slice(this.#segments.indexOf(segment) + 1)
    let isNeeded = await this.#hasOnlyCopy(segment, invalid)
    for (const each of later) isNeeded ||= await this.#hasOnlyCopy(each, startOf(each))
    if (!isNeeded) return undefined
    const file = context.openFiles.use(segment)
    const part = (await this.#partsOf(segment, invalid)).find(({ isCertain }) => isCertain)
    const offset = part?.from ?? this.#limitOf(segment)
    if (offset <= invalid.offset) return undefined
    if (this.#isLogged(firstOf(invalid)) && (await this.#restore(file, invalid, offset)))
      return invalid
    const position = part?.start ?? file.sizeBytes()
    return offset <= knownEndOf(hints) ? { position, offset } : undefined
  }

  /** Writes the batches from `start` up to offset `to` anew. Returns false if that does not help. */
  async #restore(file: DiskFile, start: BatchPlace, to: number): Promise<boolean> {
    const { context, directory, hints } = this.#options
    if (this.#restoredFrom === start.offset) return false
    this.#restoredFrom = start.offset
    const { key } = hints.logged ?? NOTHING_LOGGED
    const batches = loggedBatches(context.env.disk, dirname(directory), key, start.offset, to)
    let { position } = start
    const isWritten = await storeIfRoom(context.env, directory, async () => {
      for await (const batch of batches) {
        await file.write([batch], position)
        position += batch.length
      }
    })
    await file.sync()
    return isWritten
  }

  /** Saves the end of a segment that is about to be cut off, unless nothing is lost with it. */
  async keepEnd(segment: Segment, start: BatchPlace, fileBytes: number): Promise<void> {
    if (!(await this.#mayHaveRecords(segment, start))) return
    const { position } = start
    await this.#kept.copy(segment.path('.log'), [{ position, sizeBytes: fileBytes - position }])
  }

  /** Like `keepEnd`, for a segment that is about to be removed. */
  async keepWhole(segment: Segment): Promise<void> {
    if (!(await this.#mayHaveRecords(segment, startOf(segment)))) return
    this.#options.context.openFiles.close(segment)
    await this.#kept.move(segment.path('.log'))
  }

  async #mayHaveRecords(segment: Segment, start: BatchPlace): Promise<boolean> {
    if (this.#isLogged(firstOf(start))) return this.#hasOnlyCopy(segment, start)
    return !(await this.#read(segment, (file) => isZeroFrom(file, start.position)))
  }

  async #hasOnlyCopy(segment: Segment, start: BatchPlace): Promise<boolean> {
    return (await this.#partsOf(segment, start)).some((part) => !this.#isLogged(part))
  }

  #isLogged(range: OffsetRange): boolean {
    return subtractRanges(range, this.#options.hints.logged?.runs ?? []).length === 0
  }

  /** Returns the intact parts from `start` on. The check moves forwards, so each is read once. */
  async #partsOf(segment: Segment, start: BatchPlace): Promise<IntactPart[]> {
    const offset = this.#limitOf(segment)
    const find = (file: DiskFile) =>
      intactParts(file, start.offset, { position: file.sizeBytes(), offset }, start.position)
    const parts = this.#parts.get(segment) ?? (await this.#read(segment, find))
    this.#parts.set(segment, parts)
    return parts.filter((part) => part.end > Math.max(part.start, start.position))
  }

  #limitOf(segment: Segment): number {
    const next = this.#segments[this.#segments.indexOf(segment) + 1]
    return next?.baseOffset ?? segment.baseOffset + MAX_OFFSETS
  }

  #read<Result>(segment: Segment, read: (file: DiskFile) => Promise<Result>): Promise<Result> {
    return segment.hold(() => read(this.#options.context.openFiles.use(segment)))
  }
}

function startOf({ baseOffset }: Segment): BatchPlace {
  return { position: 0, offset: baseOffset }
}

function firstOf({ offset }: BatchPlace): OffsetRange {
  return { from: offset, to: offset + 1 }
}

async function isZeroFrom(file: DiskFile, start: number): Promise<boolean> {
  const end = file.sizeBytes()
  for (let position = start; position < end; position += READ_BYTES) {
    const bytes = Buffer.alloc(Math.min(READ_BYTES, end - position))
    await file.read(bytes, position)
    if (!bytes.equals(Buffer.alloc(bytes.length))) return false
  }
  return true
}
