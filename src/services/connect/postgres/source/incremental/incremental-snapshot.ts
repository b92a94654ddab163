import { isDeepStrictEqual } from 'node:util'
import { ConnectError, RetriableError } from '../../../errors.ts'
import { LOCKED, sqlStateOf } from '../../failures.ts'
import { type Catalog, nameOf } from '../catalog.ts'
import type { SourceContext } from '../context.ts'
import type { Change, EventBatch } from '../events.ts'
import type { Incremental, Offset, RequestedTable } from '../offset.ts'
import { captures } from '../settings.ts'
import { listTables } from '../tables.ts'
import { keyOf } from './chunk.ts'
import { ChunkReader, type Read } from './chunk-reader.ts'
import { afterSignal, noticeOfSignal } from './requests.ts'

const RETRY_MS = 900
const MAX_MOVED = 100
const TIMED_OUT = '57014'

/** Sends the tables that signals ask for, chunk by chunk between the changes. */
export class IncrementalSnapshot {
  readonly #source: SourceContext
  readonly #catalog: Catalog
  #state: Incremental
  /** The reader and its unsent chunk belong to the first table in `#state`. */
  #reader: ChunkReader | undefined
  #read: Read | undefined
  /** The number of keys in `moved` when the unsent chunk was read. */
  #movedBefore = 0
  #retryMs = -Infinity

  constructor(source: SourceContext, catalog: Catalog, stored: Offset) {
    this.#source = source
    this.#catalog = catalog
    this.#state = stored.incremental ?? { tables: [] }
  }

  /** The unfinished incremental snapshots, which the offset stores. */
  get sent(): Pick<Offset, 'incremental'> {
    return this.#state.tables.length === 0 ? {} : { incremental: this.#state }
  }

  /** Reads a chunk if one is due. Resolves to the LSN that the stream must reach to send it. */
  async read(): Promise<number | undefined> {
    const { clock } = this.#source
    const [request] = this.#state.tables
    if (request === undefined || clock.monotonicMs() < this.#retryMs) return undefined
    if (this.#read !== undefined) return this.#read.chunk.lsn
    const read = await this.#next(request).catch((error: unknown) => this.#failed(error))
    if (read === undefined) {
      const mustWait = this.#state.tables[0] === request && !this.#state.paused
      if (mustWait) this.#retryMs = clock.monotonicMs() + RETRY_MS
    } else {
      const moved = read.before === request.range ? (request.moved ?? []) : []
      this.#update({ ...request, range: read.before, moved })
      this.#movedBefore = moved.length
    }
    this.#read = read
    this.#show()
    return read?.chunk.lsn
  }

  /** Applies changes to the unsent chunk and obeys signals. It must get all changes, in order. */
  async follow(changes: readonly Change[]): Promise<void> {
    const { signalTable } = this.#source.settings
    if (signalTable === undefined && this.#state.tables.length === 0) return
    for (const change of changes) {
      const { table, operation, after } = change
      const [request] = this.#state.tables
      if (table.description.oid === request?.table) this.#apply(change, request)
      if (operation !== 'c' || !after || nameOf(table.description) !== signalTable) continue
      // A snapshot ends only the gaps that are known when it begins.
      await this.#source.history.gaps.check()
      this.#state = await afterSignal(this.#state, after, this.#catalog.connection, this.#source)
      if (this.#state.paused || this.#state.tables[0] !== request) this.#forget()
    }
  }

  /** Adds the chunk to the events if the stream has come far enough. Returns whether it has. */
  send(events: EventBatch, lsn: number): boolean {
    const [request] = this.#state.tables
    if (request === undefined || this.#read === undefined || lsn < this.#read.chunk.lsn)
      return false
    const { chunk, after: range } = this.#read
    this.#read = undefined
    if (chunk.isStale) {
      this.#forget()
      return false
    }
    events.addChunk(chunk.table, chunk.rows.values(), lsn)
    const moved = request.moved?.slice(this.#movedBefore) ?? []
    if (moved.length === 0 && isDeepStrictEqual(range.through, range.last)) {
      if (request.filter === undefined) this.#source.history.endSnapshot(request.table)
      this.#endTable()
    } else this.#update({ ...request, range, moved, rows: (request.rows ?? 0) + chunk.rows.size })
    return true
  }

  async #next(request: RequestedTable): Promise<Read | undefined> {
    if (this.#state.paused) return undefined
    if (this.#reader === undefined) {
      const { settings } = this.#source
      const all = await listTables(this.#catalog.connection, settings)
      const listed = all.find(({ oid }) => oid === request.table)
      if (!listed?.published || !captures(settings, listed)) {
        throw new ConnectError('Its changes are no longer sent.')
      }
      this.#reader = new ChunkReader(this.#source, this.#catalog, listed)
    }
    if (!(await this.#reader.isReady())) return undefined
    const read = await this.#reader.read(request)
    if (read === undefined) this.#forget()
    return read
  }

  #apply(change: Change, request: RequestedTable): void {
    const { table, before, after, identity } = change
    const { key, columns } = table.description
    this.#reader?.mustSee(change.transaction.id)
    this.#read?.chunk.apply(change)
    const { range, moved = [] } = request
    if (range === undefined || change.operation === 'c' || change.operation === 't') return
    if (columns.some(({ name }, at) => identity?.has(at) === false && key.includes(name))) {
      this.#giveUp('Its replica identity must have the columns of its primary key.')
    } else if (before && after?.includes(undefined)) {
      // The row is read again, since no chunk may have its new key and no event its large values.
      const now = keyOf(table, after)
      if (isDeepStrictEqual(keyOf(table, before), now)) return
      if (moved.length < MAX_MOVED) this.#update({ ...request, moved: [...moved, now] })
      else
        this.#giveUp(
          `More than ${MAX_MOVED} rows with large values have changed their keys at once.`,
        )
    }
  }

  /** Gives up a table that cannot be read, so that the changes go on. Other errors are thrown. */
  #failed(error: unknown): undefined {
    const code = sqlStateOf(error)
    if (code === LOCKED) return
    if (error instanceof RetriableError && code !== TIMED_OUT) throw error
    if (!(error instanceof ConnectError)) throw error
    // The server's message would quote the value, which may be a masked one.
    this.#giveUp(code?.startsWith('22') ? `Its filter fails with SQLSTATE ${code}.` : error.message)
  }

  #giveUp(reason: string): void {
    const name = this.#reader
      ? nameOf(this.#reader.listed)
      : `table ${this.#state.tables[0]?.table}`
    const text = `The incremental snapshot of ${name} has failed. ${reason}`
    this.#source.warn(noticeOfSignal(this.#source.settings, name, text))
    this.#endTable()
  }

  #update(request: RequestedTable): void {
    this.#state = { ...this.#state, tables: this.#state.tables.with(0, request) }
  }

  #endTable(): void {
    const tables = this.#state.tables.slice(1)
    this.#state = tables.length === 0 ? { tables } : { ...this.#state, tables }
    this.#forget()
  }

  #forget(): void {
    this.#reader = undefined
    this.#read = undefined
    this.#show()
  }

  #show(): void {
    const { tables, paused } = this.#state
    const listed = this.#reader?.listed
    const snapshot = {
      table: listed ? nameOf(listed) : null,
      rows: tables[0]?.rows ?? 0,
      estimatedRows: listed?.estimatedRows || null,
      tables: tables.length,
      state: paused ? 'paused' : this.#read ? 'reading' : 'waiting for open transactions',
    }
    this.#source.progress.show({ snapshot: tables.length === 0 ? null : snapshot })
  }
}
