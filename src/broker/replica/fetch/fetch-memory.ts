import type { BrokerConfig } from '../../../config/broker-config.ts'

/** Once fetches hold this many bytes, responses send from the log's files wherever they can. */
const MUCH_BYTES = 64 * 1024 * 1024

/**
 * Counts the bytes that fetches have read and not yet answered with. Each may ask for 55 MiB, and
 * hundreds may read at once.
 */
export class FetchMemory {
  readonly #limitBytes: number
  #usedBytes = 0
  /** Memory of responses that clients have not received yet, as counted by the server. */
  unsentBytes = 0

  constructor(config: BrokerConfig) {
    this.#limitBytes = config.get('ottla.fetch.memory.max.bytes')
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  /** True if fetches and unsent responses together have reached the memory limit. */
  get isFull(): boolean {
    return this.#usedBytes + this.unsentBytes >= this.#limitBytes
  }

  /** True if fetches and unsent responses together hold so much that files should be sent. */
  get isMuch(): boolean {
    return this.#usedBytes + this.unsentBytes >= MUCH_BYTES
  }

  take(bytes: number): void {
    this.#usedBytes += bytes
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes
  }
}
