import type { Clock, Logger } from '../env/env.ts'

const FIRST_REPORT_MS = 1_000
const NEXT_REPORT_MS = 5_000
const MIB = 1024 * 1024

/** Logs the progress of a long start: after one second, and then every five seconds. */
export class StartProgress {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #logger: Pick<Logger, 'info'>
  #nextReportMs: number

  constructor(clock: Pick<Clock, 'monotonicMs'>, logger: Pick<Logger, 'info'>) {
    this.#clock = clock
    this.#logger = logger
    this.#nextReportMs = clock.monotonicMs() + FIRST_REPORT_MS
  }

  /** `checkedBytes` counts the log data that was read and checked, as after a crash. */
  report(step: string, done: number, total: number, checkedBytes: number): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs < this.#nextReportMs) return
    this.#nextReportMs = nowMs + NEXT_REPORT_MS
    const checked = checkedBytes > 0 ? { checkedMiB: Math.round(checkedBytes / MIB) } : {}
    this.#logger.info({ step, done, total, ...checked }, 'starting')
  }
}
