import type { Clock, StartThread, Thread, Timer } from '../../../env/env.ts'
import type { AppendRules } from '../append-check.ts'
import { copyShared, type FromThread, type ToThread } from './messages.ts'

/** An idle thread ends after this time, which frees its memory. */
export const IDLE_MS = 60_000
/** Holds a batch of the default `max.message.bytes`. Pages that are never used cost nothing. */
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

  /** Calls `done` once, and never at once. After an error, the next batch starts a new thread. */
  check(batch: Buffer, rules: AppendRules, done: (outcome: FromThread | Error) => void): void {
    this.#idleTimer?.cancel()
    this.#done = done
    try {
      this.#thread ??= this.#start(
        // All messages come from `thread.ts`.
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
    // A reply may still arrive after the end.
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
