/** The task's status: counts of the records that the config has it skip, and its warnings. */
import { getOrMake } from '../../../../base/get-or-make.ts'
import type { TaskContext } from '../../plugins/task.ts'
import type { Ready } from './draft.ts'
import { shown } from './names.ts'
import { WARNINGS, type Warn, type Warning } from './warnings.ts'

/** The limit for the column names in one warning. A status that is too long is left out whole. */
const MAX_CHARACTERS = 1_500
const MORE = 'and more'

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
  readonly #warned = new Map<Warning, Set<string>>()

  constructor(context: TaskContext) {
    this.#context = context
  }

  add(done: Ready['entries'], unmatched: number): void {
    for (const { outcome } of done) {
      if (outcome === 'delete') this.#skip('skippedDeletes', 1)
      else if (outcome === 'truncate') this.#skip('skippedTruncates', 1)
    }
    if (unmatched > 0) this.#skip('updatesWithoutRow', unmatched)
    this.#report()
  }

  /** Adds a warning about a column to the status, where it stays until the task ends. */
  readonly warn: Warn = (table, name, warning) => this.#warn(`${table.sql}.${shown(name)}`, warning)

  warnOfTopic(topic: string, warning: Warning): void {
    this.#warn(`the topic ${topic}`, warning)
  }

  #warn(column: string, warning: Warning): void {
    const columns = getOrMake(this.#warned, warning, () => new Set())
    if (columns.has(column) || columns.has(MORE)) return
    columns.add(JSON.stringify([...columns, column]).length > MAX_CHARACTERS ? MORE : column)
    this.#context.logger.warn({ column }, WARNINGS[warning])
    this.#report()
  }

  #report(): void {
    const counts = Object.fromEntries(Object.entries(this.#counts).filter(([, count]) => count > 0))
    const warnings = Array.from(
      this.#warned,
      ([warning, columns]) => `In ${[...columns].join(', ')}: ${WARNINGS[warning]}`,
    )
    if (warnings.length > 0) this.#context.report({ warnings, ...counts })
    else if (Object.keys(counts).length > 0) this.#context.report(counts)
  }

  #skip(kind: keyof typeof WHY_SKIPPED, count: number): void {
    if (this.#counts[kind] === 0) this.#context.logger.warn({}, WHY_SKIPPED[kind])
    this.#counts[kind] += count
  }
}
