import type { Chunk } from '#protocol'
import type { Clock } from '../../env/env.ts'
import { STEP_MS, TickQueue } from '../../env/tick-queue.ts'

/** About what a socket takes in a millisecond. */
const SENT_BYTES_PER_MS = 1024 * 1024

/**
 * Handles requests that thousands of clients send at the same moment. All members of a group join
 * when it starts, for example, and each join costs more the more members there are. The event loop
 * reads all sockets before it does anything else, so other clients would wait for the last of them.
 * A few are handled at once, and the rest take turns with other requests.
 */
export class BurstQueue {
  readonly #clock: Clock
  readonly #steps: TickQueue
  #waiting = 0
  /** The time spent on handlers that ran at once in this turn of the event loop. */
  #workedMs = 0
  #sendingMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
    this.#steps = new TickQueue(clock)
  }

  /** Runs a handler, now or later. */
  run<Result>(work: () => Result | Promise<Result>): Result | Promise<Result> {
    if (this.#waiting === 0 && this.#workedMs < STEP_MS) return this.#runNow(work)
    this.#waiting++
    return this.#steps.run(() => {
      this.#waiting--
      const result = work()
      this.#steps.charge(this.#takeSendingMs())
      return result
    })
  }

  /**
   * For a running handler: counts the time that its response will take at the end of the turn.
   * Responses from a cache take no time before that, but gigabytes of them take seconds to send.
   */
  willSend(chunks: readonly Chunk[]): void {
    for (const { length } of chunks) this.#sendingMs += length / SENT_BYTES_PER_MS
  }

  #takeSendingMs(): number {
    const ms = this.#sendingMs
    this.#sendingMs = 0
    return ms
  }

  #runNow<Result>(work: () => Result): Result {
    const startMs = this.#clock.monotonicMs()
    const result = work()
    if (this.#workedMs === 0) this.#clock.endOfTick(this.#endTurn)
    this.#workedMs += this.#clock.monotonicMs() - startMs + this.#takeSendingMs()
    return result
  }

  readonly #endTurn = (): void => {
    this.#workedMs = 0
  }
}
