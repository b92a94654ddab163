/** The records for a row of a snapshot, and for a change. */
import type { ConnectRecord, Header } from '../../data/record.ts'
import { type Data, NO_DATA, type Schema, type Value } from '../../data/schema.ts'
import { itemsOf } from '../../data/values.ts'
import { HEARTBEAT_KEY, HEARTBEAT_VALUE, VERSION } from './envelope.ts'
import { NO_HEADERS } from './header-writer.ts'
import type { Settings } from './settings.ts'
import type { Row, Table } from './table.ts'

/** What the `source` of an event says of its transaction, or of its snapshot. */
export interface Transaction {
  readonly id: number
  readonly time: Instant
  readonly beginLsn: number
  /** The position of the transaction's commit in the log. */
  readonly commitLsn: number
  /** The position after the commit. It is set when all changes have been received. */
  endLsn?: number
  /** The position at which the previous transaction ended, or null for a snapshot. */
  readonly previousLsn: number | null
  /** The replication origin, if the transaction was replicated from another server. */
  origin?: { readonly name: string; readonly lsn: number }
}

export interface Change {
  readonly operation: 'c' | 'u' | 'd' | 't'
  readonly table: Table
  readonly transaction: Transaction
  readonly lsn: number
  readonly before: Row | undefined
  readonly after: Row | undefined
  /** The indexes at which `before` has real values, or undefined if all its values are real. */
  readonly identity: ReadonlySet<number> | undefined
}

export interface Instant {
  readonly ms: number
  readonly us: number
  readonly ns: bigint
}

export function instantOf(us: number): Instant {
  return { ms: Math.floor(us / 1000), us, ns: BigInt(us) * 1000n }
}

/** The facts of a transaction that `source` shows. An incremental snapshot has no id. */
type Moment = Pick<Transaction, 'time' | 'previousLsn' | 'origin'> & { readonly id: number | null }

type Read = { readonly after: Row }

export interface EventCounter {
  /** Returns the field `transaction` for the event that is added to `records` next. */
  count(change: Change, records: ConnectRecord[]): Value
}

export class EventBatch {
  readonly records: ConnectRecord[] = []
  readonly #settings: Settings
  readonly #now: Instant
  readonly #metadata: EventCounter | undefined

  constructor(settings: Settings, nowMs: number, metadata?: EventCounter) {
    this.#metadata = metadata
    this.#settings = settings
    this.#now = instantOf(Math.floor(nowMs) * 1000)
  }

  addRead(table: Table, row: Row, source: Value): void {
    this.#add(table, table.keyOf(row), 'r', { after: row }, source)
  }

