import pg from 'pg'
import type { Value } from '../../data/schema.ts'
import type { Connection } from '../connection.ts'
import { sqlStateOf } from '../failures.ts'
import { Catalog, nameOf } from './catalog.ts'
import { Events, instantOf, sourceOf, type Transaction } from './events.ts'
import type { Offset, PartOfTable, Snapshot } from './offset.ts'
import type { Batch, Source } from './source.ts'
import type { Row } from './table.ts'
import { changedTable, fromOf, readTable, rowOf } from './table-rows.ts'
import { checkReadable, type ListedTable, listTables, snapshotTablesOf } from './tables.ts'

/** No such table, column or schema. */
const ALTERED = new Set(['42P01', '42703', '3F000'])

/** Reads, at one point in time, the rows that earlier snapshots have not sent. */
export class SnapshotReader {
  readonly #source: Source
  readonly #catalog: Catalog
  readonly #earlier: Offset | undefined
  readonly #transaction: Transaction
  #done: readonly number[] = []
  #rows = 0

  private constructor(source: Source, catalog: Catalog, at: Transaction, earlier?: Offset) {
    this.#source = source
    this.#catalog = catalog
    this.#transaction = at
    this.#earlier = earlier
  }

  /** Without a name, the snapshot is taken now. `earlier` is the offset of an interrupted one. */
  static async open(
    source: Source,
    connection: Connection,
    { lsn, snapshotName }: { lsn: number; snapshotName?: string },
    earlier: Offset | undefined,
  ): Promise<SnapshotReader> {
    await connection.query('begin isolation level repeatable read, read only')
    if (snapshotName !== undefined) {
      await connection.query(`set transaction snapshot ${pg.escapeLiteral(snapshotName)}`)
    }
    const [row] = await connection.query('select pg_snapshot_xmax(pg_current_snapshot()) as id')
    await connection.query('savepoint unlocked')
    const time = instantOf(Math.floor(source.clock.now()) * 1000)
    const at = { id: Number(row?.['id']), time, commitLsn: lsn, previousLsn: null }
    return new SnapshotReader(source, new Catalog(connection), at, earlier)
  }

  /** Returns the offset of its last batch, from which the changes follow. */
  async *batches(): AsyncGenerator<Batch, Offset> {
    const { settings, progress } = this.#source
    const { connection } = this.#catalog
    const finished = new Set(this.#snapshotsBefore.flatMap(({ tables }) => tables))
    const all = snapshotTablesOf(await listTables(connection, settings), settings)
    const tables = all.filter(({ oid }) => !finished.has(oid))
    checkReadable(tables, settings)
    progress.enter('snapshot')
    const estimatedRows = all.reduce((sum, table) => sum + table.estimatedRows, 0) || null
    const rowsBefore = this.#snapshotsBefore.reduce((sum, { rows }) => sum + rows, 0)
    const show = (table: ListedTable) => {
      const tablesDone = all.length - tables.length + this.#done.length
      const rows = rowsBefore + this.#rows
      const counts = { rows, estimatedRows, tablesDone, tables: all.length }
      progress.show({ snapshot: { table: nameOf(table), ...counts } })
    }
    let [current] = tables
    try {
      let last: ListedTable | undefined
      for (current of tables.toReversed()) {
        if ((await connection.query(`select ${fromOf(current)} limit 1`)).length === 0) continue
        last = current
        break
      }
      for (current of tables) {
        show(current)
        // Lets others alter the tables that are not being read.
        await connection.query('rollback to unlocked')
        for await (const batch of this.#read(current, current === last)) {
          show(current)
          yield batch
        }
      }
    } catch (error) {
      throw current && ALTERED.has(sqlStateOf(error) ?? '') ? changedTable(current) : error
    }
    await connection.close()
    const { lsn, snapshots = [] } = this.#offsetAt()
    const offset = snapshots.length > 1 ? { lsn, snapshots } : { lsn }
    yield { records: [], offset }
    return offset
  }

  get #snapshotsBefore(): readonly Snapshot[] {
    return this.#earlier?.snapshots ?? []
  }

  #offsetAt(part?: PartOfTable): Offset {
    const lsn = this.#transaction.commitLsn
    const own = { lsn, rows: this.#rows, tables: this.#done, ...(part && { part }) }
    const snapshots = [...this.#snapshotsBefore, own]
    return { lsn: this.#earlier?.lsn ?? lsn, snapshot: true, snapshots }
  }

  async *#read(listed: ListedTable, isLastTable: boolean): AsyncGenerator<Batch> {
    const { settings, clock } = this.#source
    const { oid } = listed
    const sent = this.#snapshotsBefore.findLast(({ part }) => part?.table === oid)?.part
    const { table, order, lines, placeOf } = await readTable(
      this.#catalog,
      this.#source,
      listed,
      sent,
    )
    const marked = (marker: string): Value =>
      sourceOf(settings, table, this.#transaction, this.#transaction.commitLsn, marker)
    const isFirstTable = this.#rows === 0 && this.#earlier === undefined
    const usual = marked('true')
    let source = sent ? usual : marked(isFirstTable ? 'first' : 'first_in_data_collection')
    let events = new Events(settings, clock.now())
    const batchAt = (through: string[] | undefined): Batch => {
      const { records } = events
      events = new Events(settings, clock.now())
      this.#rows += records.length
      const part = order && through && { ...order, table: oid, through }
      return { records, offset: part && this.#offsetAt(part) }
    }
    /** Waits for the next row, which tells whether it is the last, or the last of its place. */
    let held: Row | undefined
    let owesOffset = false
    for (;;) {
      const chunk = await lines.take(settings.maxBatchSize)
      if (chunk === undefined) break
      for (let at = 0; at < chunk.length; at++) {
        const [previous, row] = [held, rowOf(chunk[at]!)]
        held = row
        if (previous === undefined) continue
        events.addRead(table, previous, source)
        source = usual
        const isEnd = at === chunk.length - 1
        if (!isEnd && !owesOffset) continue
        const place = placeOf(previous)
        const isCut = placeOf(row).some((text, index) => text !== place[index])
        owesOffset = order !== undefined && !isCut
        if (isCut || isEnd) yield batchAt(isCut ? place : undefined)
      }
    }
    if (held !== undefined) {
      if (isLastTable) source = marked('last')
      else if (source === usual || !isFirstTable) source = marked('last_in_data_collection')
      events.addRead(table, held, source)
    }
    this.#done = [...this.#done, oid]
    yield { records: batchAt(undefined).records, offset: this.#offsetAt() }
  }
}
