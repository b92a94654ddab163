import type { Chunk, FilePart } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { DiskError } from '../../../env/env.ts'
import { BULK_BYTES } from '../../../env/scheduler.ts'
import {
  baseOffsetOf,
  HEADER_BYTES,
  lastOffsetOf,
  recordCountOf,
  sizeOf,
} from '../../../records/batch.ts'
import type { LogContext } from '../log-context.ts'
import type { Segment } from '../segments/segment.ts'
import { isPlausibleHeader, scanBatches } from './batch-scan.ts'
import {
  BatchDamage,
  type Found,
  IndexDamage,
  type ReadRequest,
  type Walked,
  walk,
} from './batch-walk.ts'
import { RecentAppends } from './recent-appends.ts'
import { SendVerifier } from './send-verifier.ts'

/**
 * Whole batches as stored in the log. The chunks can be released to their pool after use (see
 * big-buffers.ts).
 */
export interface LogSlice {
  readonly chunks: readonly Buffer[]
  readonly sizeBytes: number
  /** The offset at which the next read continues. */
  readonly nextOffset: number
}

/** Whole batches, in memory or in the file. */
export interface SendableSlice {
  readonly chunks: readonly Chunk[]
  readonly sizeBytes: number
  readonly nextOffset: number
}

/** Whole batches in the file. */
export interface LocatedSlice extends SendableSlice {
  /** The bytes that were read to verify the batches; 0 if they were written moments ago. */
  readonly verifiedBytes: number
}

/** A read of this size finds the wanted batch after an index entry, as those are 4 KiB apart. */
const PROBE_BYTES = 8 * 1024
const SCRATCH_BYTES = 64 * 1024
/** Amount of recently written data that is assumed to be in the page cache. */
const HOT_BYTES = 64 * 1024 * 1024

/** Batches are sent from the file from this size on. Fewer bytes are cheaper to read. */
const LOCATED_FROM_BYTES = 128 * 1024
/**
 * The size from which batches are sent from the file if the response already has much in memory,
 * which a slow client would make the broker keep.
 */
const LOCATED_FROM_BYTES_OF_MANY = 16 * 1024

/** Shared buffer for synchronous reads; its content is copied before the call returns. */
const scratch = Buffer.allocUnsafeSlow(SCRATCH_BYTES)

/** Position of the batch with base offset `offset`. */
interface Hint {
  segment: Segment
  offset: number
  position: number
}

/** The input of a read. No batch that starts at or after `limit` is wanted. */
interface Source extends Walked {
  readonly limit: number
  /**
   * The position hints when the read began. A truncation replaces the reader's array, so a read
   * that ends later leaves no stale hint.
   */
  readonly hints: (Hint | undefined)[]
}

/**
 * Reads batches of one segment. Batch boundaries come from the headers; records are never parsed.
 * Every batch that is read is verified, whoever wrote it.
 */
export class BatchReader {
  readonly recent = new RecentAppends()
  readonly #context: LogContext
  readonly #verifier: SendVerifier
  /**
   * Positions where recent reads ended and where the last write started: the next read probably
   * starts there.
   */
  #hints: (Hint | undefined)[] = []

  constructor(context: LogContext) {
    this.#context = context
    this.#verifier = new SendVerifier(context)
  }

  hint(segment: Segment, offset: number, position: number, slot: 0 | 1, hints = this.#hints): void {
    const hint = hints[slot]
    if (hint === undefined) hints[slot] = { segment, offset, position }
    else {
      hint.segment = segment
      hint.offset = offset
      hint.position = position
    }
  }

  /** Called when batches may have moved. Parts that were located before can no longer be opened. */
  forgetHints(): void {
    this.#hints = []
    this.recent.forget()
    this.#verifier.forget()
  }

  /** Reads the requested batches. Returns undefined if all in the segment end below the offset. */
  read(
    segment: Segment,
    request: ReadRequest,
    endOffset: number,
  ): (LogSlice | undefined) | Promise<LogSlice | undefined> {
    const end = segment.writtenBytes
    const ceiling = Math.min(end, segment.ceilingPosition(request.upperOffset))
    const slice = this.#readUpTo(segment, request, endOffset, ceiling)
    if (ceiling === end) return slice
    // A read that finds nothing is repeated without the upper position from the index, since a
    // damaged entry may put that before the wanted batch.
    const orAgain = (found: LogSlice | undefined) =>
      found === undefined || found.sizeBytes === 0
        ? this.#readUpTo(segment, request, endOffset, end)
        : found
    return slice instanceof Promise ? slice.then(orAgain) : orAgain(slice)
  }

