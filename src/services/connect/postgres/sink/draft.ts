import type { SinkRecord } from '../../data/record.ts'
import { hasNewKey } from './key-changes.ts'
import { Planner } from './plan.ts'
import { type Query, queryOf } from './queries.ts'
import type { TargetTables } from './targets.ts'
import type { TranslatedRecord, Translator } from './translator.ts'

export interface Ready {
  /** The outcomes of at least the skipped records and the truncates. */
  readonly entries: readonly Pick<TranslatedRecord, 'outcome'>[]
  /** The number of further changes, which `entries` leaves out. */
  readonly unlisted?: number
  readonly queries: readonly Query[]
}

/** Makes the same queries as for a whole batch, but one record at a time, and keeps none. */
export class Draft {
  readonly #translator: Translator
  readonly #targets: TargetTables
  readonly #version: number
  readonly #planner: Planner
  readonly #entries: Pick<TranslatedRecord, 'outcome'>[] = []
  #unlisted = 0

  constructor(translator: Translator, targets: TargetTables, maxRows: number) {
    this.#translator = translator
    this.#targets = targets
    this.#version = targets.version
    this.#planner = new Planner(maxRows, false)
  }

  /**
   * Returns false if the record fits no cached table, changes a key, or is for a table with a
   * trigger. The last two affect the order of the whole batch.
   */
  add(record: SinkRecord): boolean {
    const outcome = hasNewKey(record) ? undefined : this.#translator.withKnownTable(record)
    if (typeof outcome === 'string') this.#entries.push({ outcome })
    else if (outcome === undefined || outcome.table.hasTriggers) return false
    else {
      if (outcome.kind === 'truncate') this.#entries.push({ outcome })
      else this.#unlisted++
      this.#planner.add(outcome)
    }
    return true
  }

  /** Returns undefined if the cached tables have changed or grown stale in the meantime. */
  finish(): Ready | undefined {
    if (this.#targets.version !== this.#version || this.#targets.areStale) return undefined
    const queries = this.#planner.statements.map(queryOf)
    return { entries: this.#entries, unlisted: this.#unlisted, queries }
  }
}
