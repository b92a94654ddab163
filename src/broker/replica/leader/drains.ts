import type { Clock, Timer } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'

/** How long a planned change of the leader waits for the followers. */
export const DRAIN_MS = 2_000
/** How long the controller may then take to make the change. */
const CHANGE_MS = 2_000
const LOOK_MS = 5

interface DrainedPartition {
  readonly hasFollowers: boolean
  readonly leaderState: {
    readonly remote: { readonly isDrained: boolean; readonly isReporting: boolean } | undefined
  }
  inSyncChanged(): void
}

/**
 * Prepares planned changes of the leader. A draining partition answers acks=1 only when the ISR has
 * the batch. It refuses nothing, since a producer with acks=0 or without retries would lose that.
 */
export class Drains {
  readonly #clock: Clock
  readonly #partitions: () => Iterable<DrainedPartition>
  readonly #some = new Set<object>()
  #areAll = false
  #untilMs = 0
  #timer: Timer | undefined

  constructor(clock: Clock, partitions: () => Iterable<DrainedPartition>) {
    this.#clock = clock
    this.#partitions = partitions
  }

  includes(partition: object): boolean {
    return this.#timer !== undefined && (this.#areAll || this.#some.has(partition))
  }

  /** Lets one partition drain for the time that a change takes. */
  add(partition: object): void {
    this.#some.add(partition)
    this.#extend(CHANGE_MS)
  }

  /**
   * Resolves when the followers have all that was acknowledged and the controller all reports, or
   * after `DRAIN_MS`. All partitions go on draining for `changeMs`.
   */
  async drainAll(changeMs = CHANGE_MS, mayHaveController?: () => Promise<boolean>): Promise<void> {
    const deadlineMs = this.#clock.monotonicMs() + DRAIN_MS
    let [awaitsReports, ask] = [true, mayHaveController]
    const isReporting = (it: DrainedPartition) =>
      awaitsReports && it.leaderState.remote?.isReporting
    for (let waiting = [...this.#partitions()]; ; await pause(this.#clock, LOOK_MS)) {
      this.#areAll = true
      this.#extend(changeMs)
      waiting = waiting.filter(
        (it) => isReporting(it) || it.leaderState.remote?.isDrained === false,
      )
      if (ask !== undefined && waiting.some(isReporting)) {
        void ask().then((may) => {
          awaitsReports = may
        })
        ask = undefined
      }
      if (waiting.length === 0 || this.#clock.monotonicMs() >= deadlineMs) return
    }
  }

  stop(): void {
    this.#timer?.cancel()
  }

  #extend(forMs: number): void {
    this.#untilMs = Math.max(this.#untilMs, this.#clock.monotonicMs() + forMs)
    this.#timer ??= this.#clock.after(forMs, () => this.#expire())
  }

  #expire(): void {
    const leftMs = this.#untilMs - this.#clock.monotonicMs()
    const draining = leftMs > 0 ? [] : [...this.#partitions()].filter((it) => this.includes(it))
    this.#timer = leftMs > 0 ? this.#clock.after(leftMs, () => this.#expire()) : undefined
    if (leftMs > 0) return
    this.#areAll = false
    this.#some.clear()
    for (const partition of draining) if (partition.hasFollowers) partition.inSyncChanged()
  }
}
