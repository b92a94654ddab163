import { FrameMemory } from '../../wire/frame-memory.ts'
import type { Connection } from './connection.ts'

/** Connections that resume reading per turn once memory is available again. */
const RESUMED_PER_TURN = 16
/** After this many calls of `sweep`, usually one a second, a lack of memory counts as lasting. */
const SWEEPS_OF_HIGH_LOAD = 3

/**
 * Stops reading from all sockets while the request bytes held exceed their limit, and resumes them
 * oldest first. Clients that have nothing in progress may go on, until twice the limit is held.
 *
 * If incomplete frames alone filled the memory, none of it would ever be released. So while reading
 * is stopped, connections whose frame has memory left continue, and so does the one whose frame
 * began first, until that frame is complete or its deadline closes the connection. The limit is
 * therefore exceeded by one frame at most.
 */
export class ReadThrottle {
  readonly memory: FrameMemory
  readonly #connections: ReadonlySet<Connection>
  readonly #nextTurn: (run: () => void) => void
  /** The connections that are paused for lack of memory, in the order in which they will resume. */
  #paused = new Set<Connection>()
  #favourite: Connection | undefined
  #sweepsSinceStop = 0

  constructor(
    limitBytes: number,
    connections: ReadonlySet<Connection>,
    nextTurn: (run: () => void) => void,
  ) {
    this.#connections = connections
    this.#nextTurn = nextTurn
    this.memory = new FrameMemory(
      limitBytes,
      () => this.#stop(),
      () => this.#resumeSome(),
    )
  }

  /** True if memory has been exhausted for some seconds. */
  get staysExhausted(): boolean {
    return this.memory.isExhausted && this.#sweepsSinceStop >= SWEEPS_OF_HIGH_LOAD
  }

  opened(connection: Connection): void {
    if (!this.memory.isExhausted) return
    this.#paused.add(connection)
    connection.pauseForMemory()
  }

  frameCompleted(connection: Connection): void {
    if (connection !== this.#favourite) return
    this.#favourite = undefined
    if (!this.memory.isExhausted) return
    this.opened(connection)
    this.#letOneRead()
  }

  gone(connection: Connection): void {
    this.#paused.delete(connection)
    if (connection !== this.#favourite) return
    this.#favourite = undefined
    if (this.memory.isExhausted) this.#letOneRead()
  }

  #stop(): void {
    const oldestFirst = [...this.#connections].sort(
      (one, other) => one.partialSinceMs - other.partialSinceMs,
    )
    this.#paused = new Set(oldestFirst)
    for (const connection of oldestFirst) connection.pauseForMemory()
    this.#letOneRead()
  }

  /**
   * Frees memory while it is exhausted, and makes sure that one incomplete frame is being read.
   * Must be called regularly, because there may have been no such frame when reading stopped, or
   * the chosen connection may have stopped for another reason.
   */
  sweep(): void {
    if (this.memory.isExhausted && this.#sweepsSinceStop++ > 0) this.#closeLongestWaiting()
    if (!this.memory.isExhausted || this.#favourite?.isReading) return
    if (this.#favourite !== undefined) this.opened(this.#favourite)
    this.#favourite = undefined
    this.#letOneRead()
  }

  /**
   * Closes the connections with the largest waiting requests until such requests hold at most half
   * of the memory, since they may wait forever.
   */
  #closeLongestWaiting(): void {
    const longestFirst = [...this.#connections]
      .filter(({ waitingRequestBytes, client }) => waitingRequestBytes > 0 && !client.isFollower)
      .sort((one, other) => other.waitingRequestBytes - one.waitingRequestBytes)
    let bytes = longestFirst.reduce((sum, each) => sum + each.waitingRequestBytes, 0)
    for (const connection of longestFirst) {
      if (bytes <= this.memory.limitBytes / 2) return
      const { waitingRequestBytes } = connection
      bytes -= waitingRequestBytes
      connection.close('a long request waits for too much memory', { waitingRequestBytes })
    }
  }

  #letOneRead(): void {
    for (const connection of this.#paused) {
      if (!connection.isReceivingFrame || connection.isReading) continue
      connection.resumeForMemory()
      if (connection.isReading) {
        this.#paused.delete(connection)
        this.#favourite = connection
        return
      }
      // This connection still does not read: its client takes no responses, or it is closing.
      connection.pauseForMemory()
    }
  }

  readonly #resumeSome = (): void => {
    if (this.memory.isExhausted) return
    this.#sweepsSinceStop = 0
    this.#favourite = undefined
    let resumed = 0
    for (const connection of this.#paused) {
      if (resumed++ === RESUMED_PER_TURN) {
        this.#nextTurn(this.#resumeSome)
        return
      }
      this.#paused.delete(connection)
      connection.resumeForMemory()
    }
  }
}
