/** Counts the records that the config has the sink skip, so that none vanishes unseen. */
import type { TaskContext } from '../../plugins/task.ts'
import type { Bisected } from './bisect.ts'

const WHY_SKIPPED = {
  skippedDeletes: 'deletes are skipped: set delete.enabled=true to apply them',
  skippedTruncates: 'truncates are skipped: set truncate.enabled=true to apply them',
  updatesWithoutRow: 'updates of missing rows are skipped: set insert.mode=upsert to add the rows',
} as const

export class Progress {
  readonly #context: TaskContext
  readonly #counts = {
    skippedDeletes: 0,
    skippedTruncates: 0,
    updatesWithoutRow: 0,
  }

  constructor(context: TaskContext) {
    this.#context = context
  }

  add({ done, unmatched }: Bisected): void {
    for (const { outcome } of done) {
      if (outcome === 'delete') this.#skip('skippedDeletes', 1)
      else if (outcome === 'truncate') this.#skip('skippedTruncates', 1)
    }
    if (unmatched > 0) this.#skip('updatesWithoutRow', unmatched)
    const counted = Object.entries(this.#counts).filter(([, count]) => count > 0)
    if (counted.length > 0) this.#context.report(Object.fromEntries(counted))
  }

  #skip(kind: keyof typeof WHY_SKIPPED, count: number): void {
    if (this.#counts[kind] === 0) this.#context.logger.warn({}, WHY_SKIPPED[kind])
    this.#counts[kind] += count
  }
}
