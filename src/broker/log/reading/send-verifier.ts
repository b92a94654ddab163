import { KafkaError } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { DiskError } from '../../../env/env.ts'
import type { LogContext } from '../log-context.ts'
import type { Segment } from '../segments/segment.ts'
import { type Found, type Walked, walk } from './batch-walk.ts'

/** The most bytes verified for one send. That is done in one go, and blocks the event loop. */
const MAX_VERIFIED_BYTES = 8 * 1024 * 1024
const MAX_VERIFIED_BYTES_BESIDE_LIVE = 2 * 1024 * 1024
/** Batches are verified in windows of this size, which fit into a processor's cache. */
const VERIFY_WINDOW_BYTES = 1024 * 1024
/** The headers of small batches are visited several times, so they get a nearer cache. */
const SMALL_WINDOW_BYTES = 128 * 1024

/** For this long, verified batches are sent to any reader without being verified again. */
const VERIFIED_MS = 100
const MAX_RANGES = 16

type Start = Pick<Found, 'start' | 'fromOffset' | 'neededBytes'>

/** The batches between the positions `from` and `to`, which were verified at `atMs` or later. */
interface Verified {
  readonly segment: Segment
  readonly from: number
  readonly atMs: number
  to: number
  /** Offset of the batch at `to`. */
  nextOffset: number
}

/**
 * Verifies the batches that a socket will send from the file. Readers that replay side by side
 * share that work. Most consumers have one fetch under way at a time, so the next batches of a
 * quick one are verified while it takes in the last ones.
 */
export class SendVerifier {
  readonly #context: LogContext
  /** Oldest first. */
  #ranges: Verified[] = []

  constructor(context: LogContext) {
    this.#context = context
  }

  /**
   * Reports whether the file has the batches from `first.start` to `end` unchanged. `nextOffset`
   * follows them, and no batch at or after the position `limit` is verified ahead.
   */
  areIntact(source: Walked, first: Start, end: number, nextOffset: number, limit: number): boolean {
    const { clock } = this.#context.env
    const { segment } = source
    const atMs = clock.monotonicMs()
    this.#ranges = this.#ranges.filter((range) => atMs - range.atMs <= VERIFIED_MS)
    // The last byte before these batches was verified moments ago.
    const isQuick = this.#rangeAt(segment, first.start - 1) !== undefined
    const rest = this.#firstUnverified(segment, first)
    const maxBytes = clock.scheduler.hasLiveTraffic
      ? MAX_VERIFIED_BYTES_BESIDE_LIVE
      : MAX_VERIFIED_BYTES
    const windowBytes = first.neededBytes === 0 ? SMALL_WINDOW_BYTES : VERIFY_WINDOW_BYTES
    if (end - rest.start > maxBytes || !areIntact(source, rest, end, windowBytes)) return false
    if (rest.start < end) this.#add({ segment, from: rest.start, atMs, to: end, nextOffset })
    if (isQuick && end < limit && this.#rangeAt(segment, end) === undefined) {
      const ahead = { segment, from: end, atMs, to: end, nextOffset }
      this.#add(ahead)
      // The next batches are verified two ticks later, so that the response is sent first.
      clock.endOfTick(() => clock.endOfTick(() => this.#verify(ahead, source, limit)))
    }
    return true
  }

  /** Forgets what was verified. Must be called when batches move or the log closes. */
  forget(): void {
    this.#ranges = []
  }

  #add(range: Verified): void {
    if (this.#ranges.push(range) > MAX_RANGES) this.#ranges.shift()
  }

  #rangeAt(segment: Segment, position: number): Verified | undefined {
    return this.#ranges.find(
      (range) => range.segment === segment && range.from <= position && position < range.to,
    )
  }

  #firstUnverified(segment: Segment, first: Start): Start {
    const range = this.#rangeAt(segment, first.start)
    if (range === undefined) return first
    const next = { start: range.to, fromOffset: range.nextOffset, neededBytes: 0 }
    return this.#firstUnverified(segment, next)
  }

  #verify(ahead: Verified, source: Walked, limit: number): void {
    const { segment, from, nextOffset } = ahead
    const isDone = this.#rangeAt(segment, from) !== undefined
    if (isDone || !this.#ranges.includes(ahead) || segment.removed) return
    const request = { ...source.request, offset: nextOffset }
    const window = bigBuffers.take(Math.min(limit - from, request.maxBytes, VERIFY_WINDOW_BYTES))
    try {
      const file = this.#context.openFiles.use(segment)
      if (!file.canSend(from, window.length)) return
      const bytes = window.subarray(0, file.readSync(window, from))
      const found = walk({ ...source, file, request }, bytes, from, nextOffset)
      if (found.isCorrected || found.start !== from || found.end === from) return
      ahead.to = found.end
      ahead.nextOffset = found.nextOffset
    } catch (error) {
      // A failed read is ignored here: the next fetch meets the same problem, and handles it.
      if (!(error instanceof KafkaError || error instanceof DiskError)) throw error
    } finally {
      bigBuffers.release(window)
    }
  }
}

/** Reads the batches from `first.start` to `end`, and reports whether they are unchanged. */
function areIntact(source: Walked, first: Start, end: number, windowBytes: number): boolean {
  let { start: position, fromOffset, neededBytes } = first
  while (position < end) {
    const window = bigBuffers.take(Math.min(end - position, Math.max(neededBytes, windowBytes)))
    try {
      const filled = source.file.readSync(window, position)
      const found = walk(source, window.subarray(0, filled), position, fromOffset)
      const needsMore = found.neededBytes > window.length && found.neededBytes <= end - position
      if (found.isCorrected || (found.end === position && !needsMore)) return false
      if (found.end > position) fromOffset = found.nextOffset
      position = found.end
      neededBytes = found.neededBytes
    } finally {
      bigBuffers.release(window)
    }
  }
  return true
}
