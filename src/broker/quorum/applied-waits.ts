import type { Clock, Timer } from '../../env/env.ts'
import type { LeaderState } from './leader-state.ts'

/**
 * A node that has been silent for this long is not waited for. This is the time of two fetches
 * without news.
 */
const SILENT_MS = 1_000
const MAX_WAIT_MS = 500

interface Wait {
  readonly offset: number
  readonly resolve: () => void
  readonly timer: Timer
}

export class AppliedWaits {
  readonly #clock: Clock
  /** Returns the leader's state, or undefined while another node leads; nothing is awaited then. */
  readonly #leader: () => LeaderState | undefined
  readonly #waits = new Set<Wait>()

  constructor(clock: Clock, leader: () => LeaderState | undefined) {
    this.#clock = clock
    this.#leader = leader
  }

  /**
   * Resolves when all nodes have applied everything below `offset`, or when the wait has taken too
   * long.
   */
  async until(offset: number): Promise<void> {
    if (this.#isDone(offset)) return
    await new Promise<void>((resolve) => {
      const timer = this.#clock.after(MAX_WAIT_MS, () => this.#end(wait))
      const wait: Wait = { offset, resolve, timer }
      this.#waits.add(wait)
    })
  }

  /** Called when a replica has fetched, or this node has stopped leading. */
  progressed(): void {
    for (const wait of this.#waits) if (this.#isDone(wait.offset)) this.#end(wait)
  }

  close(): void {
    for (const wait of this.#waits) this.#end(wait)
  }

  #isDone(offset: number): boolean {
    const sinceMs = this.#clock.monotonicMs() - SILENT_MS
    return this.#leader()?.isAppliedEverywhere(offset, sinceMs) ?? true
  }

  #end(wait: Wait): void {
    wait.timer.cancel()
    this.#waits.delete(wait)
    wait.resolve()
  }
}
