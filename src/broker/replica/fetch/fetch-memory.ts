import type { BrokerConfig } from '../../../config/broker-config.ts'
import type { NodeMemory } from '../../../config/node-memory.ts'
import type { Clock } from '../../../env/env.ts'

/** Once fetches hold this many bytes, responses send from the log's files wherever they can. */
const MUCH_BYTES = 64 * 1024 * 1024
/** What is reserved for a fetch while the memory is full: a batch of the default size limit. */
const RESERVED_BYTES = 1024 * 1024
/** A fetch is small if its partition has no more than this left to read. */
export const SMALL_BYTES = 64 * 1024

/** After this wait, a client must ask again to show that it has not stalled meanwhile. */
const STALE_MS = 1_000
/** Memory counts as awaited for this long after a fetch was sent away, which spans a sweep. */
const SENT_AWAY_MS = 2_000

const KEY = 'ottla.fetch.memory.max.bytes'

/** A reader is new after the first fetch of its connection, and known after many. */
export type FetchKind = 'small' | 'first' | 'of a new reader' | 'of a known reader'

interface Line {
  /** Its fetches wait while this much memory is in use. */
  readonly fromBytes: number
  readonly reservedBytes: number
  readonly waiting: (() => void)[]
  isTurnOfNewest: boolean
}

/**
 * Counts the bytes that fetches have read and not yet answered with. Each may ask for 55 MiB, and
 * hundreds may read at once.
 */
export class FetchMemory {
  readonly #clock: Clock
  readonly #memory: NodeMemory
  /**
   * A crowd that reads nothing fills the memory only up to the limit of its own line, and stops no
   * line with a higher one. Waiting keeps the server from closing slow readers.
   */
  readonly #lines: Readonly<Record<FetchKind, Line>>
  #waitingCount = 0
  #awaitedUntilMs = -Infinity
  #isAdmitting = false
  #usedBytes = 0
  #unsentBytes = 0

  constructor(config: BrokerConfig, clock: Clock) {
    this.#clock = clock
    this.#memory = config.memory
    const lineAt = (share: number, reservedBytes: number): Line => ({
      fromBytes: share * config.memory.maxUnreadBytes,
      reservedBytes,
      waiting: [],
      isTurnOfNewest: false,
    })
    this.#lines = {
      small: lineAt(1, SMALL_BYTES),
      first: lineAt(3 / 8, RESERVED_BYTES),
      'of a new reader': lineAt(5 / 8, RESERVED_BYTES),
      'of a known reader': lineAt(7 / 8, RESERVED_BYTES),
    }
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
    return this.#waitingCount > 0 || this.#clock.monotonicMs() < this.#awaitedUntilMs
  }

  /** As `isFull`, but the first fetch of a connection stops earlier: its client may never read. */
  isFullFor(isFirst = false): boolean {
    return this.isFull || (isFirst && !this.#hasRoom(this.#lines.first))
  }

  #hasRoom({ fromBytes }: Line): boolean {
    return this.#usedBytes + this.#unsentBytes < this.#memory.shareOf(KEY) * fromBytes
  }

  /**
   * Must precede the first read into memory for a client, which gets a whole batch whatever the
   * limit. Returns a promise if the fetch has to wait for its turn. That resolves to false if the
   * fetch is sent away without records, which happens only with `mayBeEmpty`. A client that reads
   * then asks again at once, and one that has stalled takes no memory.
   */
  reserveFor(
    fetch: { heldBytes: number },
    kind: FetchKind,
    mayBeEmpty = false,
  ): Promise<boolean> | undefined {
    const line = this.#lines[kind]
    if (fetch.heldBytes > 0 || (!this.isFull && this.#hasRoom(line))) return undefined
    const reserve = () => {
      fetch.heldBytes += line.reservedBytes
      this.take(line.reservedBytes)
    }
    if (this.#hasRoom(line) && line.waiting.length === 0) return void reserve()
    const sinceMs = this.#clock.monotonicMs()
    if (mayBeEmpty && kind === 'first') {
      this.#awaitedUntilMs = sinceMs + SENT_AWAY_MS
      return Promise.resolve(false)
    }
    this.#waitingCount++
    return new Promise((resolve) =>
      line.waiting.push(() => {
        const isStale = mayBeEmpty && this.#clock.monotonicMs() - sinceMs >= STALE_MS
        if (!isStale) reserve()
        resolve(!isStale)
      }),
    )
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
    if (this.#isAdmitting || this.#waitingCount === 0) return
    this.#isAdmitting = true
    this.#clock.endOfTick(() => this.#admit())
  }

  /** Takes from both ends of a line in turn, so that a newcomer does not wait for a whole crowd. */
  #admit(): void {
    this.#isAdmitting = false
    for (const line of Object.values(this.#lines)) {
      while (line.waiting.length > 0 && this.#hasRoom(line)) {
        const admit = line.isTurnOfNewest ? line.waiting.pop()! : line.waiting.shift()!
        line.isTurnOfNewest = !line.isTurnOfNewest
        this.#waitingCount--
        admit()
      }
    }
  }
}
