import type { Clock } from '../../../env/env.ts'

export interface MemoryLimits {
  /** The limit for packets that were read and are not stored yet. */
  readonly waitingBytes: number
  /** The limit for large packets that have not arrived completely. */
  readonly incompleteBytes: number
  /** How long a packet may stay incomplete while others wait for its memory. */
  readonly patienceMs: number
}

const MEMORY_LIMITS: MemoryLimits = {
  waitingBytes: 64 * 1024 * 1024,
  incompleteBytes: 128 * 1024 * 1024,
  patienceMs: 10_000,
}

/** A packet counts as small if this many of it fit into one client's share of the limit. */
const SMALL_PARTS = 8

export interface Uploader {
  /** Called if the client's packet holds memory for too long. It must close the connection. */
  tooSlow(): void
}

interface Upload {
  bytes: number
  /** After this time, the client may be disconnected to make room for others. */
  dueMs: number
}

/** Counts the memory that the packets of all clients take together. */
export class Memory {
  waitingBytes = 0
  #incompleteBytes = 0
  /** The large packets that are still arriving, oldest first. */
  readonly #uploads = new Map<Uploader, Upload>()
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #limits: MemoryLimits

  constructor(clock: Pick<Clock, 'monotonicMs'>, limits = MEMORY_LIMITS) {
    this.#clock = clock
    this.#limits = limits
  }

  get isFull(): boolean {
    return this.waitingBytes >= this.#limits.waitingBytes
  }

  get incompleteBytes(): number {
    return this.#incompleteBytes
  }

  /**
   * Records how much memory an incomplete packet takes, and returns whether more of it may be read.
   * While the log keeps up, the oldest packet may always go on, or all would wait for each other.
   * Small packets may too, or a few stalled large ones would hold up everybody.
   */
  holds(uploader: Uploader, bytes: number): boolean {
    const nowMs = this.#clock.monotonicMs()
    const { patienceMs } = this.#limits
    const upload = this.#uploads.get(uploader) ?? { bytes: 0, dueMs: nowMs + patienceMs }
    this.#uploads.set(uploader, upload)
    this.#incompleteBytes += bytes - upload.bytes
    upload.bytes = bytes
    const isSmall = bytes * this.#uploads.size * SMALL_PARTS <= this.#limits.incompleteBytes
    if (!this.isFull && (isSmall || this.#makeRoom(uploader, nowMs))) return true
    // The client is not to blame for this wait, so it gets some time once it is read again.
    upload.dueMs = Math.max(upload.dueMs, nowMs + patienceMs / 10)
    return false
  }

  release(uploader: Uploader): void {
    this.#incompleteBytes -= this.#uploads.get(uploader)?.bytes ?? 0
    this.#uploads.delete(uploader)
  }

  #makeRoom(uploader: Uploader, nowMs: number): boolean {
    for (const [oldest, { dueMs }] of this.#uploads) {
      if (oldest === uploader || this.#incompleteBytes <= this.#limits.incompleteBytes) break
      if (nowMs < dueMs) return false
      this.release(oldest)
      oldest.tooSlow()
    }
    return true
  }
}
