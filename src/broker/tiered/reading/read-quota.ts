import { SerialQueue } from '../../../base/serial-queue.ts'
import type { Clock } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'

/** The longest time before a changed limit takes effect. */
const LIMIT_CHECK_MS = 1_000

/** Limits the bytes per second that are read from the bucket (KIP-956), with a second's burst. */
export class ReadQuota {
  readonly #clock: Clock
  readonly #bytesPerSecond: () => number
  readonly #turns = new SerialQueue()
  #owedBytes = 0
  #countedMs = 0

  constructor(clock: Clock, bytesPerSecond: () => number) {
    this.#clock = clock
    this.#bytesPerSecond = bytesPerSecond
  }

  /** Resolves, in the order of the calls, when the bytes may be read. */
  take(bytes: number): Promise<void> {
    return this.#turns.run(async () => {
      while (!this.tryTake(bytes)) {
        await pause(this.#clock, Math.min(Math.ceil(this.#waitMs()), LIMIT_CHECK_MS))
      }
    })
  }

  tryTake(bytes: number): boolean {
    if (this.#waitMs() > 0) return false
    this.#owedBytes += bytes
    return true
  }

  #waitMs(): number {
    const nowMs = this.#clock.monotonicMs()
    const bytesPerMs = this.#bytesPerSecond() / 1_000
    this.#owedBytes = Math.max(0, this.#owedBytes - (nowMs - this.#countedMs) * bytesPerMs)
    this.#countedMs = nowMs
    return this.#owedBytes / bytesPerMs - 1_000
  }
}
