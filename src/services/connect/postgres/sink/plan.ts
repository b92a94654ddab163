/**
 * Gathers changes into few statements, with the same result as one statement for each.
 *
 * The changes of one key keep their order. So do all changes that could affect other rows, as by a
 * foreign key, a unique index or a trigger. Of several changes that would put one key twice into a
 * statement, the last is kept, unless a trigger may want to see each.
 */
import { Rows } from './rows.ts'
import type { Column, Row, Table } from './table.ts'
import type { Change } from './target.ts'

export interface Statement {
  readonly kind: Change['kind'] | 'move'
  readonly table: Table
  readonly key: readonly Column[]
  /** The columns that the rows have values for, including the key. */
  readonly columns: readonly Column[]
  readonly rows: Rows
  /** For a move: the new key of each row. */
  readonly newKeys: Rows
  /** For a truncate: the tables that it empties. */
  readonly tables: Table[]
}

interface Planned extends Statement {
  readonly position: number
  readonly firstRow: Row
  /** True if a row of this statement cannot affect any row with another key. */
  readonly commutes: boolean
}

interface Slot {
  readonly position: number
  readonly row: number
}

const NOWHERE: Slot = { position: -1, row: 0 }

interface TableState {
  /** The last statement of each kind and set of columns. */
  readonly latest: Map<string, Planned>
  /** The statement and row that hold the last change of each key. */
  readonly ofKey: Map<string, Slot>
  previous: Planned | undefined
  /** The position of the earliest statement that a change of the table may join. */
  floor: number
}

export function plan(changes: readonly Change[], maxRows: number): Statement[] {
  const planner = new Planner(
    maxRows,
    changes.some(({ table }) => table.hasTriggers),
  )
  for (const change of changes) planner.add(change)
  return planner.statements
}

export class Planner {
  readonly statements: Planned[] = []
  readonly #states = new Map<string, TableState>()
  readonly #maxRows: number
  /** True if no change may be reordered, because a trigger may read any table. */
  readonly #keepsAllOrder: boolean

  constructor(maxRows: number, keepsAllOrder: boolean) {
    this.#maxRows = maxRows
    this.#keepsAllOrder = keepsAllOrder
  }

  add(change: Change): void {
    const state = this.#states.getOrInsertComputed(change.table.oid, newState)
    if (change.kind === 'truncate') {
      this.#truncate(change, state)
      return
    }
    if (change.newKey !== undefined) this.#place('move', change, state)
    this.#place(change.kind, change, state)
  }

  /** Joins consecutive truncates, as tables that refer to each other must be emptied together. */
  #truncate(change: Change, state: TableState): void {
    const last = this.statements.at(-1)
    const statement = last?.kind === 'truncate' ? last : this.#begin('truncate', change)
    const { table } = change
    if (!statement.tables.some(({ oid }) => oid === table.oid)) statement.tables.push(table)
    state.floor = statement.position
  }

  #place(kind: Statement['kind'], change: Change, state: TableState): void {
    const { row, table } = change
    const key = change.key.length === 0 ? undefined : textOfKey(change.key, row)
    const newKey = kind === 'move' ? textOfKey(change.key, change.newKey ?? row) : undefined
    const last = placeOf(state, key)
    const lastOfKey = Math.max(last.position, placeOf(state, newKey).position)
    let statement = isLike(state.previous, kind, change)
      ? state.previous
      : state.latest.get(shapeOf(kind, change))
    if (statement !== undefined) {
      const floor = statement.commutes ? state.floor : this.statements.length - 1
      const isRepeated = lastOfKey === statement.position && kind !== 'insert'
      const fits = statement.position >= Math.max(floor, lastOfKey)
      if (fits && isRepeated && kind !== 'move' && !table.hasTriggers) {
        statement.rows.put(row, last.row)
        return
      }
      if (!fits || isRepeated || statement.rows.length >= this.#limitOf(statement)) {
        statement = undefined
      }
    }
    if (statement === undefined) {
      statement = this.#begin(kind, change)
      state.latest.set(shapeOf(kind, change), statement)
      if (!statement.commutes) state.floor = statement.position
    }
    state.previous = statement
    const place = { position: statement.position, row: statement.rows.length }
    if (key !== undefined) state.ofKey.set(key, place)
    if (newKey !== undefined) {
      state.ofKey.set(newKey, place)
      statement.newKeys.put(change.newKey ?? row)
    }
    statement.rows.put(row)
  }

  /**
   * Returns the most rows for a statement. That is 1 for an update whose equal keys may be spelt
   * differently, because UPDATE would take any one of the two rows.
   */
  #limitOf({ kind, key, commutes }: Planned): number {
    const isUpdate = kind === 'update' || kind === 'patch' || kind === 'move'
    if (commutes || !isUpdate) return this.#maxRows
    return key.every(({ hasCanonicalText }) => hasCanonicalText) ? this.#maxRows : 1
  }

  #begin(kind: Statement['kind'], { table, key, row }: Change): Planned {
    const isPrimary =
      key.length === table.primaryKey.length &&
      key.every((column) => column.hasCanonicalText && table.primaryKey.includes(column))
    const isFree =
      kind === 'insert' ? !table.hasSequence && (isPrimary || key.length === 0) : isPrimary
    const columns = table.columns.filter(({ index }) => row[index] !== undefined)
    const statement: Planned = {
      kind,
      table,
      key,
      columns,
      rows: new Rows(columns),
      newKeys: new Rows(columns),
      tables: [],
      position: this.statements.length,
      firstRow: row,
      commutes: isFree && !table.hasDependentRows && !this.#keepsAllOrder,
    }
    this.statements.push(statement)
    return statement
  }
}

function newState(): TableState {
  return { latest: new Map(), ofKey: new Map(), previous: undefined, floor: 0 }
}

function placeOf({ ofKey }: TableState, key: string | undefined): Slot {
  return key === undefined ? NOWHERE : (ofKey.get(key) ?? NOWHERE)
}

/** Returns the values of a key as one text. NUL separates them, since no value can have one. */
function textOfKey(key: readonly Column[], row: Row): string {
  if (key.length === 1) return row[key[0]?.index ?? 0] ?? ''
  return key.map(({ index }) => row[index]).join('\0')
}

function shapeOf(kind: Statement['kind'], { table, key, row }: Change): string {
  const present = table.columns.flatMap(({ index }) => (row[index] === undefined ? [] : index))
  return `${kind} ${key.map(({ index }) => index)} ${present}`
}

/** True if a change has the statement's kind and columns. It is quicker than `shapeOf`. */
function isLike(statement: Planned | undefined, kind: Statement['kind'], change: Change): boolean {
  if (statement?.kind !== kind || statement.key !== change.key) return false
  const { row } = change
  for (let index = 0; index < row.length; index++) {
    if ((row[index] === undefined) !== (statement.firstRow[index] === undefined)) return false
  }
  return true
}
