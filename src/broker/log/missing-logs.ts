import { findMissingDirectories, forgetMissingDirectories } from './known-directories.ts'
import type { LogEnv } from './log-context.ts'
import type { LogDirectory } from './log-directory.ts'

/**
 * Tracks the logs that were not found at a start at which a log directory was offline or missing.
 * Their records may be in that directory, so they are out of reach, not gone.
 */
export class MissingLogs {
  readonly #env: LogEnv
  readonly #directories: readonly LogDirectory[]
  /**
   * A configured directory is `offline`, or one of an earlier start is `missing` or empty.
   * Undefined if all are there.
   */
  #lackedDirectory: 'offline' | 'missing' | undefined
  #isStarting = true
  /** The topic id of each log that may be in an offline or missing directory, by folder name. */
  readonly #outOfReach = new Map<string, string>()

  constructor(env: LogEnv, directories: readonly LogDirectory[]) {
    this.#env = env
    this.#directories = directories
  }

  /** Finds out whether a log directory is offline or missing. Must precede `isOutOfReach`. */
  async lookForDirectories(): Promise<void> {
    if (this.#directories.some(({ offline }) => offline !== undefined)) {
      this.#lackedDirectory = 'offline'
      return
    }
    const missing = await findMissingDirectories(this.#env, this.#directories)
    if (missing.length === 0) return
    this.#lackedDirectory = 'missing'
    const reason = 'log directories of earlier starts are missing; their disks may not be mounted'
    this.#env.logger.error({ directories: missing }, reason)
  }

  /**
   * Reports whether a log that does not exist may be in a lacking directory. A later topic of the
   * same name cannot have records there. `mayBeLost`: as in `LogManager.create`.
   */
  isOutOfReach(folder: string, topicId: string, mayBeLost: boolean): boolean {
    const lacked = this.#lackedDirectory
    if (lacked === undefined || (lacked === 'missing' && mayBeLost)) return false
    if (this.#isStarting && !this.#outOfReach.has(folder)) this.#outOfReach.set(folder, topicId)
    return this.#outOfReach.get(folder) === topicId
  }

  giveUp(folder: string): void {
    this.#outOfReach.delete(folder)
  }

  /**
   * Called when `isOutOfReach` has been asked about all partitions that this broker had at its
   * start.
   */
  async started(): Promise<void> {
    this.#isStarting = false
    if (this.#lackedDirectory === 'missing' && this.#outOfReach.size === 0) {
      await forgetMissingDirectories(this.#env, this.#directories)
    }
  }
}
