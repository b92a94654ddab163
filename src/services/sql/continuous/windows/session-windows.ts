import { quoteName } from '../../engine/quoting.ts'
import { QueryError } from '../contract.ts'
import { OWN_PREFIX } from '../plan/topic-table.ts'
import { windowColumnsSql } from '../plan/window-call.ts'
import type { SessionSpec } from '../plan/window-spec.ts'
import type { Progress } from '../state/checkpoint.ts'
import { LATE, Sessions } from './sessions.ts'
import {
  CLOSED_TO,
  END,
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

/** Rows get their sessions in the order of `CLOSED_TO`, and then of this column. */
const TURN = `${OWN_PREFIX}_turn`
/** The column with a row's session id. It is NULL until the row is given a session. */
const SESSION = `${OWN_PREFIX}_session`
/** The column that says whether other windows have counted the record as late. */
const IS_COUNTED = `${OWN_PREFIX}_is_counted`

/** This is limited because the bounds of open sessions are in JavaScript, and cannot spill. */
const MAX_SESSIONS = 1_000_000
const MAX_KEY_BYTES = 64

/**
 * The open windows of SESSION. Whether a record is late depends on the sessions that are open. So
 * records get sessions in one order, however they were fetched: by watermark, then by partition.
 */
export class SessionWindows extends WindowRows {
  readonly #spec: SessionSpec
  readonly #sessions: Sessions
  #late: RecordPosition[] = []
  #assignedTo = 0
  #isRestored = false

  constructor(context: WindowContext, spec: SessionSpec) {
    super(context)
    this.#spec = spec
    this.#sessions = new Sessions(spec.gapMs)
  }

  override async create(start: Progress): Promise<void> {
    await super.create(start)
    await this.workspace.run(`
      CREATE TABLE ${this.table}_assigned (id DOUBLE, session DOUBLE);
      CREATE TABLE ${this.table}_late (slot DOUBLE, "offset" DOUBLE);
      CREATE TABLE ${this.table}_closed (${SESSION} DOUBLE, ${START} DOUBLE, ${END} DOUBLE)`)
  }

  async defineView(): Promise<void> {
    await this.workspace.run(`
      CREATE OR REPLACE VIEW ${this.plan.name} AS
      SELECT ${this.visible}, ${windowColumnsSql(this.plan.call, `${START}::BIGINT`, `${END}::BIGINT`)}
      FROM ${this.table} JOIN (FROM ${this.table}_closed) USING (${SESSION})
      ORDER BY ${CLOSED_TO}, ${TURN}, ${ID} OFFSET 0`)
  }

  /** Stored session ids belong to an earlier run, so the next `close` assigns them again. */
  override async restore(key: string, value: Buffer): Promise<void> {
    await super.restore(key, value)
    this.#isRestored = true
  }

  async takeLate(): Promise<RecordPosition[]> {
    const late = this.#late
    this.#late = []
    return late
  }

  /** Marks waiting rows whose records other windows have counted as late, so none counts twice. */
  async noteCounted(late: readonly RecordPosition[]): Promise<void> {
    const { table } = this
    if (this.rowCount === 0) return
    await this.workspace.fill(`${table}_late`, [
      late.map(([slot]) => slot),
      late.map(([, at]) => at),
    ])
    await this.workspace.run(`
      UPDATE ${table} SET ${IS_COUNTED} = true FROM ${table}_late AS late
      WHERE ${SESSION} IS NULL AND ${SLOT} = late.slot AND ${OFFSET} = late.offset`)
  }

  async isDue(_: Progress, to: Progress): Promise<boolean> {
    if (this.rowCount === 0) return false
    const hasWaiting = this.#assignedTo < this.nextId || this.#sessions.count === 0
    return hasWaiting || this.#sessions.mayCloseAt(await this.localWatermark(to))
  }

  async close(from: Progress, to: Progress): Promise<boolean> {
    if (this.#isRestored) await this.workspace.run(`UPDATE ${this.table} SET ${SESSION} = NULL`)
    this.#isRestored = false
    const hasMoved = from.watermark !== to.watermark || from.turn !== to.turn
    if (this.rowCount > 0 && (hasMoved || this.#assignedTo < this.nextId)) await this.#assign(to)
    const [ids, starts, ends]: [number[], number[], number[]] = [[], [], []]
    for (const { ids: own, start, end } of this.#sessions.close(await this.localWatermark(to))) {
      for (const id of own) {
        ids.push(id)
        starts.push(start)
        ends.push(end)
      }
    }
    if (this.#sessions.count > MAX_SESSIONS) {
      const advice = 'Use a shorter gap, or move to Flink (ottla sql --for flink)'
      throw new QueryError(`more than ${MAX_SESSIONS} sessions are open, the limit. ${advice}`)
    }
    if (ids.length > 0) await this.workspace.fill(`${this.table}_closed`, [ids, starts, ends])
    return ids.length > 0
  }

  async release(): Promise<void> {
    await this.delete(`${SESSION} IN (SELECT ${SESSION} FROM ${this.table}_closed)`)
    await this.workspace.run(`TRUNCATE ${this.table}_closed`)
  }

  /** A row from a partition that was idle is ordered after all rows that have their sessions. */
  protected ownColumns({ watermark, turn }: Progress): string {
    return `greatest(${WATERMARK}, ${watermark}) AS ${CLOSED_TO},
      CASE WHEN ${WATERMARK} > ${watermark} THEN ${SLOT} ELSE greatest(${SLOT}, ${turn}) END::DOUBLE AS ${TURN},
      NULL::DOUBLE AS ${SESSION}, false AS ${IS_COUNTED}`
  }

  async #assign({ watermark, turn }: Progress): Promise<void> {
    const { table } = this
    const text = `json_array(${this.#spec.keys.map(quoteName).join(', ')})::VARCHAR`
    const key = `CASE WHEN strlen(${text}) > ${MAX_KEY_BYTES} THEN sha256(${text}) ELSE ${text} END`
    const [ids, sessions]: [number[], number[]] = [[], []]
    await this.workspace.eachChunk(
      `SELECT ${key}, ${TIME}::DOUBLE, ${this.localSql(CLOSED_TO)}, ${ID}::DOUBLE,
        ${SLOT}, ${OFFSET}, ${IS_COUNTED}
      FROM ${table}
      WHERE ${SESSION} IS NULL
        AND (${CLOSED_TO} < ${watermark} OR ${CLOSED_TO} = ${watermark} AND ${TURN} <= ${turn})
      ORDER BY ${CLOSED_TO}, ${TURN}, ${ID}`,
      (chunk) => {
        const [keys = [], times = [], watermarks = [], own = []] = [0, 1, 2, 3].map((column) =>
          chunk.getColumnValues(column),
        )
        for (let row = 0; row < keys.length; row++) {
          const session = this.#sessions.add(
            String(keys[row]),
            Number(times[row]),
            Number(watermarks[row]),
          )
          ids.push(Number(own[row]))
          sessions.push(session)
          if (session !== LATE) continue
          const at = (column: number) => Number(chunk.getColumnVector(column).getItem(row))
          if (!at(6)) this.#late.push([at(4), at(5)])
        }
      },
    )
    this.#assignedTo = this.nextId
    if (ids.length === 0) return
    await this.workspace.fill(`${table}_assigned`, [ids, sessions])
    await this.workspace.run(`
      UPDATE ${table} SET ${SESSION} = assigned.session FROM ${table}_assigned AS assigned
      WHERE ${ID} = assigned.id::BIGINT`)
    if (sessions.includes(LATE)) await this.delete(`${SESSION} = ${LATE}`)
  }
}
