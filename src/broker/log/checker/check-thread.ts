import type { Clock, StartThread, Thread, Timer } from '../../../env/env.ts'
import type { AppendRules } from '../writing/append-check.ts'
import { copyShared, type FromThread, type ToThread } from './messages.ts'

/** An idle thread ends after this time, which frees its memory. */
export const IDLE_MS = 60_000
/** The least shared memory, which fits a batch of the default size limit. Unused pages are free. */
const MIN_MEMORY_BYTES = 2 * 1024 * 1024

/** One thread that checks one batch at a time. It starts with its first batch. */
export class CheckThread {
  readonly #start: StartThread
  readonly #clock: Clock
  #thread: Thread | undefined
  #shared: Buffer | undefined
  #idleTimer: Timer | undefined
  #done: ((outcome: FromThread | Error) => void) | undefined

  constructor(start: StartThread, clock: Clock) {
    this.#start = start
    this.#clock = clock
  }

  get isBusy(): boolean {
    return this.#done !== undefined
  }

  /** Checks a batch, and calls `done` once, in a later tick. A failed thread is replaced. */
  check(batch: Buffer, rules: AppendRules, done: (outcome: FromThread | Error) => void): void {
    this.#idleTimer?.cancel()
    this.#done = done
    try {
      this.#thread ??= this.#start(
        // The cast is safe, since all messages come from `thread.ts`.
        (message) => this.#replied(message as FromThread),
        (error) => this.end(error),
      )
      let memory: SharedArrayBuffer | undefined
      if (this.#shared === undefined || this.#shared.length < batch.length) {
        memory = new SharedArrayBuffer(Math.max(MIN_MEMORY_BYTES, 2 * batch.length))
        this.#shared = Buffer.from(memory)
      }
      copyShared(batch, this.#shared)
      this.#thread.tell({ memory, sizeBytes: batch.length, rules } satisfies ToThread)
    } catch (cause) {
      this.#clock.endOfTick(() => this.end(new Error('the thread cannot start', { cause })))
    }
  }

  /** Ends the thread. A check in progress fails with `error`. */
  end(error: Error): void {
    this.#idleTimer?.cancel()
    this.#thread?.end()
    this.#thread = undefined
    this.#shared = undefined
    this.#finish(error)
  }

  #replied(reply: FromThread): void {
    // A reply may still arrive after the thread was ended.
    if (!this.isBusy) return
    this.#idleTimer = this.#clock.after(IDLE_MS, () => this.end(new Error('the thread is idle')))
    this.#finish(reply)
  }

  #finish(outcome: FromThread | Error): void {
    const done = this.#done
    this.#done = undefined
    done?.(outcome)
  }
}
