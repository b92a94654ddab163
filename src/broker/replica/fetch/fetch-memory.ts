import type { BrokerConfig } from '../../../config/broker-config.ts'
import type { NodeMemory } from '../../../config/node-memory.ts'
import type { Clock } from '../../../env/env.ts'

/** Once fetches hold this many bytes, responses send from the log's files wherever they can. */
const MUCH_BYTES = 64 * 1024 * 1024
/** What is reserved for a fetch while the memory is full: a batch of the default size limit. */
const RESERVED_BYTES = 1024 * 1024

const KEY = 'ottla.fetch.memory.max.bytes'

interface Line {
  readonly fromBytes: number
  readonly waiting: Set<() => void>
}

/**
 * Counts the bytes that fetches have read and not yet answered with. Each may ask for 55 MiB, and
 * hundreds may read at once.
 */
export class FetchMemory {
  readonly #clock: Clock
  readonly #memory: NodeMemory
  /**
   * The fetches that wait while this much memory is in use: of new connections, and of known readers,
   * whom a crowd that reads nothing must not stop. Waiting keeps the server from closing slow readers.
   */
  readonly #lines: readonly [Line, Line]
  #isAdmitting = false
  #usedBytes = 0
  #unsentBytes = 0

  constructor(config: BrokerConfig, clock: Clock) {
    this.#clock = clock
    this.#memory = config.memory
    const lineAt = (share: number): Line => ({
      fromBytes: share * config.memory.maxUnreadBytes,
      waiting: new Set(),
    })
    this.#lines = [lineAt(5 / 8), lineAt(7 / 8)]
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  /** Memory of responses that clients have not received yet, as counted by the server. */
  get unsentBytes(): number {
    return this.#unsentBytes
  }

  set unsentBytes(bytes: number) {
    this.#unsentBytes = bytes
    this.#admitLater()
  }

  /** True if fetches and unsent responses together have reached the memory limit. */
  get isFull(): boolean {
    return this.#usedBytes + this.#unsentBytes >= this.#memory.bufferBytes(KEY)
  }

  /** True if fetches and unsent responses together hold so much that files should be sent. */
  get isMuch(): boolean {
    return this.isFull || this.#usedBytes + this.#unsentBytes >= MUCH_BYTES
  }

  get isAwaited(): boolean {
    return this.#lines[0].waiting.size + this.#lines[1].waiting.size > 0
  }

  #hasRoom({ fromBytes }: Line): boolean {
    return this.#usedBytes + this.#unsentBytes < this.#memory.shareOf(KEY) * fromBytes
  }

  /**
   * Must precede the first read into memory for a client, which gets a whole batch whatever the
   * limit. Returns a promise if the fetch has to wait for its turn.
   */
  reserveFor(fetch: { heldBytes: number }, isKnownReader = false): Promise<void> | undefined {
    const line = this.#lines[isKnownReader ? 1 : 0]
    if (fetch.heldBytes > 0 || (!this.isFull && this.#hasRoom(line))) return undefined
    const reserve = () => {
      fetch.heldBytes += RESERVED_BYTES
      this.take(RESERVED_BYTES)
    }
    if (this.#hasRoom(line) && line.waiting.size === 0) return void reserve()
    return new Promise((resolve) => line.waiting.add(() => resolve(reserve())))
  }

  take(bytes: number): void {
    this.#usedBytes += bytes
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes
    this.#admitLater()
  }

  /** Waits for the end of the turn, by which completed responses are counted as unsent. */
  #admitLater(): void {
    if (this.#isAdmitting || !this.isAwaited) return
    this.#isAdmitting = true
    this.#clock.endOfTick(() => this.#admit())
  }

  #admit(): void {
    this.#isAdmitting = false
    for (const line of this.#lines) {
      for (const admit of line.waiting) {
        if (!this.#hasRoom(line)) break
        line.waiting.delete(admit)
        admit()
      }
    }
  }
}
