import type { Clock, Timer } from '../../../env/env.ts'

/** The most folders removed at a time. Thousands would delay all other work on the disk. */
const MAX_REMOVERS = 2
const RETRY_MS = 10_000

/** Removes the folders of deleted logs in the background. */
export class FolderRemover {
  readonly #clock: Clock
  readonly #removeFolder: (name: string) => Promise<void>
  readonly #removable = new Set<string>()
  readonly #delayed = new Map<string, Timer>()
  #removers = 0
  #isClosed = false

  /** `removeFolder` must handle its own errors. */
  constructor(clock: Clock, removeFolder: (name: string) => Promise<void>) {
    this.#clock = clock
    this.#removeFolder = removeFolder
  }

  close(): void {
    this.#isClosed = true
  }

  removeAfter(delayMs: number, name: string): void {
    const timer = this.#clock.after(delayMs, () => this.remove(name))
    this.#delayed.set(name, timer)
  }

  retryLater(name: string): void {
    this.removeAfter(RETRY_MS, name)
  }

  endDelays(): void {
    for (const name of this.#delayed.keys()) this.remove(name)
  }

  /**
   * Removes the folder of a deleted log. If a power cut brings it back, the next start removes it
   * again.
   */
  remove(name: string): void {
    this.#delayed.get(name)?.cancel()
    this.#delayed.delete(name)
    this.#removable.add(name)
    if (this.#removers < MAX_REMOVERS) void this.#removeInTurn()
  }

  async #removeInTurn(): Promise<void> {
    this.#removers++
    for (const name of this.#removable) {
      // After a shutdown the next start removes the rest. By then the directory may be gone or
      // belong to another broker.
      if (this.#isClosed) break
      this.#removable.delete(name)
      await this.#removeFolder(name)
    }
    this.#removers--
  }
}
