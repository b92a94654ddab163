import { SerialQueue } from '../../../base/serial-queue.ts'
import { pause } from '../../../env/pause.ts'
import { isRetriable, RETRY_MS } from '../disk-errors.ts'
import type { LogContext } from '../log-context.ts'
import type { LogState } from '../log-state.ts'

/** Runs the operations that remove or replace segments of a log, one at a time. */
export class SegmentChanges extends SerialQueue {
  /** Number of truncations and restarts. */
  cutCount = 0
  /** True while a truncation or a swap of segments waits for disk space or file descriptors. */
  isDelayed = false
  readonly #env: LogContext['env']
  readonly #log: LogState

  constructor({ env }: LogContext, log: LogState) {
    super()
    this.#env = env
    this.#log = log
  }

  /**
   * Retries `work` while it fails for lack of space or file descriptors, until the log is closed or
   * about to be. Used inside a truncation or a swap of segments, which cannot be undone halfway.
   */
  readonly insist = async <T>(work: () => Promise<T>, isStopping = () => false): Promise<T> => {
    const { clock, logger } = this.#env
    for (;;) {
      try {
        return await work()
      } catch (error) {
        const isOver = !this.#log.isOpen && !this.#log.isPaused
        if (!isRetriable(error) || isOver || isStopping()) throw error
        const fields = { err: error, directory: this.#log.directory }
        logger.warn(fields, 'a truncation or segment swap was interrupted; will retry')
      }
      this.isDelayed = true
      await pause(clock, RETRY_MS)
      this.isDelayed = false
    }
  }
}
