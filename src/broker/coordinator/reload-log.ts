import { errorName, KafkaError } from '#protocol'
import type { Clock, Logger, Timer } from '../../env/env.ts'

/** How long failures are collected before the first message. */
const GATHER_MS = 200
/** Interval of further messages while the failures last. */
const REMIND_MS = 60_000
const MAX_NAMED_PARTITIONS = 20

/**
 * Logs partitions whose state was lost and is being loaded again. When a log directory fails, all
 * its partitions lose their state at once, and each retries every second. They share one log
 * message, and one more each minute.
 */
export class ReloadLog {
  readonly #clock: Clock
  readonly #logger: Logger
  /** Partitions that have not recovered yet, with the reason. */
  readonly #failing = new Map<number, unknown>()
  /** Number of partitions that have recovered since the last message. */
  #recovered = 0
  /** True if the last message reported partitions that had not recovered. */
  #told = false
  #timer: Timer | undefined
  /** The time before which no message is logged, so that one reload after another shares one. */
  #quietUntilMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  failed(partition: number, error: unknown): void {
    this.#failing.set(partition, error)
    if (this.#timer !== undefined) return
    const quietMs = this.#quietUntilMs - this.#clock.monotonicMs()
    this.#timer = this.#clock.after(Math.max(GATHER_MS, quietMs), () => this.#tell())
  }

  loaded(partition: number): void {
    if (!this.#failing.delete(partition)) return
    this.#recovered++
    if (this.#told && this.#failing.size === 0) this.#tell()
  }

  /** Called when this broker no longer coordinates the partition. */
  forget(partition: number): void {
    this.#failing.delete(partition)
    if (this.#failing.size === 0 && this.#recovered === 0) this.stop()
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#failing.clear()
    this.#recovered = 0
    this.#told = false
  }

  #tell(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    const recovered = this.#recovered
    this.#recovered = 0
    this.#told = this.#failing.size > 0
    if (this.#told) {
      this.#logger.warn(this.#facts(), 'coordinator state cannot be loaded; retrying')
      this.#timer = this.#clock.after(REMIND_MS, () => this.#tell())
    } else if (recovered > 0) {
      this.#quietUntilMs = this.#clock.monotonicMs() + REMIND_MS
      this.#logger.warn({ recovered }, 'coordinator state is out of date and is loaded again')
    }
  }

  #facts(): object {
    const partitions = [...this.#failing.keys()].sort((a, b) => a - b)
    const error = this.#failing.get(partitions[0]!)
    const facts = {
      count: partitions.length,
      partitions: partitions.slice(0, MAX_NAMED_PARTITIONS),
    }
    // Errors of the storage are known by name. Anything else is a bug, whose stack trace is needed.
    return error instanceof KafkaError
      ? { ...facts, reason: errorName(error.code) }
      : { ...facts, err: error }
  }
}
