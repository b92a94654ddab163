/** What the source remembers of a table. docs/formats/postgres-source-offsets.md has the format. */
import type { Json } from '../../../../../base/json/json.ts'
import { type Check, isCount, isText, listOf, objectOf } from '../offset.ts'
import type { ColumnState, TableState } from './table-states.ts'

export type KnownColumn = Omit<ColumnState, 'hasInitial' | 'hasText'> & {
  /** Every change after this position in the log has the column, until it is dropped. */
  readonly seenLsn: number
  /** No change after this position has the column. Null while the column exists. */
  readonly droppedLsn: number | null
  /** The position since which the column has had text, which a mask can truncate, or null. */
  readonly textLsn: number | null
  /** True if changes may lack the column, as it was generated or the publication had a list. */
  readonly mayBeAbsent: boolean
  /** True if record keys may show the column even though the config excludes it. */
  readonly mayBeKey: boolean
  readonly isRenamed: boolean
  /** True while the config keeps the column out of events, and else missing. */
  readonly isFiltered?: boolean
  /** True if the column was added with a value for the older rows, and no event has had it yet. */
  readonly isUnsent: boolean
  /** A former `schema.table.column` that the config hides more than the present name. */
  readonly hiddenAs: string | null
}

/** The number of a column whose values in the topic may be wrong, or the text of a warning. */
export type Doubt = number | string

export type KnownTable = Omit<TableState, 'columns'> & {
  /** These include the dropped columns, each with the name that it was last seen with. */
  readonly columns: readonly KnownColumn[]
  /** The names that columns have given up. A copy may still have old values under them. */
  readonly formerNames: readonly string[]
  readonly doubts: readonly Doubt[]
  /** The doubts that end when the snapshot in progress has read the whole table. */
  readonly resending: readonly Doubt[]
}

/** PostgreSQL allows a table this many columns, the dropped ones included. */
const MAX_FORMER_NAMES = 1_600

export function withDoubts(table: KnownTable, more: readonly Doubt[]): KnownTable {
  const resending = table.resending.filter((doubt) => !more.includes(doubt))
  return { ...table, doubts: [...new Set([...table.doubts, ...more])], resending }
}

export function withFormerNames(table: KnownTable, more: readonly string[]): KnownTable {
  const formerNames = [...new Set([...table.formerNames, ...more])].slice(-MAX_FORMER_NAMES)
  return { ...table, formerNames }
}

export function liveColumnsOf({ columns }: KnownTable): KnownColumn[] {
  return columns.filter(({ droppedLsn }) => droppedLsn === null)
}

const isFlag: Check = (value) => typeof value === 'boolean'
const isCountOrNull: Check = (value) => value === null || isCount(value)
const isTextOrNull: Check = (value) => value === null || isText(value)
const isDoubt: Check = (value) => isCount(value) || isText(value)

const isKnownColumn = objectOf({
  number: isCount,
  name: isTextOrNull,
  version: isText,
  isGenerated: isFlag,
  seenLsn: isCount,
  droppedLsn: isCountOrNull,
  textLsn: isCountOrNull,
  mayBeAbsent: isFlag,
  mayBeKey: isFlag,
  isRenamed: isFlag,
  isFiltered: (value) => value === undefined || isFlag(value),
  labelCount: (value) => value === undefined || isCount(value),
  isUnsent: isFlag,
  hiddenAs: isTextOrNull,
})

export function isKnownTable(value: Json): value is KnownTable {
  return objectOf({
    oid: isCount,
    schema: isText,
    name: isText,
    ancestors: listOf(isText),
    file: isTextOrNull,
    key: listOf(isText),
    columns: listOf(isKnownColumn),
    formerNames: listOf(isText),
    doubts: listOf(isDoubt),
    resending: listOf(isDoubt),
  })(value)
}