  /**
   * Finds the requested batches for a socket that sends them from the file. They must be in the
   * page cache, and are verified unless they were written moments ago. Returns undefined if they
   * have to be read instead.
   */
  locate(
    segment: Segment,
    request: ReadRequest,
    endOffset: number,
    isOneOfMany: boolean,
  ): LocatedSlice | undefined {
    const { offset, upperOffset, maxBytes } = request
    const hinted = this.#hintedPosition(segment, offset)
    const from = hinted ?? segment.floorPosition(offset)
    const limit = Math.min(segment.writtenBytes, segment.ceilingPosition(upperOffset))
    const fromBytes = isOneOfMany ? LOCATED_FROM_BYTES_OF_MANY : LOCATED_FROM_BYTES
    if (Math.min(limit - from, maxBytes) < fromBytes) return undefined
    const file = this.#context.openFiles.use(segment)
    if (!file.canSend(from, Math.min(limit - from, maxBytes))) return undefined
    const window = scratch.subarray(0, PROBE_BYTES)
    let filled = file.readSync(window, from)
    const fromOffset = hinted === undefined ? undefined : offset
    const source = { segment, file, request, endOffset }
    const first = walk(source, window.subarray(0, filled), from, fromOffset)
    const position = first.start
    const isFound = first.end > position || first.neededBytes > 0
    // Empty batches are left to a read: clients take a response without records for the log's end.
    if (!isFound || recordCountOf(window, position - from) === 0) return undefined
    const target = Math.min(limit, position + maxBytes)
    const last = Math.max(position, segment.offsetIndex?.floorOf(target - 1) ?? 0)
    filled = file.readSync(window, last)
    if (last > position && !segment.agreesWithIndex(window.subarray(0, filled), last)) {
      throw new IndexDamage()
    }
    const rest = batchesIn(window.subarray(0, filled), target - last, upperOffset)
    const end = last + rest.sizeBytes
    // The window may not show all batches if index entries are far apart. They are read then.
    if (end < target && rest.sizeBytes + HEADER_BYTES > filled) return undefined
    const length = end - position
    if (length === 0) return undefined
    const isRecent = this.recent.has(offset, this.#context.env.clock.monotonicMs())
    // Nothing is verified ahead for a response with many partitions: it would double the work.
    const aheadLimit = isOneOfMany ? end : limit
    const isIntact =
      isRecent || this.#verifier.areIntact(source, first, end, rest.nextOffset, aheadLimit)
    if (!isIntact) return undefined
    this.hint(segment, rest.nextOffset, end, 1)
    const hints = this.#hints
    const open = () => {
      if (hints !== this.#hints) {
        throw new DiskError('ESTALE', file.path, 'reading a truncated or closed log')
      }
      // The file may have been closed, because the rest of the response needed other files.
      return this.#context.openFiles.use(segment)
    }
    return {
      chunks: [{ open, position, length, reload: reloaderOf(segment, position, end) }],
      sizeBytes: length,
      verifiedBytes: isRecent ? 0 : length,
      nextOffset: rest.nextOffset,
    }
  }

  #readUpTo(
    segment: Segment,
    request: ReadRequest,
    endOffset: number,
    limit: number,
  ): (LogSlice | undefined) | Promise<LogSlice | undefined> {
    const file = this.#context.openFiles.use(segment)
    const hinted = this.#hintedPosition(segment, request.offset)
    const start = hinted ?? segment.floorPosition(request.offset)
    const { reads } = this.#context.pace
    const source = { segment, file, limit, request, endOffset, hints: this.#hints }
    const fromOffset = hinted === undefined ? undefined : request.offset
    if (this.#mayWaitForDevice(source, start)) return this.#readLater(source, start, fromOffset)
    const startMs = this.#context.env.clock.monotonicMs()
    const slice = this.#readNow(source, start, fromOffset)
    reads.observe(startMs)
    return slice
  }

  /** Reports whether a read from `start` on has to be left to a thread. */
  #mayWaitForDevice({ segment, file, limit, request }: Source, start: number): boolean {
    const { env, pace } = this.#context
    const length = Math.min(limit - start, request.maxBytes)
    if (!isHot(segment, start) && !pace.reads.allowsSync) return !file.canSend(start, length)
    if (limit - start <= BULK_BYTES || this.recent.has(request.offset, env.clock.monotonicMs()))
      return false
    return file.isCold?.(start, Math.max(length, 1)) ?? false
  }

  #hintedPosition(segment: Segment, offset: number): number | undefined {
    for (const hint of this.#hints) {
      if (hint?.segment === segment && hint.offset === offset) return hint.position
    }
    return undefined
  }

