const MAX_BYTES = 256 * 1024 * 1024

interface Sender {
  /** Closes the connection, and forgets its messages. None of them has been answered. */
  drop(): void
}

/** Bounds the bytes of WebSocket messages that have arrived and are not processed yet. */
export class ReceiveLimit {
  readonly #maxBytes: number
  readonly #held = new Map<Sender, number>()
  #bytes = 0

  constructor(maxBytes = MAX_BYTES) {
    this.#maxBytes = maxBytes
  }

  /** Sets a sender's pending bytes. Beyond the limit, the sender with the most is dropped. */
  set(sender: Sender, bytes: number): void {
    this.#bytes += bytes - (this.#held.get(sender) ?? 0)
    if (bytes === 0) this.#held.delete(sender)
    else this.#held.set(sender, bytes)
    if (this.#bytes <= this.#maxBytes) return
    const [largest] = [...this.#held].reduce((one, other) => (other[1] > one[1] ? other : one))
    this.set(largest, 0)
    largest.drop()
  }
}
