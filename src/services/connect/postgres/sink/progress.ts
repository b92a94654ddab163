/** The task's status: counts of the records that the config has it skip, and its notices. */

import { RESTART } from '../../../notices/choices.ts'
import { type Notice, noticeOf } from '../../../notices/notice.ts'
import type { SinkContext } from '../../plugins/task.ts'
import type { Ready } from './draft.ts'
import { shown } from './names.ts'
import type { Change } from './target.ts'
import { isChange } from './translator.ts'
import { WARNINGS, type Warn, type Warning } from './warnings.ts'

/** The limit for the column names in one warning. */
const MAX_CHARACTERS = 1_500
const MORE = 'and more'

const WHY_SKIPPED = {
  skippedDeletes: 'deletes are skipped: set delete.enabled=true to apply them',
  skippedTruncates: 'truncates are skipped: set truncate.enabled=true to apply them',
  updatesWithoutRow: 'updates of missing rows are skipped: set insert.mode=upsert to add the rows',
} as const

export class Progress {
  /** The topics with several partitions, as far as the task has opened them. */
  readonly partitionedTopics = new Set<string>()
  readonly #context: SinkContext
  readonly #counts = {
    skippedDeletes: 0,
    skippedTruncates: 0,
    updatesWithoutRow: 0,
  }
  readonly #warned = new Map<Warning, Set<string>>()
  #notices: Notice[] = []

  constructor(context: SinkContext) {
    this.#context = context
  }

  /** Notes a committed transaction. `unmatched` counts its updates that have found no row. */
  add(done: Ready['entries'], unmatched: number, unlisted = 0): void {
    let changes = unlisted
    for (const { outcome } of done) {
      if (isChange(outcome)) changes++
      if (outcome === 'delete') this.#skip('skippedDeletes', 1)
      else if (outcome === 'truncate') this.#skip('skippedTruncates', 1)
      else if (isChange(outcome) && this.isUnordered(outcome))
        this.warn(outcome.table, null, 'unorderedTruncate')
    }
    this.#context.countWritten(changes - unmatched)
    if (unmatched > 0) this.#skip('updatesWithoutRow', unmatched)
    this.#report()
  }

  /** Whether a change is a truncate that has no order with the other changes of its topic. */
  isUnordered({ truncatedBy }: Change): boolean {
    return truncatedBy !== undefined && this.partitionedTopics.has(truncatedBy)
  }

  readonly warn: Warn = ({ sql }, column, warning) =>
    this.#warn(column === null ? sql : `${sql}.${shown(column)}`, warning)

  warnOfTables(warning: Warning): void {
    this.#warn('its tables', warning)
  }

  warnOfTopic(topic: string, warning: Warning): void {
    this.#warn(`the topic ${topic}`, warning)
  }

  #warn(column: string, warning: Warning): void {
    const places = this.#warned.getOrInsertComputed(warning, () => new Set())
    if (places.has(column) || places.has(MORE)) return
    places.add(JSON.stringify([...places, column]).length > MAX_CHARACTERS ? MORE : column)
    this.#context.logger.warn({ column }, WARNINGS[warning][1])
    this.#notices = Array.from(this.#warned, (entry) => this.#noticeOf(...entry))
    this.#report()
  }

  #noticeOf(warning: Warning, places: ReadonlySet<string>): Notice {
    const [kind, text, choice] = WARNINGS[warning]
    const subject = [...places].join(', ')
    return noticeOf(kind, {
      subject,
      text: `In ${subject}: ${text}`,
      choices: choice ? [choice, RESTART] : [],
      until: 'you restart, stop or change the connector',
    })
  }

  #report(): void {
    const counts = Object.fromEntries(Object.entries(this.#counts).filter(([, count]) => count > 0))
    if (this.#notices.length > 0) this.#context.report({ notices: this.#notices, ...counts })
    else if (Object.keys(counts).length > 0) this.#context.report(counts)
  }

  #skip(kind: keyof typeof WHY_SKIPPED, count: number): void {
    if (this.#counts[kind] === 0) this.#context.logger.warn({}, WHY_SKIPPED[kind])
    this.#counts[kind] += count
  }
}
