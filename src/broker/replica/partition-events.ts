import type { Clock, Logger, Timer } from '../../env/env.ts'
import { folderName } from '../log/segments/file-names.ts'

/** A summary is written once nothing has been added to it for this long. */
const QUIET_MS = 1_000
/** A summary that keeps growing is written after this many times `QUIET_MS`, to show progress. */
const MAX_INTERVALS = 10
const MAX_EXAMPLES = 3

type Level = 'info' | 'warn' | 'error'

interface Summary {
  readonly level: Level
  readonly message: string
  readonly fields: object
  readonly names: Set<string>
  intervals: number
  hasGrown: boolean
}

/**
 * Logs what happens to many partitions at once, as when a broker stops or returns: one line with
 * their number and a few of their names.
 */
export class PartitionEvents {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #summaries = new Map<string, Summary>()
  #timer: Timer | undefined
  #isStopped = false

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /** Notes an event. Partitions with the same message and fields share a line in the log. */
  add(
    level: Level,
    { topic, index }: { readonly topic: string; readonly index: number },
    fields: object,
    message: string,
  ): void {
    if (this.#isStopped || !this.#logger.isLevelEnabled(level)) return
    const summary = this.#summaries.getOrInsertComputed(message + JSON.stringify(fields), () => {
      return { level, message, fields, names: new Set<string>(), intervals: 0, hasGrown: true }
    })
    summary.names.add(folderName(topic, index))
    summary.hasGrown = true
    this.#writeLater()
  }

  /** Writes the pending summaries, and ignores further events. */
  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    for (const [key, summary] of this.#summaries) this.#write(key, summary)
  }

  #writeLater(): void {
    this.#timer ??= this.#clock.after(QUIET_MS, () => {
      this.#timer = undefined
      for (const [key, summary] of this.#summaries) {
        if (!summary.hasGrown || ++summary.intervals >= MAX_INTERVALS) this.#write(key, summary)
        summary.hasGrown = false
      }
      if (this.#summaries.size > 0) this.#writeLater()
    })
  }

  #write(key: string, { level, message, fields, names }: Summary): void {
    this.#summaries.delete(key)
    const examples = [...names].slice(0, MAX_EXAMPLES)
    this.#logger[level]({ ...fields, partitions: names.size, examples }, message)
  }
}
