import { isDeepStrictEqual } from 'node:util'
import pg from 'pg'
import { pause } from '../../../../../env/pause.ts'
import { ConnectError } from '../../../errors.ts'
import { type Catalog, sqlNameOf, type TableDescription } from '../catalog.ts'
import type { SourceContext } from '../context.ts'
import type { KeyRange, RequestedTable } from '../offset.ts'
import { isAfter, orderOf } from '../row-order.ts'
import { END_LSN } from '../server-state.ts'
import type { Row, Table } from '../table.ts'
import { fromOf } from '../table-rows.ts'
import type { ListedTable } from '../tables.ts'
import { Chunk, keyOf } from './chunk.ts'

/** A chunk ends with the fetch that takes it beyond this many characters. */
const MAX_CHUNK_LENGTH = 8 << 20
const FETCH_ROWS = 64
const [VISIBLE_ROUNDS, VISIBLE_ROUND_MS] = [10, 10]

const WRITERS = `
  with locks as materialized (select * from pg_locks where granted)
  select transactionid as id from locks where locktype = 'transactionid' and virtualtransaction in (
    select virtualtransaction from locks where mode = 'RowExclusiveLock'
      and relation = any (array(select relid::oid from pg_partition_tree($1::oid)) || $1::oid))`

/**
 * Returns the end of the log, and takes a transaction id so that the server soon flushes and sends
 * it. At the start of a page it subtracts the header of up to 40 bytes, where no record ends.
 */
const END_OF_LOG = `
  select lsn - case when rest <= 40 then rest else 0 end as lsn,
    case when pg_is_in_recovery() then null
      when pg_current_wal_flush_lsn() - '0/0' < lsn then pg_current_xact_id() end
  from (select ${END_LSN} as lsn) as log,
    mod(lsn, current_setting('wal_block_size')::int) as rest`

export interface Read {
  readonly chunk: Chunk
  /** The range of keys that is left to read before the chunk is sent, and after it. */
  readonly before: KeyRange
  readonly after: KeyRange
}

/** Reads a table in the order of its key, each chunk in a short transaction. */
export class ChunkReader {
  readonly listed: ListedTable
  readonly #source: SourceContext
  readonly #catalog: Catalog
  /** What the catalog said when `#table` was made. */
  #description: TableDescription | undefined
  #table: Table | undefined
  /**
   * The transactions that a read must wait for, or its rows would undo changes that were sent. The
   * log has a commit before other sessions see it, long before if it waits for a standby.
   */
  #unseen: Set<number> | undefined
  #isVisible: (id: number) => boolean = () => false

  constructor(source: SourceContext, catalog: Catalog, listed: ListedTable) {
    this.#source = source
    this.#catalog = catalog
    this.listed = listed
  }

