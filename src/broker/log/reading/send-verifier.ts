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

/** A consumer that returns this soon gets batches that were verified while it was busy. */
const AHEAD_MS = 100

type Start = Pick<Found, 'start' | 'fromOffset' | 'neededBytes'>

/** The batches after the last ones that were sent. Those from `from` to `to` are verified. */
interface Ahead {
  readonly segment: Segment
  readonly from: number
  readonly atMs: number
  to: number
  /** Offset of the batch at `to`. */
  nextOffset: number
}

/**
 * Verifies the batches that a socket will send from the file. Most consumers have one fetch under
 * way at a time, so the next batches of a quick one are verified while it takes in the last ones.
 */
export class SendVerifier {
  readonly #context: LogContext
  #ahead: Ahead | undefined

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
    const last = this.#ahead
    const isQuick =
      last?.segment === segment && last.from === first.start && atMs - last.atMs <= AHEAD_MS
    const rest = isQuick ? { start: last.to, fromOffset: last.nextOffset, neededBytes: 0 } : first
    const maxBytes = clock.scheduler.hasLiveTraffic
      ? MAX_VERIFIED_BYTES_BESIDE_LIVE
      : MAX_VERIFIED_BYTES
    const windowBytes = first.neededBytes === 0 ? SMALL_WINDOW_BYTES : VERIFY_WINDOW_BYTES
    if (end - rest.start > maxBytes || !areIntact(source, rest, end, windowBytes)) return false
    const ahead = { segment, from: end, atMs, to: end, nextOffset }
    this.#ahead = ahead
    if (isQuick && end < limit) {
      // The next batches are verified two ticks later, so that the response is sent first.
      clock.endOfTick(() => clock.endOfTick(() => this.#verify(ahead, source, limit)))
    }
    return true
  }

  /** Forgets what was verified ahead. Must be called when batches move or the log closes. */
  forget(): void {
    this.#ahead = undefined
  }

  #verify(ahead: Ahead, source: Walked, limit: number): void {
    const { segment, from, nextOffset } = ahead
    if (this.#ahead !== ahead || segment.removed) return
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