  /** Reads synchronously from position `start`. `startOffset` is the `fromOffset` of `walk`. */
  #readNow(source: Source, start: number, startOffset: number | undefined): LogSlice | undefined {
    const { file, limit, request } = source
    const windowBytes = request.maxBytes > SCRATCH_BYTES - PROBE_BYTES ? PROBE_BYTES : SCRATCH_BYTES
    let position = start
    let fromOffset = startOffset
    for (;;) {
      const window = scratch.subarray(0, Math.max(0, Math.min(windowBytes, limit - position)))
      const filled = file.readSync(window, position)
      const found = walk(source, window.subarray(0, filled), position, fromOffset)
      if (wantsMore(found, source)) return this.#readWhole(source, found)
      if (found.end > found.start) {
        const chunk = bigBuffers.take(found.end - found.start)
        window.copy(chunk, 0, found.start - position, found.end - position)
        return this.#slice(source, chunk, found)
      }
      if (isOver(found, position, limit)) return nothing(found, source)
      position = found.start
      fromOffset = found.fromOffset
    }
  }

  /** Reads the wanted batches, from `found.start` on, into a buffer of their own. */
  #readWhole(source: Source, found: Found): LogSlice {
    const buffer = bigBuffers.take(wantedBytes(found, source))
    return this.#trim(source, buffer, source.file.readSync(buffer, found.start), found)
  }

  async #readLater(
    source: Source,
    start: number,
    startOffset: number | undefined,
  ): Promise<LogSlice | undefined> {
    const { segment, file, limit } = source
    segment.pins++
    try {
      let position = start
      let fromOffset = startOffset
      for (;;) {
        const probe = Buffer.allocUnsafe(Math.max(0, Math.min(PROBE_BYTES, limit - position)))
        const filled = await file.read(probe, position)
        const found = walk(source, probe.subarray(0, filled), position, fromOffset)
        if (found.end > found.start || found.neededBytes > 0) {
          const buffer = bigBuffers.take(wantedBytes(found, source))
          return this.#trim(source, buffer, await file.read(buffer, found.start), found)
        }
        if (isOver(found, position, limit)) return nothing(found, source)
        position = found.start
        fromOffset = found.fromOffset
      }
    } finally {
      segment.pins--
    }
  }

  #trim(source: Source, buffer: Buffer, filled: number, wanted: Found): LogSlice {
    const { start: position, fromOffset } = wanted
    const bytes = buffer.subarray(0, filled)
    const found = walk(source, bytes, position, fromOffset)
    if (found.end === found.start) {
      // The file has been cut inside the batch.
      if (filled < buffer.length) throw new BatchDamage(source.segment, position)
      return emptySlice(source.request)
    }
    const chunk =
      found.end - position === bytes.length ? bytes : bytes.subarray(0, found.end - position)
    return this.#slice(source, chunk, found)
  }

  #slice({ segment, hints }: Source, chunk: Buffer, found: Found): LogSlice {
    this.hint(segment, found.nextOffset, found.end, 1, hints)
    return { chunks: [chunk], sizeBytes: chunk.length, nextOffset: found.nextOffset }
  }
}

/** Returns a function that rereads and verifies batches which the page cache has dropped. */
function reloaderOf(segment: Segment, start: number, end: number): FilePart['reload'] {
  let batchStart = start
  return async (file, position, length) => {
    const reached = await scanBatches(file, batchStart, end, true, (_bytes, _at, next) => {
      if (next <= position) batchStart = next
      return next < position + length
    })
    if (reached < position + length) throw new BatchDamage(segment, reached)
  }
}

function isHot(segment: Segment, position: number): boolean {
  return position >= segment.ownFromBytes && segment.sizeBytes - position < HOT_BYTES
}

export function emptySlice(request: ReadRequest): LogSlice {
  return { chunks: [], sizeBytes: 0, nextOffset: request.offset }
}

/** Reports whether batches beyond the window are wanted, or the rest of the batch at its end. */
function wantsMore(found: Found, { limit, request }: Source): boolean {
  if (found.neededBytes > 0) return true
  const size = found.end - found.start
  return size > 0 && found.moreToCome && found.end < limit && size < request.maxBytes
}

function wantedBytes(found: Found, { segment, limit, request }: Source): number {
  const available = limit - found.start
  if (found.neededBytes > available) {
    if (limit < segment.writtenBytes) return 0
    // A batch that extends beyond the end of its segment has a damaged length.
    throw new BatchDamage(segment, found.start)
  }
  if (found.neededBytes > request.maxBytes) return request.oversizeFirst ? found.neededBytes : 0
  // The first batch may be larger than `maxBytes`. In that case `found` contains it completely.
  return Math.max(found.end - found.start, Math.min(available, request.maxBytes))
}

/** Reports whether a search that has found no batch so far should end. */
function isOver(found: Found, position: number, limit: number): boolean {
  return found.start >= limit || found.start === position || !found.moreToCome
}

/** Returns an empty slice for a search that found no batch, or undefined at the segment's end. */
function nothing(found: Found, { segment, limit, request }: Source): LogSlice | undefined {
  if (limit < segment.writtenBytes || !found.moreToCome) return emptySlice(request)
  // The rest is too short for a batch: the end of the file is missing.
  if (found.start < limit) throw new BatchDamage(segment, found.start)
  return undefined
}

/**
 * Counts the bytes of the batches whose headers are in `bytes`, up to `maxBytes` and `upperOffset`.
 * Only the headers have to be there.
 */
function batchesIn(
  bytes: Buffer,
  maxBytes: number,
  upperOffset: number,
): { sizeBytes: number; nextOffset: number } {
  let sizeBytes = 0
  let nextOffset = baseOffsetOf(bytes, 0)
  while (sizeBytes + HEADER_BYTES <= bytes.length && isPlausibleHeader(bytes, sizeBytes)) {
    const lastOffset = lastOffsetOf(bytes, sizeBytes)
    const end = sizeBytes + sizeOf(bytes, sizeBytes)
    if (end > maxBytes || lastOffset >= upperOffset) break
    sizeBytes = end
    nextOffset = lastOffset + 1
  }
  return { sizeBytes, nextOffset }
}
