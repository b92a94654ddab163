import { MINUTE_MS } from '../../config/keys/row.ts'
import type { Clock, Logger } from '../../env/env.ts'
import { ObjectStoreError } from '../../env/object-store.ts'
import type { TieringTask } from './tiering-task.ts'

/** How often the log says that uploads are behind, and how long they may be without an error. */
const REPORT_MS = MINUTE_MS

/**
 * Tells the operator about trouble with the bucket: once when a kind of failure begins, at
 * intervals while it lasts, and when it has ended. All partitions share these lines.
 */
export class UploadReport {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #tasks: () => Iterable<TieringTask>
  readonly #toldKinds = new Set<string>()
  /** When trouble was last logged, or undefined while all is well. */
  #toldMs: number | undefined

  constructor(clock: Clock, logger: Logger, tasks: () => Iterable<TieringTask>) {
    this.#clock = clock
    this.#logger = logger
    this.#tasks = tasks
  }

  failed(error: Error, where: object): void {
    const kind = error instanceof ObjectStoreError ? error.failure : error.name
    if (this.#toldKinds.has(kind)) return
    this.#toldKinds.add(kind)
    this.#toldMs = this.#clock.monotonicMs()
    const mayPass = kind === 'unavailable' || kind === 'condition'
    this.#logger[mayPass ? 'warn' : 'error'](
      { reason: error.message, ...where, ...this.#lag() },
      'tiered storage has failed, and is retried: records stay on the disk until the bucket has them',
    )
  }

  /**
   * Logs whether uploads are behind. Must be called periodically. `ofDeletion` is the failure to
   * delete a topic, while it lasts.
   */
  check(ofDeletion: Error | undefined): void {
    const nowMs = this.#clock.monotonicMs()
    const behind = [...this.#tasks()].filter(
      ({ failure, dueSinceMs = nowMs }) => failure !== undefined || nowMs - dueSinceMs >= REPORT_MS,
    )
    if (behind.length === 0 && ofDeletion === undefined) {
      if (this.#toldMs !== undefined) this.#logger.info({}, 'tiered storage has caught up')
      this.#toldMs = undefined
      this.#toldKinds.clear()
      return
    }
    if (this.#toldMs !== undefined && nowMs - this.#toldMs < REPORT_MS) return
    this.#toldMs = nowMs
    const worst = behind.find(({ failure }) => failure !== undefined) ?? behind[0]
    const { topic, index: partition } = worst?.remote.partition ?? {}
    const reason = (worst?.failure ?? ofDeletion)?.message
    const fields = { partitions: behind.length, ...this.#lag(), topic, partition, reason }
    this.#logger.warn(fields, 'uploads are behind')
  }

  #lag(): { lagBytes: number; lagSegments: number; lagSeconds: number } {
    const sum = { lagBytes: 0, lagSegments: 0, lagSeconds: 0 }
    for (const { lag } of this.#tasks()) {
      sum.lagBytes += lag?.bytes ?? 0
      sum.lagSegments += lag?.segments ?? 0
      sum.lagSeconds = Math.max(sum.lagSeconds, Math.round((lag?.ms ?? 0) / 1_000))
    }
    return sum
  }
}
