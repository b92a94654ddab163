import { quoteName } from '../../engine/quoting.ts'
import { millisSql } from '../plan/json-fields.ts'
import type { WindowPlan } from '../plan/plan.ts'
import { RECORD } from '../plan/relation.ts'
import { earliestInstantSql } from '../plan/time-zone.ts'
import { windowColumnsSql } from '../plan/window-call.ts'
import {
  endsSql,
  type FixedSpec,
  firstOpenEnd,
  firstOpenStart,
  lastStartSql,
  NO_WATERMARK,
  startSql,
} from '../plan/window-spec.ts'
import type { Progress } from '../state/checkpoint.ts'
import {
  CLOSED_TO,
  END,
  ID,
  OFFSET,
  type RecordPosition,
  SLOT,
  TIME,
  WATERMARK,
  type WindowContext,
  WindowRows,
} from './window-rows.ts'

/** The open windows of TUMBLE, HOP or CUMULATE. A row is kept once, for all its windows. */
export class FixedWindows extends WindowRows {
  readonly spec: FixedSpec
  /** The rows with a lower id have been checked for lateness. */
  #checkedTo = 0
  /** Outside UTC, the result of `openFrom`, which is computed whenever windows close. */
  #openFrom = NO_WATERMARK

  constructor(context: WindowContext, spec: FixedSpec) {
    super(context)
    this.spec = spec
  }

  async defineView(isSorted: boolean): Promise<void> {
    const { spec } = this
    const { name, call } = this.plan
    const [first, last] = ['first', 'last'].map(
      (bound) => `getvariable('${name}_${bound}')::BIGINT`,
    )
    const order = isSorted || this.stored ? `ORDER BY ${WATERMARK}, ${SLOT}, ${OFFSET}` : ''
    // OFFSET keeps the expressions of the query away from the rows that are left out here.
    await this.workspace.run(`
      CREATE OR REPLACE VIEW ${name} AS
      SELECT ${this.visible}, ${windowColumnsSql(call, startSql(spec, END), END)} FROM (
        SELECT *, ${endsSql(spec, TIME, first, last)} AS ${END} FROM (
          SELECT * FROM ${this.table}
          WHERE ${TIME} >= ${startSql(spec, `${first}`)} AND ${TIME} < ${last} ${order}))
      WHERE ${END} - 1 > ${CLOSED_TO}
      OFFSET 0`)
  }

  async takeLate(mayHaveAny: boolean): Promise<RecordPosition[]> {
    const from = this.#checkedTo
    this.#checkedTo = this.nextId
    if (!mayHaveAny || from === this.nextId) return []
    const [slots = [], offsets = []] = await this.workspace.numbers(`
      SELECT ${SLOT}::DOUBLE, ${OFFSET} FROM ${this.table}
      WHERE ${ID} >= ${from} AND ${lastStartSql(this.spec, TIME)} + ${this.spec.sizeMs - 1} <= ${CLOSED_TO}`)
    return Array.from(slots, (slot, index) => [slot, offsets[index] ?? 0])
  }

  /** Returns a time before which no record is in an open window. */
  openFrom({ watermark }: Progress): number {
    return this.timeZone === undefined ? firstOpenStart(this.spec, watermark) : this.#openFrom
  }

  async isDue(from: Progress, to: Progress): Promise<boolean> {
    return this.rowCount > 0 && (await this.#firstOpenEnd(from)) < (await this.#firstOpenEnd(to))
  }

  async close(from: Progress, to: Progress): Promise<boolean> {
    const [first, open] = [await this.#firstOpenEnd(from), await this.#firstOpenEnd(to)]
    if (first === open) return false
    if (this.timeZone !== undefined) {
      this.#openFrom = await this.workspace.number(
        earliestInstantSql(await this.#firstOpenStart(to)),
      )
    }
    if (this.rowCount === 0) return false
    await this.#show(first, open - (this.spec.stepMs ?? this.spec.slideMs))
    return true
  }

  async release(to: Progress): Promise<void> {
    await this.delete(`${TIME} < ${await this.#firstOpenStart(to)}`)
    await this.#show(undefined, undefined)
  }

  protected ownColumns(progress: Progress): string {
    const watermark = `greatest(${WATERMARK}, ${progress.watermark})`
    if (this.timeZone === undefined) return `${watermark} AS ${CLOSED_TO}`
    // The conversion is slow, and matters only for a row that is behind the watermark.
    return `CASE WHEN ${this.timeSql(progress)} > ${watermark} THEN ${NO_WATERMARK}
      ELSE ${this.localSql(watermark)} END AS ${CLOSED_TO}`
  }

  async #firstOpenStart(progress: Progress): Promise<number> {
    return firstOpenStart(this.spec, await this.localWatermark(progress))
  }

  async #firstOpenEnd(progress: Progress): Promise<number> {
    return firstOpenEnd(this.spec, await this.localWatermark(progress))
  }

  /** Shows the windows that end from `first` to `last`. */
  async #show(first: number | undefined, last: number | undefined): Promise<void> {
    const { name } = this.plan
    await this.workspace.run(
      `SET VARIABLE ${name}_first = ${first ?? 'NULL'}; SET VARIABLE ${name}_last = ${last ?? 'NULL'}`,
    )
  }
}

/** Returns the view for a query that does not group by window, whose rows get bounds at once. */
export function immediateViewSql({ name, call, inputSql }: WindowPlan, spec: FixedSpec): string {
  const ends = endsSql(spec, millisSql(`CAST(${quoteName(call.time.name)} AS TIMESTAMP)`))
  return `CREATE VIEW ${name} AS
    SELECT * EXCLUDE (${RECORD}, ${END}), ${windowColumnsSql(call, startSql(spec, END), END)}
    FROM (SELECT *, ${ends} AS ${END} FROM (${inputSql}))`
}
