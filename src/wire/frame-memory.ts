/**
 * Counts the request bytes that this process holds outside the shared read scratch: incomplete
 * frames, waiting frames, and frames whose request is still in progress. Bytes that have arrived
 * are always accepted. The owner of the sockets stops reading on `exhausted` and resumes on
 * `relieved`.
 */
export class FrameMemory {
  readonly limitBytes: number
  readonly #exhausted: () => void
  readonly #relieved: () => void
  #usedBytes = 0
  #isExhausted = false
  #isOverdrawn = false

  constructor(limitBytes: number, exhausted: () => void, relieved: () => void) {
    this.limitBytes = limitBytes
    this.#exhausted = exhausted
    this.#relieved = relieved
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  get isExhausted(): boolean {
    return this.#isExhausted
  }

  /** True once twice the limit is in use, until `relieved` is called. */
  get isOverdrawn(): boolean {
    return this.#isOverdrawn
  }

  /** Counts bytes. Calls `exhausted` at the limit, and again at twice the limit. */
  charge(bytes: number): void {
    this.#usedBytes += bytes
    const markBytes = this.#isExhausted ? 2 * this.limitBytes : this.limitBytes
    if (this.#isOverdrawn || this.#usedBytes <= markBytes) return
    this.#isExhausted = true
    this.#isOverdrawn = this.#usedBytes > 2 * this.limitBytes
    this.#exhausted()
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes
    // The margin of an eighth prevents reads from stopping and resuming with every frame.
    if (!this.#isExhausted || this.#usedBytes > this.limitBytes - this.limitBytes / 8) return
    this.#isExhausted = false
    this.#isOverdrawn = false
    this.#relieved()
  }
}
