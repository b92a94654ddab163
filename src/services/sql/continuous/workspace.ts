import type {
  DuckDBDataChunk,
  DuckDBMaterializedResult,
  DuckDBPreparedStatement,
} from '@duckdb/node-api'
import type { Clock } from '../../../env/env.ts'
import { Database, type ResultColumn } from '../engine/database.ts'
import { INSTALL_LINE } from '../engine/duckdb.ts'
import { duckDbFailure } from '../engine/sql-error.ts'
import { QueryError, type QueryLimits } from './contract.ts'

type Limits = QueryLimits & { readonly memoryBytes: number; readonly spillBytes: number }

const MIB = 1024 * 1024
const MAX_BATCH_BYTES = 8 * MIB
/** Parsing makes several copies of a batch, and these cannot spill to disk. */
const BATCHES_PER_MEMORY = 32
/** The number of rows in a vector of DuckDB. */
const CHUNK_ROWS = 2048

/** Settings of DuckDB that make it agree with Flink. */
const FLINK_SETTINGS = {
  integer_division: 'true',
  default_null_order: 'nulls_first_on_asc_last_on_desc',
  // A script names its zone after all other settings are locked.
  allowed_configs: '[TimeZone]',
}

/** The DuckDB database of one run. It runs one statement at a time, and can open no file. */
export class Workspace {
  readonly database: Database
  /** The size of the records that are processed together. */
  readonly batchBytes: number
  readonly memoryBytes: number
  readonly #limits: Limits
  readonly #clock: Pick<Clock, 'after'> | undefined
  readonly #prepared = new Map<string, DuckDBPreparedStatement>()
  readonly #chunks = new Map<string, DuckDBDataChunk>()

  private constructor(database: Database, limits: Limits, clock?: Pick<Clock, 'after'>) {
    this.database = database
    this.memoryBytes = limits.memoryBytes
    this.#limits = limits
    this.#clock = clock
    this.batchBytes = Math.min(MAX_BATCH_BYTES, Math.ceil(limits.memoryBytes / BATCHES_PER_MEMORY))
  }

  static async open(limits: QueryLimits = {}, clock?: Pick<Clock, 'after'>): Promise<Workspace> {
    const { memoryBytes = 256 * MIB, spillBytes = 10 * 1024 * MIB, statementMs } = limits
    const database = await Database.open({
      memoryBytes,
      spillBytes,
      // Rows keep their order, and sums of floating-point numbers are the same in each run.
      threads: 1,
      isSandboxed: true,
      settings: FLINK_SETTINGS,
    })
    return new Workspace(database, { memoryBytes, spillBytes, statementMs }, clock)
  }

  /** Resolves to the number of rows that the last of the statements has changed. */
  run(sql: string): Promise<number> {
    return this.#finish(this.database.connection.run(sql), async (result) => result.rowsChanged)
  }

  /** Like `run`, but binds BLOBs to `$1`, `$2` and so on. The statement stays prepared. */
  async runWith(sql: string, blobs: readonly Buffer[]): Promise<number> {
    const statement = this.#prepared.get(sql) ?? (await this.database.connection.prepare(sql))
    this.#prepared.set(sql, statement)
    for (const [index, blob] of blobs.entries()) statement.bindBlob(index + 1, blob)
    try {
      return await this.#finish(statement.run(), async (result) => result.rowsChanged)
    } finally {
      statement.clearBindings()
    }
  }

  columnsOf(sql: string): Promise<ResultColumn[]> {
    return this.database.columnsOf(sql)
  }

