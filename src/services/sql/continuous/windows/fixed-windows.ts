import { quoteName } from '../../engine/quoting.ts'
import { millisSql } from '../plan/json-fields.ts'
import type { WindowPlan } from '../plan/plan.ts'
import { RECORD } from '../plan/relation.ts'
import {
  type FixedSpec,
  firstOpenStart,
  lastStartSql,
  startsSql,
  windowColumnsSql,
} from '../plan/window-spec.ts'
import type { Progress } from '../state/checkpoint.ts'
import {
  CLOSED_TO,
  ID,
  OFFSET,
  type RecordPosition,
  SLOT,
  START,
  TIME,
  WATERMARK,
  type WindowContext,
  WindowRows,
} from './window-rows.ts'

/** The open windows of TUMBLE or HOP. A row is kept once, for all its windows. */
export class FixedWindows extends WindowRows {
  readonly spec: FixedSpec
  /** Rows before this id were looked at for late ones. */
  #checkedTo = 0

  constructor(context: WindowContext, spec: FixedSpec) {
    super(context)
    this.spec = spec
  }

  async defineView(isSorted: boolean): Promise<void> {
    const { name } = this.plan
    const { sizeMs, slideMs } = this.spec
    const [first, end] = ['first', 'end'].map((bound) => `getvariable('${name}_${bound}')::BIGINT`)
    const order = isSorted || this.stored ? `ORDER BY ${WATERMARK}, ${SLOT}, ${OFFSET}` : ''
    // OFFSET keeps the expressions of the query away from the rows that are left out here.
    await this.workspace.run(`
      CREATE OR REPLACE VIEW ${name} AS
      SELECT ${this.visible}, ${windowColumnsSql(START, `${START} + ${sizeMs}`)} FROM (
        SELECT *, ${startsSql(this.spec, TIME, first, `${end} - ${slideMs}`)} AS ${START} FROM (
          SELECT * FROM ${this.table}
          WHERE ${TIME} >= ${first} AND ${TIME} < ${end} + ${sizeMs - slideMs} ${order}))
      WHERE ${START} + ${sizeMs - 1} > ${CLOSED_TO}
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

  async close(from: Progress, to: Progress): Promise<boolean> {
    const [first, end] = [from, to].map(({ watermark }) => firstOpenStart(this.spec, watermark))
    if (first === end || this.rowCount === 0) return false
    await this.#show(first, end)
    return true
  }

  async release({ watermark }: Progress): Promise<void> {
    await this.delete(`${TIME} < ${firstOpenStart(this.spec, watermark)}`)
    await this.#show(undefined, undefined)
  }

  protected ownColumns({ watermark }: Progress): string {
    return `greatest(${WATERMARK}, ${watermark}) AS ${CLOSED_TO}`
  }

  /** Shows the windows that start from `first` to before `end`. */
  async #show(first: number | undefined, end: number | undefined): Promise<void> {
    const { name } = this.plan
    await this.workspace.run(
      `SET VARIABLE ${name}_first = ${first ?? 'NULL'}; SET VARIABLE ${name}_end = ${end ?? 'NULL'}`,
    )
  }
}

/**
 * The view for a query that does not group by window. As in Flink, rows get their bounds at once.
 */
export function immediateViewSql({ name, call, inputSql }: WindowPlan, spec: FixedSpec): string {
  const starts = startsSql(spec, millisSql(quoteName(call.time.name)))
  return `CREATE VIEW ${name} AS
    SELECT * EXCLUDE (${RECORD}, ${START}), ${windowColumnsSql(START, `${START} + ${spec.sizeMs}`)}
    FROM (SELECT *, ${starts} AS ${START} FROM (${inputSql}))`
}
