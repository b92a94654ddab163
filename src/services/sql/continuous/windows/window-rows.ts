import { foldName, quoteName } from '../../engine/quoting.ts'
import { typeText } from '../../engine/values.ts'
import type { TextTable } from '../output/text-table.ts'
import { millisSql } from '../plan/json-fields.ts'
import type { WindowPlan } from '../plan/plan.ts'
import { storesRows } from '../plan/reads.ts'
import { RECORD } from '../plan/relation.ts'
import { localMsSql, localWatermarkSql } from '../plan/time-zone.ts'
import { OWN_PREFIX } from '../plan/topic-table.ts'
import { describeWindows } from '../plan/window-spec.ts'
import type { Progress } from '../state/checkpoint.ts'
import { type Store, StoredRows } from '../state/stored-rows.ts'
import type { Workspace } from '../workspace.ts'

export const ID = `${OWN_PREFIX}_id`
/** The column with a row's event time, which is local if the windows follow a zone. */
export const TIME = `${OWN_PREFIX}_time`
export const SLOT = `${OWN_PREFIX}_slot`
export const OFFSET = `${OWN_PREFIX}_offset`
/** The watermark that the row's partition had before its record. */
export const WATERMARK = `${OWN_PREFIX}_watermark`
/** The watermark that decides which windows a row is too late for. */
export const CLOSED_TO = `${OWN_PREFIX}_closed_to`
export const START = `${OWN_PREFIX}_start`
export const END = `${OWN_PREFIX}_end`

/** A record, by its slot and offset. */
export type RecordPosition = readonly [slot: number, offset: number]

export interface WindowContext {
  readonly workspace: Workspace
  readonly texts: TextTable
  readonly plan: WindowPlan
  /** The folded names of the columns that the query may use, or undefined for all. */
  readonly usedColumns: ReadonlySet<string> | undefined
  /** The prefix of the window's keys in the state topic. */
  readonly keyPrefix: string
}

/**
 * The rows in the open windows of one window function. Its view has those of the windows that are
 * closing, with their bounds.
 */
export abstract class WindowRows {
  readonly plan: WindowPlan
  rowCount = 0
  /** The copy in the state topic, or undefined if a restart reads the rows from their topics. */
  readonly stored: StoredRows | undefined
  /** The zone that the windows follow. It is undefined in UTC, and over a TIMESTAMP. */
  timeZone: string | undefined
  protected readonly workspace: Workspace
  protected readonly table: string
  protected nextId = 0
  /** The select list of the input's columns for the view. Unused columns are NULL. */
  protected visible = ''
  readonly #usedColumns: ReadonlySet<string> | undefined
  #kept: { readonly name: string; readonly type: string }[] = []

  constructor({ workspace, texts, plan, usedColumns, keyPrefix }: WindowContext) {
    this.workspace = workspace
    this.plan = plan
    this.table = `${plan.name}_rows`
    this.#usedColumns = usedColumns
    this.stored = storesRows(plan)
      ? new StoredRows(workspace, texts, this.table, ID, keyPrefix)
      : undefined
  }

  async create(start: Progress): Promise<void> {
    const columns = (await this.workspace.columnsOf(`FROM (${this.plan.inputSql})`))
      .filter(({ name }) => name !== RECORD)
      .map(({ name, type }) => ({ name, type: typeText(type) }))
    const { time, timeZone } = this.plan.call
    const timeType = columns.find(({ name }) => foldName(name) === foldName(time.name))?.type
    this.timeZone = timeType?.endsWith('ZONE') ? timeZone : undefined
    this.#kept = columns.filter(({ name }) => this.#usedColumns?.has(foldName(name)) ?? true)
    this.visible = columns
      .map((column) => `${this.#kept.includes(column) ? '' : 'NULL AS '}${quoteName(column.name)}`)
      .join(', ')
    await this.workspace.run(`CREATE TABLE ${this.table} AS ${this.#select(start)} LIMIT 0`)
  }