  /** Runs a statement whose result has columns of DOUBLE, without NULL. */
  numbers(sql: string): Promise<Float64Array[]> {
    return this.#finish(this.database.connection.run(sql), async (result) => {
      const { columnCount, rowCount, chunkCount } = result
      const columns = Array.from({ length: columnCount }, () => new Float64Array(rowCount))
      for (let index = 0, row = 0; index < chunkCount; index++) {
        const chunk = result.getChunk(index)
        for (const [at, column] of columns.entries()) column.set(itemsOf(chunk, at), row)
        row += chunk.rowCount
      }
      return columns
    })
  }

  /** Evaluates an expression that reads no table. */
  async number(expression: string): Promise<number> {
    const [[value = NaN] = []] = await this.numbers(`SELECT (${expression})::DOUBLE`)
    return value
  }

  /** Runs a query, and visits each chunk of its result. `visit` must not use the database. */
  eachChunk(sql: string, visit: (chunk: DuckDBDataChunk) => void): Promise<void> {
    return this.#finish(this.database.connection.run(sql), async (result) => {
      for await (const chunk of result) visit(chunk)
    })
  }

  /** Replaces the rows of a table whose columns are DOUBLE. */
  async fill(table: string, numbers: readonly (Float64Array | number[])[]): Promise<void> {
    const columns = numbers.map((each) => (Array.isArray(each) ? new Float64Array(each) : each))
    await this.run(`TRUNCATE ${table}`)
    const { connection, duckdb } = this.database
    const chunk =
      this.#chunks.get(table) ?? duckdb.DuckDBDataChunk.create(columns.map(() => duckdb.DOUBLE))
    this.#chunks.set(table, chunk)
    const appender = await connection.createAppender(table)
    try {
      for (let first = 0, total = columns[0]?.length ?? 0; first < total; first += CHUNK_ROWS) {
        const count = Math.min(CHUNK_ROWS, total - first)
        chunk.rowCount = count
        for (const [index, column] of columns.entries()) {
          itemsOf(chunk, index).set(column.subarray(first, first + count))
          chunk.getColumnVector(index).flush()
        }
        appender.appendDataChunk(chunk)
      }
      appender.flushSync()
    } catch (error) {
      appender.clear()
      throw this.#explained(error)
    } finally {
      appender.closeSync()
    }
  }

  async size(): Promise<{ memoryBytes: number; spilledBytes: number }> {
    const [[memoryBytes = 0] = [], [spilledBytes = 0] = []] = await this.numbers(
      'SELECT sum(memory_usage_bytes)::DOUBLE, sum(temporary_storage_bytes)::DOUBLE FROM duckdb_memory()',
    )
    return { memoryBytes, spilledBytes }
  }

  close(): void {
    for (const statement of this.#prepared.values()) statement.destroySync()
    this.database.close()
  }

  async #finish<Value>(
    running: Promise<DuckDBMaterializedResult>,
    read: (result: DuckDBMaterializedResult) => Promise<Value>,
  ): Promise<Value> {
    const { statementMs } = this.#limits
    const interrupt = () => this.database.connection.interrupt()
    const timer = statementMs === undefined ? undefined : this.#clock?.after(statementMs, interrupt)
    let result: DuckDBMaterializedResult | undefined
    try {
      result = await running
      return await read(result)
    } catch (error) {
      throw this.#explained(error)
    } finally {
      timer?.cancel()
      result?.closeSync()
    }
  }

  #explained(cause: unknown): unknown {
    const { kind = '', reason = '' } = duckDbFailure(cause) ?? {}
    const { memoryBytes, spillBytes } = this.#limits
    if (/^interrupt/i.test(kind)) {
      const limit = `${this.#limits.statementMs} ms, the limit`
      return new QueryError(`one step of the query took longer than ${limit}`, { cause })
    }
    if (kind === 'IO') return new QueryError(`the state cannot spill to disk: ${reason}`, { cause })
    if (kind !== 'Out of Memory') return cause
    const limit = /temp_directory_size|offload/.test(reason)
      ? `${Math.round(spillBytes / MIB)} MiB on disk`
      : `${Math.round(memoryBytes / MIB)} MiB of memory, for what cannot spill to disk`
    const advice = 'Raise the limit, use shorter windows, or move to Flink (ottla sql --for flink)'
    return new QueryError(`the query needs more than its ${limit}. ${advice}`, { cause })
  }
}

/**
 * Returns the array behind a DOUBLE column. The accessors of DuckDB's client take longer for each
 * number than DuckDB takes to parse it.
 */
function itemsOf(chunk: DuckDBDataChunk, column: number): Float64Array {
  const items: unknown = Reflect.get(chunk.getColumnVector(column), 'items')
  if (items instanceof Float64Array) return items
  throw new QueryError(`this release of DuckDB does not fit. This replaces it: ${INSTALL_LINE}`)
}

/** Returns the reason if a statement has failed because of the values in its rows. */
export function valueFailure(error: unknown): string | undefined {
  const { kind = '', reason } = (error instanceof QueryError ? {} : duckDbFailure(error)) ?? {}
  if (reason?.startsWith('Unknown TimeZone')) return reason.split('!\n')[0]
  // A script cannot change the setting that DuckDB offers for a division by zero.
  return /^(Conversion|Invalid Input|Out of Range|Divide by Zero|Decimal|Invalid)$/.test(kind)
    ? reason?.split(', or SET error_on_')[0]
    : undefined
}