  /** Adds rows of an incremental snapshot, which are as they were at `lsn`. */
  addChunk(table: Table, rows: Iterable<Row>, lsn: number): void {
    const moment = { id: null, time: this.#now, previousLsn: lsn }
    const source = sourceOf(this.#settings, table, moment, lsn, 'incremental')
    for (const row of rows) this.addRead(table, row, source)
  }

  addChange(change: Change): void {
    const { operation, table, before, after } = change
    const { skipped, skipsUnchanged } = this.#settings
    const source = sourceOf(this.#settings, table, change.transaction, change.lsn, 'false')
    if (before !== undefined && after !== undefined && hasNewKey(change, before, after)) {
      const [oldKey, newKey] = [table.keyOf(before), table.keyOf(after)]
      this.#addDelete(change, before, source, [{ key: '__debezium.newkey', data: newKey }])
      const headers = [{ key: '__debezium.oldkey', data: oldKey }]
      if (!skipped.has('c')) this.#add(table, newKey, 'c', change, source, headers)
    } else if (after !== undefined) {
      if (skipped.has(operation) || (skipsUnchanged && isWithoutChange(change))) return
      this.#add(table, table.keyOf(after), operation, change, source)
    } else if (before !== undefined) {
      this.#addDelete(change, before, source, NO_HEADERS)
    } else if (skipped.has('t')) {
      table.warnOfSkippedTruncate()
    } else {
      this.#add(table, NO_DATA, 't', change, source)
      const standInKey = table.standInKey()
      if (standInKey) this.records.push({ ...this.records.pop()!, standInKey })
    }
  }

  /** Adds the delete of a row of which only the key is known. */
  addStale(table: Table, key: { schema: Schema; value: Value }, source: Value): void {
    const { topic, envelope, header, keyIndexes } = table
    const [row, before] = table.rowOfKey(itemsOf(key.value))
    const headers = header.headersOf(header.ofBefore(row, before, new Set(keyIndexes)))
    const { ms, us, ns } = this.#now
    const value = [before, null, source, null, 'd', ms, us, ns]
    this.records.push({ topic, key, value: { schema: envelope, value }, headers })
    if (!this.#settings.hasTombstones) return
    this.records.push({ topic, key, value: NO_DATA, headers: NO_HEADERS })
  }

  addHeartbeat(): void {
    const { heartbeatTopic, prefix } = this.#settings
    this.records.push({
      topic: heartbeatTopic,
      key: { schema: HEARTBEAT_KEY, value: [prefix] },
      value: { schema: HEARTBEAT_VALUE, value: [this.#now.ms] },
      headers: NO_HEADERS,
    })
  }

  #addDelete(change: Change, row: Row, source: Value, headers: readonly Header[]): void {
    if (this.#settings.skipped.has('d')) return
    const { table } = change
    const key = table.keyOf(row)
    this.#add(table, key, 'd', change, source, headers)
    if (!this.#settings.hasTombstones) return
    this.records.push({ topic: table.topic, key, value: NO_DATA, headers })
  }

  #add(
    table: Table,
    key: Data,
    operation: string,
    rows: Change | Read,
    source: Value,
    ofKey = NO_HEADERS,
  ): void {
    const { topic, envelope, header } = table
    const change = 'lsn' in rows ? rows : undefined
    let before: Value[] | null = null
    let after: Value[] | null = null
    let members = ''
    // The two events of a changed key have one row each.
    if (rows.after !== undefined && operation !== 'd') {
      after = table.valuesOf(rows.after)
      members = header.ofAfter(rows.after, after)
    }
    if (change?.before !== undefined && operation !== 'c') {
      before = table.valuesOf(change.before)
      members += header.ofBefore(change.before, before, change.identity)
    }
    const ofColumns = header.headersOf(members)
    const headers = ofKey.length === 0 ? ofColumns : [...ofKey, ...ofColumns]
    const { ms, us, ns } = this.#now
    const place = (change && this.#metadata?.count(change, this.records)) ?? null
    const value = [before, after, source, place, operation, ms, us, ns]
    this.records.push({ topic, key, value: { schema: envelope, value }, headers })
  }
}

/** Returns an event's field `source`, with the fields of `SOURCE` in envelope.ts. */
export function sourceOf(
  settings: Settings,
  { description }: Table,
  { id, time, previousLsn, origin }: Moment,
  lsn: number,
  snapshot: string,
): Value {
  return [
    VERSION,
    'postgresql',
    settings.prefix,
    time.ms,
    snapshot,
    settings.server.database,
    previousLsn === null ? `[null,"${lsn}"]` : `["${previousLsn}","${lsn}"]`,
    time.us,
    time.ns,
    description.schema,
    description.name,
    id,
    id === null ? null : lsn,
    null,
    origin?.name ?? null,
    origin?.lsn ?? null,
  ]
}

export function hasNewKey({ table, identity }: Change, before: Row, after: Row): boolean {
  const { keyIndexes } = table
  // If the log lacks a column of the old key, no delete can be sent for that key.
  if (identity !== undefined && keyIndexes.some((index) => !identity.has(index))) return false
  return keyIndexes.some((index) => before[index] !== after[index])
}

function isWithoutChange({ table, before, after, identity }: Change): boolean {
  if (before === undefined || after === undefined || identity !== undefined) return false
  return [...table.usedIndexes].every((index) => before[index] === after[index])
}