  /** Describes in words what the stored state of these windows depends on. */
  get layout(): string {
    const clock = this.plan.isByClock ? ' by processing time' : ''
    const zone = this.timeZone === undefined ? '' : ` in ${this.timeZone}`
    const windows = describeWindows(this.plan.call.spec) + clock + zone
    const columns = this.#kept.map(({ name, type }) => `${name} ${type}`).join(', ')
    return this.stored === undefined ? windows : `${windows} with ${columns}`
  }

  /** Adds the rows of the input: of the current batch, or of the windows that are closing. */
  async add(progress: Progress): Promise<void> {
    const count = await this.workspace.run(`INSERT INTO ${this.table} ${this.#select(progress)}`)
    this.nextId += count
    this.rowCount += count
  }

  async restore(key: string, value: Buffer): Promise<void> {
    if (this.stored === undefined) return
    this.rowCount += await this.stored.restore(key, value)
    this.nextId = this.stored.nextId
  }

  async save(store: Store, isWhole: boolean): Promise<void> {
    await this.stored?.save(this.nextId, store, isWhole)
  }

  /** Defines the view. With `isSorted`, its order does not depend on the order of the fetches. */
  abstract defineView(isSorted: boolean): Promise<void>

  /** Returns the records that have turned out to be late since the last call. */
  abstract takeLate(mayHaveAny: boolean): Promise<RecordPosition[]>

  /** Resolves to whether advancing from `from` to `to` would close a window or assign rows. */
  abstract isDue(from: Progress, to: Progress): Promise<boolean>

  /** Makes the view show the windows that close between `from` and `to`. False means none. */
  abstract close(from: Progress, to: Progress): Promise<boolean>

  /** Deletes the rows that are in no open window, and empties the view. */
  abstract release(to: Progress): Promise<void>

  /** Returns the select list of the columns that the subclass adds to the table. */
  protected abstract ownColumns(progress: Progress): string

  /** SQL for a watermark in the time of the windows. */
  protected localSql(watermark: string): string {
    return this.timeZone === undefined ? watermark : localWatermarkSql(watermark)
  }

  protected async localWatermark({ watermark }: Progress): Promise<number> {
    if (this.timeZone === undefined) return watermark
    return this.workspace.number(this.localSql(String(watermark)))
  }

  /** Returns SQL for a row's time in milliseconds. A clock that is set back makes no row late. */
  protected timeSql({ watermark }: Progress): string {
    const time = millisSql(quoteName(this.plan.call.time.name))
    return this.plan.isByClock ? `greatest(${time}, ${watermark + 1})` : time
  }

  protected async delete(condition: string): Promise<void> {
    const sql = `DELETE FROM ${this.table} WHERE ${condition}`
    if (this.stored === undefined) {
      this.rowCount -= await this.workspace.run(sql)
      return
    }
    const [ids = []] = await this.workspace.numbers(`${sql} RETURNING ${ID}::DOUBLE`)
    this.rowCount -= ids.length
    this.stored.forget(ids)
  }

  #select(progress: Progress): string {
    const { inputSql, isOfWindows, isByClock } = this.plan
    const time = this.timeSql(progress)
    const local = this.timeZone === undefined ? time : localMsSql(time)
    const [slot, offset] = isOfWindows ? ['0', '0'] : [`${RECORD}.slot`, `${RECORD}."offset"`]
    // A window's rows arrive just before the watermark reaches its `window_time`.
    const watermark = isOfWindows || isByClock ? `${time} - 1` : `${RECORD}.watermark`
    // Only stored rows need an id of their own. The others share that of their batch.
    const id = this.stored ? `row_number() OVER () + ${this.nextId - 1}` : `${this.nextId}::BIGINT`
    const kept = this.#kept.map(({ name }) => quoteName(name)).join(', ')
    return `SELECT *, ${this.ownColumns(progress)} FROM (
      SELECT ${kept}, ${id} AS ${ID}, ${local} AS ${TIME},
        (${slot})::INTEGER AS ${SLOT}, (${offset})::DOUBLE AS ${OFFSET}, (${watermark})::DOUBLE AS ${WATERMARK}
      FROM (${inputSql}))`
  }
}
