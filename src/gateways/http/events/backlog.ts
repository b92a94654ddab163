import type { Clock, Timer } from '../../../env/env.ts'
import type { Scheduler, Task } from './scheduler.ts'

const MAX_BYTES = 64 * 1024 * 1024
/** A full backlog closes connections that have not taken their bytes in this time. */
const STALLED_MS = 2_000
/** Waiting tasks resume when the backlog is down to this share of its limit. */
const LOW_SHARE = 0.75
/** At this multiple of the limit, connections are closed even if they have only just stalled. */
const HARD_FACTOR = 4

interface Connection {
  abort(): void
}

type Chunks = readonly Buffer[]

/**
 * Bounds the bytes that slow connections have not taken yet. Each holds one write, and bytes that
 * several share count once. A closed connection loses nothing, because its client resumes.
 */
export class Backlog {
  readonly #clock: Clock
  readonly #scheduler: Pick<Scheduler, 'add'>
  readonly #maxBytes: number
  /** The pending write of each stalled connection, with the oldest first. */
  readonly #held = new Map<Connection, { readonly chunks: Chunks; readonly sinceMs: number }>()
  readonly #shares = new Map<Chunks, { readonly bytes: number; holders: number }>()
  readonly #waiting = new Set<Task>()
  #bytes = 0
  #timer: Timer | undefined

  constructor(clock: Clock, scheduler: Pick<Scheduler, 'add'>, maxBytes = MAX_BYTES) {
    this.#clock = clock
    this.#scheduler = scheduler
    this.#maxBytes = maxBytes
  }

  /** Returns whether a task may write unshared bytes. If not, the task is run once it may. */
  hasRoomFor(task: Task): boolean {
    if (this.#bytes < this.#maxBytes) return true
    this.#waiting.add(task)
    return false
  }

  hold(connection: Connection, chunks: Chunks): void {
    if (this.#held.has(connection)) return
    this.#held.set(connection, { chunks, sinceMs: this.#clock.monotonicMs() })
    const share = this.#shares.getOrInsertComputed(chunks, () => ({
      bytes: chunks.reduce((sum, { length }) => sum + length, 0),
      holders: 0,
    }))
    if (share.holders++ === 0) this.#bytes += share.bytes
    this.#closeOldest(this.#maxBytes * HARD_FACTOR, 0)
    if (this.#bytes >= this.#maxBytes) this.#watch()
  }

  release(connection: Connection): void {
    const chunks = this.#held.get(connection)?.chunks
    const share = chunks && this.#shares.get(chunks)
    this.#held.delete(connection)
    if (chunks === undefined || share === undefined || --share.holders > 0) return
    this.#shares.delete(chunks)
    this.#bytes -= share.bytes
    if (this.#bytes > this.#maxBytes * LOW_SHARE) return
    this.#timer?.cancel()
    this.#timer = undefined
    for (const task of this.#waiting) this.#scheduler.add(task)
    this.#waiting.clear()
  }

  #watch(): void {
    this.#timer ??= this.#clock.after(STALLED_MS / 8, () => {
      this.#timer = undefined
      this.#closeOldest(this.#maxBytes * LOW_SHARE, STALLED_MS)
      if (this.#bytes > this.#maxBytes * LOW_SHARE) this.#watch()
    })
  }

  #closeOldest(targetBytes: number, minAgeMs: number): void {
    if (this.#bytes <= targetBytes) return
    const latestMs = this.#clock.monotonicMs() - minAgeMs
    for (const [connection, { sinceMs }] of this.#held) {
      if (this.#bytes <= targetBytes || sinceMs > latestMs) return
      this.release(connection)
      connection.abort()
    }
  }
}