  /** Notes that a change of the table in this transaction is sent. */
  mustSee(id: number): void {
    if (!this.#isVisible(id)) this.#unseen?.add(id)
  }

  async isReady(): Promise<boolean> {
    if (this.#unseen === undefined) {
      const writers = await this.#catalog.connection.query(WRITERS, [this.listed.oid])
      this.#unseen = new Set(writers.map(({ id }) => Number(id)))
    }
    for (let round = 0; round < VISIBLE_ROUNDS; round++) {
      this.#isVisible = await this.#catalog.visibility()
      for (const id of this.#unseen) if (this.#isVisible(id)) this.#unseen.delete(id)
      if (this.#unseen.size === 0) return true
      await pause(this.#source.clock, VISIBLE_ROUND_MS)
    }
    return false
  }

  /** Reads the next chunk. Resolves to undefined if the table was renamed or dropped. */
  async read(request: RequestedTable): Promise<Read | undefined> {
    const { connection } = this.#catalog
    await connection.begin('isolation level read committed, read only')
    await connection.query(`set local lock_timeout = '200ms'; set local statement_timeout = '30s'`)
    const found = await this.#select(request).finally(() => connection.end('rollback'))
    if (found === undefined) return undefined
    const { table, rows, before, after } = found
    const [end] = await connection.query(END_OF_LOG)
    return { chunk: new Chunk(table, Number(end?.['lsn']), rows), before, after }
  }

  async #select({ filter = 'true', range, moved = [] }: RequestedTable) {
    const { connection } = this.#catalog
    const table = await this.#lock()
    if (table === undefined) return undefined
    const before = await this.#rangeOf(table, range)
    if (before !== range && filter === 'true') {
      this.#source.history.beginSnapshot(table.description)
      this.#source.history.gaps.beginSnapshot(this.listed.oid)
      this.#source.history.keepStale(this.listed, 'off')
    }
    const { columns, through, last } = before
    if (last === undefined) return { table, rows: [], before, after: before }
    const keys = columns.map(pg.escapeIdentifier)
    const isAgain = before === range && moved.length > 0
    const isLeft = `${through ? isAfter(keys, through) : 'true'} and not ${isAfter(keys, last)}`
    const condition = isAgain
      ? `(${keys}) in (${moved.map((key) => `(${key.map(pg.escapeLiteral)})`)}) and not (${isLeft})`
      : isLeft
    const selected = table.description.columns.map(({ name }, index) =>
      table.usedIndexes.has(index) || columns.includes(name) ? pg.escapeIdentifier(name) : 'null',
    )
    if (filter !== 'true') await connection.query('set local search_path to default')
    // With a parameter, the server accepts no second statement in the filter.
    await connection.query(
      `declare chunk no scroll cursor for select ${selected}
      ${fromOf(this.listed, `${condition} and (${filter}\n)`)} order by ${keys} limit $1`,
      [isAgain ? moved.length : this.#source.settings.chunkSize],
    )
    const rows = await this.#fetch(isAgain ? Infinity : MAX_CHUNK_LENGTH)
    const end = rows.at(-1)
    const after = isAgain ? before : { ...before, through: end ? keyOf(table, end) : last }
    return { table, rows, before, after }
  }

  /** Returns the table with the columns that its changes have, and keeps it from being altered. */
  async #lock(): Promise<Table | undefined> {
    const { listed } = this
    const { connection } = this.#catalog
    const hasName = async () => {
      const query = 'select where to_regclass($1) = $2::oid'
      return (await connection.query(query, [sqlNameOf(listed), listed.oid])).length > 0
    }
    if (await hasName()) await connection.query(`select ${fromOf(listed)} limit 0`)
    if (!(await hasName())) return undefined
    const whole = await this.#catalog.describe(listed)
    const names = listed.isNarrowed ? listed.published?.attnames : undefined
    const columns = whole.columns.filter(
      ({ name }) => (names?.includes(name) ?? true) && !listed.unpublishedColumns.includes(name),
    )
    const description = { ...whole, columns }
    if (!isDeepStrictEqual(description, this.#description)) {
      this.#table = await this.#source.history.tableOfSnapshot(description)
      this.#description = description
    }
    return this.#table
  }

  /** Returns the keys left to read, anew if the key has changed. Higher keys come as changes. */
  async #rangeOf(table: Table, range: KeyRange | undefined): Promise<KeyRange> {
    const { by, columns, types } = orderOf(table)
    if (by !== 'key') throw new ConnectError('It needs a primary key of built-in types.')
    if (range && isDeepStrictEqual([columns, types], [range.columns, range.types])) return range
    const keys = columns.map(pg.escapeIdentifier)
    const order = keys.map((key) => `${key} desc`)
    const [last] = await this.#rowsOf(
      `select ${keys} ${fromOf(this.listed)} order by ${order} limit 1`,
    )
    return { columns, types, ...(last && { last: last.map(String) }) }
  }

  async #fetch(maxLength: number): Promise<Row[]> {
    const rows: Row[] = []
    for (let length = 0; length < maxLength;) {
      const more = await this.#rowsOf(`fetch ${FETCH_ROWS} from chunk`)
      for (const row of more) for (const text of row) length += (text?.length ?? 0) + 1
      rows.push(...more)
      if (more.length < FETCH_ROWS) break
    }
    return rows
  }

  async #rowsOf(text: string): Promise<Row[]> {
    const query: pg.QueryArrayConfig = { text, rowMode: 'array' }
    return (await this.#catalog.connection.run(query)).rows
  }
}
