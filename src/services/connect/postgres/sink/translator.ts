import type { SinkRecord } from '../../data/record.ts'
import type { Data } from '../../data/schema.ts'
import { DataError } from '../../errors.ts'
import { eventOf, type Skipped } from './events.ts'
import type { Ordered } from './key-changes.ts'
import type { Options } from './options.ts'
import { type Change, MissingColumn, type TargetTable } from './target.ts'
import type { TargetTables } from './targets.ts'
import type { Tombstones } from './tombstones.ts'

export interface TranslatedRecord {
  readonly record: SinkRecord
  readonly outcome: Change | RowMismatch | Skipped
}

/** Why a record cannot be stored. The reason says what to do, and has no full stop. */
export interface RowMismatch {
  readonly kind: 'mismatch'
  readonly table: string | undefined
  readonly reason: string
}

export function isMismatch(outcome: TranslatedRecord['outcome']): outcome is RowMismatch {
  return typeof outcome !== 'string' && outcome.kind === 'mismatch'
}

export function isChange(outcome: TranslatedRecord['outcome']): outcome is Change {
  return typeof outcome !== 'string' && outcome.kind !== 'mismatch'
}

export function changesOf(entries: readonly TranslatedRecord[]): Change[] {
  const changes: Change[] = []
  for (const { outcome } of entries) {
    if (isChange(outcome)) changes.push(outcome)
  }
  return changes
}

export class Translator {
  readonly #targets: TargetTables
  readonly #options: Options
  readonly #tombstones: Tombstones

  constructor(targets: TargetTables, options: Options, tombstones: Tombstones) {
    this.#tombstones = tombstones
    this.#targets = targets
    this.#options = options
  }

  /** Translates without a query. Returns undefined unless all records fit the cached tables. */
  withKnownTables({ records, newKeys }: Ordered): TranslatedRecord[] | undefined {
    if (this.#targets.areStale) return undefined
    const entries: TranslatedRecord[] = []
    for (const record of records) {
      const outcome = this.withKnownTable(record, newKeys.get(record))
      if (outcome === undefined) return undefined
      entries.push({ record, outcome })
    }
    return entries
  }

  /** Returns undefined unless the record fits a cached table. */
  withKnownTable(record: SinkRecord, newKey?: Data): Change | Skipped | undefined {
    try {
      const event = this.#tombstones.resolve(record, eventOf(record, this.#options))
      if (typeof event === 'string')
        return this.#targets.checkSkipped(record, event) ? event : undefined
      return this.#targets.known(record.topic, event)?.changeOf(event, record.topic, newKey)
    } catch (error) {
      if (error instanceof DataError) return undefined
      throw error
    }
  }

  /** Translates after reading the tables anew, and creates or extends them as needed. */
  async withCurrentTables(ordered: Ordered): Promise<TranslatedRecord[]> {
    this.#targets.forget()
    const entries: TranslatedRecord[] = []
    for (const record of ordered.records) {
      entries.push({ record, outcome: await this.#outcomeOf(record, ordered) })
    }
    return entries
  }

  async #outcomeOf(record: SinkRecord, { newKeys }: Ordered): Promise<TranslatedRecord['outcome']> {
    const { topic } = record
    let target: TargetTable | null = null
    try {
      const event = this.#tombstones.resolve(record, eventOf(record, this.#options))
      if (typeof event === 'string') {
        await this.#targets.readAndCheckSkipped(record, event)
        return event
      }
      target = this.#targets.known(topic, event) ?? (await this.#targets.find(topic, event))
      if (target === null) return 'tombstone'
      try {
        return target.changeOf(event, topic, newKeys.get(record))
      } catch (error) {
        const mayExtend = this.#options.addsColumns && event.action === 'write'
        if (!(error instanceof MissingColumn && mayExtend)) throw error
        target = await this.#targets.extend(topic, event, target)
        return target.changeOf(event, topic, undefined)
      }
    } catch (error) {
      if (!(error instanceof DataError)) throw error
      return { kind: 'mismatch', table: target?.table.sql, reason: error.message }
    }
  }
}
