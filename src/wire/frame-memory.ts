/**
 * Counts the request bytes that this process holds outside the shared read scratch: incomplete
 * frames, waiting frames, and frames whose request is still in progress. Bytes that have arrived
 * are always accepted. The owner of the sockets stops reading on `exhausted`, and looks what it may
 * resume on `released`.
 */
export class FrameMemory {
  /** A new limit takes effect with the next charge or release. */
  limitBytes: number
  readonly #exhausted: () => void
  readonly #released: () => void
  #usedBytes = 0
  #isExhausted = false
  #isOverdrawn = false

  constructor(limitBytes: number, exhausted: () => void, released: () => void) {
    this.limitBytes = limitBytes
    this.#exhausted = exhausted
    this.#released = released
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  get isExhausted(): boolean {
    return this.#isExhausted
  }

  /** True while about twice the limit is in use. */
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

  /** Counts bytes no longer. Calls `released` if memory was exhausted. */
  release(bytes: number): void {
    this.#usedBytes -= bytes
    if (!this.#isExhausted) return
    // The margin of an eighth prevents reads from stopping and resuming with every frame.
    const withMarginBytes = this.#usedBytes + this.limitBytes / 8
    this.#isExhausted = withMarginBytes > this.limitBytes
    this.#isOverdrawn &&= withMarginBytes > 2 * this.limitBytes
    this.#released()
  }
}
