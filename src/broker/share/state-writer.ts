import type { ShareKey, ShareState } from './state-records.ts'

/** Reads and writes states; implemented by `ShareCoordinator`. */
export interface StateStore {
  read(key: ShareKey, leaderEpoch: number): Promise<ShareState>
  write(key: ShareKey, state: ShareState): Promise<void>
}

interface Waiter {
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

/**
 * Stores the state of one partition, with one write at a time. Changes during a write are combined
 * in the next one. After a failure, the stored state is unknown, and nothing more is written.
 */
export class StateWriter {
  readonly #write: () => Promise<void>
  readonly #failed: (error: unknown) => void
  /** Callers whose changes are not part of the current write. */
  #waiting: Waiter[] = []
  /** Callers of the current write. */
  #current: Waiter[] = []
  #isWriting = false
  #isDirty = false
  #idle: (() => void)[] = []

  constructor(write: () => Promise<void>, failed: (error: unknown) => void) {
    this.#write = write
    this.#failed = failed
  }

  /** Called after a change. Resolves when it is stored. */
  stored(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject })
      this.changed()
    })
  }

  /** Resolves when the changes so far are stored. It causes no write. */
  storedSoFar(): Promise<void> {
    if (this.#isDirty) return this.stored()
    if (!this.#isWriting) return Promise.resolve()
    return new Promise((resolve, reject) => this.#current.push({ resolve, reject }))
  }

  /** Called after a change that no caller waits for. */
  changed(): void {
    this.#isDirty = true
    if (!this.#isWriting) void this.#writeAll()
  }

  /** Resolves when no write is in progress or pending. */
  whenIdle(): Promise<void> {
    if (!this.#isWriting) return Promise.resolve()
    return new Promise((resolve) => this.#idle.push(resolve))
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true
    // This wait lets one write combine all changes of this turn, possibly by many members.
    await Promise.resolve()
    while (this.#isDirty) {
      this.#isDirty = false
      this.#current = this.#waiting
      this.#waiting = []
      try {
        await this.#write()
        for (const { resolve } of this.#current) resolve()
      } catch (error) {
        this.#isDirty = false
        for (const { reject } of [...this.#current, ...this.#waiting]) reject(error)
        this.#waiting = []
        this.#failed(error)
      }
    }
    this.#isWriting = false
    for (const resolve of this.#idle.splice(0)) resolve()
  }
}
