import type { DuckDBConnection, DuckDBInstance, DuckDBType, DuckDBValue } from '@duckdb/node-api'
import { type PrivateFolder, privateFolder } from '../../../env/node/disk/private-folder.ts'
import { type DuckDb, loadDuckDb } from './duckdb.ts'
import { quoteText } from './quoting.ts'

export interface DatabaseOptions {
  /** Beyond this, tables, sorts, joins and aggregates spill to disk. Default: 512 MiB. */
  readonly memoryBytes?: number | undefined
  readonly threads?: number | undefined
  /** The most that may spill. Default: 90 % of the free space in the temporary directory. */
  readonly spillBytes?: number | undefined
  /**
   * For SQL from the network: no network, no changes of settings, and no files outside the private
   * folder. DuckDB lets SQL use that folder, so such SQL must also pass `refuseFileAccess`.
   */
  readonly isSandboxed?: boolean | undefined
  /** Further settings of DuckDB, such as `integer_division`. */
  readonly settings?: Readonly<Record<string, string>> | undefined
}

export interface ResultColumn {
  readonly name: string
  readonly type: DuckDBType
}

export const DEFAULT_MEMORY_BYTES = 512 * 1024 * 1024

/** With these settings, DuckDB downloads nothing and loads only built-in code. */
const WITHOUT_EXTENSIONS = {
  autoinstall_known_extensions: 'false',
  autoload_known_extensions: 'false',
  allow_community_extensions: 'false',
  allow_persistent_secrets: 'false',
}

/** The lock must come last. The proxy is cleared, or SQL could read it from the environment. */
const SANDBOX = { http_proxy: '', enable_external_access: 'false', lock_configuration: 'true' }

/**
 * A database of DuckDB in memory, in UTC. Its errors are JSON: `SqlText.explain` converts them. It
 * must be closed.
 */
export class Database {
  readonly duckdb: DuckDb
  readonly connection: DuckDBConnection
  readonly #instance: DuckDBInstance
  readonly #spill: PrivateFolder | undefined

  private constructor(
    instance: DuckDBInstance,
    connection: DuckDBConnection,
    spill: PrivateFolder | undefined,
  ) {
    this.duckdb = loadDuckDb()
    this.#instance = instance
    this.connection = connection
    this.#spill = spill
  }

  /** Rejects with `DuckDbUnavailable`. */
  static async open(options: DatabaseOptions = {}): Promise<Database> {
    const { DuckDBInstance } = loadDuckDb()
    const { memoryBytes = DEFAULT_MEMORY_BYTES, threads = 1, spillBytes } = options
    const spill = spillFolder()
    let database: Database | undefined
    try {
      const instance = await DuckDBInstance.create(':memory:', {
        memory_limit: `${Math.floor(memoryBytes)}B`,
        threads: String(threads),
        temp_directory: spill?.path ?? '',
        ...WITHOUT_EXTENSIONS,
      })
      database = new Database(instance, await instance.connect(), spill)
      const settings = {
        TimeZone: 'UTC',
        Calendar: 'gregorian',
        errors_as_json: 'true',
        // DuckDB 2.0 does not apply this limit if it is an option of the instance.
        ...(spillBytes === undefined ? {} : { max_temp_directory_size: `${spillBytes}B` }),
        ...options.settings,
        ...(options.isSandboxed && SANDBOX),
      }
      const set = Object.entries(settings).map(([key, to]) => `SET GLOBAL ${key}=${quoteText(to)}`)
      await database.run(set.join(';'))
      return database
    } catch (error) {
      database?.close()
      spill?.remove()
      throw error
    }
  }

  /** Runs a statement with `values` for `$1`, `$2` and so on. */
  async run(sql: string, values?: DuckDBValue[]): Promise<void> {
    const result = await this.connection.run(sql, values)
    result.closeSync()
  }

  /** Resolves to all rows of a query, so it is only for small results. */
  async rows(sql: string, values?: DuckDBValue[]): Promise<DuckDBValue[][]> {
    const result = await this.connection.run(sql, values)
    try {
      return await result.getRows()
    } finally {
      result.closeSync()
    }
  }

  /** Binds a query without running it. */
  async columnsOf(sql: string): Promise<ResultColumn[]> {
    const statement = await this.connection.prepare(sql)
    try {
      return Array.from({ length: statement.columnCount }, (_, index) => ({
        name: statement.columnName(index),
        type: statement.columnType(index),
      }))
    } finally {
      statement.destroySync()
    }
  }

  /** Closes the database, if it is open. End a running statement with `connection.interrupt()`. */
  close(): void {
    this.connection.closeSync()
    this.#instance.closeSync()
    this.#spill?.remove()
  }
}

function spillFolder(): PrivateFolder | undefined {
  try {
    return privateFolder('ottla-sql-')
  } catch {
    // A container may have no place to write. What fits in memory works without one.
    return undefined
  }
}
