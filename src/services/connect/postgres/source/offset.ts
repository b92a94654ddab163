/** The offset of the Postgres source. docs/formats/postgres-source-offsets.md has its format. */
import { isObject, type Json } from '../../../../base/json/json.ts'
import { ALL_TABLES_AGAIN } from '../../../notices/choices.ts'
import { ConnectError } from '../../errors.ts'
import type { SourceOffset } from '../../plugins/task.ts'

export type Offset = {
  /** All transactions that have committed before this position are sent. */
  readonly lsn: number
  /** The timeline that the positions are on, and the position at which it has begun. */
  readonly timeline?: number
  readonly timeline_lsn?: number
  /** No event shows a transaction that has committed at this position or later. */
  readonly event_lsn?: number
  readonly last_sent?: LastSent
  readonly transaction?: PartOfTransaction
  /** The progress of an unfinished snapshot. A first one sends changes only for those rows. */
  readonly snapshot?: Snapshot
  /** The incremental snapshots that signals have asked for, until all are read. */
  readonly incremental?: Incremental
}

/** What a task needs to tell a restore from a crash. It counts only while `to` is `lsn`. */
export type LastSent = {
  /** The publication had no transaction that has committed from here up to `to`. */
  readonly from: number
  readonly to: number
  readonly publication: string
  /** The last transaction that has arrived, whole or in part. `id` has its xid and its time. */
  readonly commit?: { readonly lsn: number; readonly id: string }
}

/** How much of the next transaction has been sent. Several changes can share one position. */
export type PartOfTransaction = {
  readonly commit_lsn: number
  readonly change_lsn: number
  readonly changes: number
  /** With transaction metadata: how many events each table has had. */
  readonly events?: Readonly<Record<string, number>>
}

export type Snapshot = {
  /** The OIDs of the tables that the snapshot has read to their end. */
  readonly tables: readonly number[]
  readonly part?: PartOfTable
  /** The number of rows that the snapshot has sent. */
  readonly rows: number
  /** Set if the topics may have rows from before this snapshot, so that every delete is sent. */
  readonly all_deletes?: true
  /** Set if earlier changes have been sent, so that all later ones are sent too. */
  readonly all_changes?: true
  /** The OIDs of the tables to read. Without it, all are read. */
  readonly only?: readonly number[]
}

export type Order = {
  readonly by: 'key' | 'hash'
  readonly columns: readonly string[]
  readonly types: readonly string[]
}

/** The rows of a table that are sent: those whose sort keys are at most `through`. */
export type PartOfTable = Order & { readonly table: number; readonly through: readonly string[] }

export type Incremental = { readonly tables: readonly RequestedTable[]; readonly paused?: true }

export type RequestedTable = {
  readonly table: number
  readonly filter?: string
  readonly rows?: number
  readonly range?: KeyRange
  /** The new keys of rows whose changes have lacked their large values. */
  readonly moved?: readonly (readonly string[])[]
}

/** The keys after `through` and up to `last`, which is missing for an empty table. */
export type KeyRange = Omit<Order, 'by'> & {
  readonly through?: readonly string[]
  readonly last?: readonly string[]
}

export const NOTHING_SENT: Snapshot = { rows: 0, tables: [] }
/** The start of a snapshot of all tables that follows earlier events. */
export const ALL_AGAIN: Snapshot = { all_changes: true, ...NOTHING_SENT }

const VERSION = 1

export function sourceOffsetOf(prefix: string, offset: Offset): SourceOffset {
  return { partition: { server: prefix }, offset: { version: VERSION, ...offset } }
}

/** Returns the stored offset. It checks every field, because users can change offsets. */
export function storedOffsetOf(prefix: string, all: readonly SourceOffset[]): Offset | undefined {
  const stored = all.find(({ partition }) => partition['server'] === prefix)?.offset
  if (stored === undefined) return undefined
  const { version = VERSION, ...offset } = stored
  if (version !== VERSION) {
    throw new ConnectError('The offset was stored by a later release. Run that release again.')
  }
  if (isOffset(offset)) return offset
  throw new ConnectError(
    'The stored offset is not one of this connector. Stop it, and either reset its offsets or ' +
      'set one such as {"lsn": 24023128}, with the position as a number and no other field.',
    { choices: [ALL_TABLES_AGAIN, 'A later position loses the changes before it.'] },
  )
}

export type Check = (value: Json | undefined) => boolean

export const isCount: Check = (value) => Number.isSafeInteger(value) && Number(value) >= 0
const isTrue: Check = (value) => value === true
export const isText: Check = (value) => typeof value === 'string' && !value.includes('\0')
const orMissing =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value)
export const listOf =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every(check)
export const objectOf =
  (checks: Readonly<Record<string, Check>>): Check =>
  (value) =>
    isObject(value) &&
    Object.keys(value).every((key) => Object.hasOwn(checks, key)) &&
    Object.entries(checks).every(([key, check]) => check(value[key]))

const isPartOfTable = objectOf({
  table: isCount,
  by: (value) => value === 'key' || value === 'hash',
  columns: listOf(isText),
  types: listOf(isText),
  through: listOf(isText),
})

const isRequestedTable = objectOf({
  table: isCount,
  filter: orMissing(isText),
  rows: orMissing(isCount),
  range: orMissing(
    objectOf({
      columns: listOf(isText),
      types: listOf(isText),
      through: orMissing(listOf(isText)),
      last: orMissing(listOf(isText)),
    }),
  ),
  moved: orMissing(listOf(listOf(isText))),
})

export function isOffset(value: Json): value is Offset {
  return objectOf({
    lsn: isCount,
    timeline: orMissing(isCount),
    timeline_lsn: orMissing(isCount),
    event_lsn: orMissing(isCount),
    last_sent: orMissing(
      objectOf({
        from: isCount,
        to: isCount,
        publication: isText,
        commit: orMissing(objectOf({ lsn: isCount, id: isText })),
      }),
    ),
    transaction: orMissing(
      objectOf({
        commit_lsn: isCount,
        change_lsn: isCount,
        changes: isCount,
        events: orMissing((value) => isObject(value) && Object.values(value).every(isCount)),
      }),
    ),
    snapshot: orMissing(
      objectOf({
        rows: isCount,
        tables: listOf(isCount),
        part: orMissing(isPartOfTable),
        all_deletes: orMissing(isTrue),
        all_changes: orMissing(isTrue),
        only: orMissing(listOf(isCount)),
      }),
    ),
    incremental: orMissing(
      objectOf({ tables: listOf(isRequestedTable), paused: orMissing(isTrue) }),
    ),
  })(value)
}
