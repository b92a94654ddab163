import type { Database } from '../engine/database.ts'
import { quoteName } from '../engine/quoting.ts'
import { SEPARATOR } from './byte-list.ts'
import type { StoredName, TopicRows } from './topic-rows.ts'

const TYPES: Partial<Record<StoredName, string>> = {
  partition: 'INTEGER',
  offset: 'BIGINT',
  timestamp: 'BIGINT',
}

/**
 * DuckDB works on 2,048 rows of a table at a time, with several copies that it cannot spill. So
 * where that many would exceed this size, they go to several tables.
 */
const VECTOR_ROWS = 2_048
const VECTOR_BYTES = 8 * 1024 * 1024

/** The rows of a topic in temporary tables. */
export class TempTables {
  readonly #database: Database
  readonly #name: string
  readonly #rows: TopicRows
  readonly #tables: string[] = []
  #count = 0
  /** The size of the large rows in the last table. */
  #largeBytes = 0
  /** The INSERT that runs while the next records are converted. It resolves to any error. */
  #inserting: Promise<{ error: unknown } | undefined> = Promise.resolve(undefined)

  constructor(database: Database, name: string, rows: TopicRows) {
    this.#database = database
    this.#name = name
    this.#rows = rows
  }

  /** Inserts the rows that are waiting. It resolves before they are stored. */
  async insert(): Promise<void> {
    await this.#settled()
    const { lists, waitingBytes, count } = this.#rows
    if (waitingBytes === 0) return
    if (this.#tables.length === 0 || this.#largeBytes >= VECTOR_BYTES) await this.#addTable()
    const areLarge = waitingBytes / (count - this.#count) > VECTOR_BYTES / VECTOR_ROWS
    if (areLarge) this.#largeBytes += waitingBytes
    this.#count = count
    const names = [...lists.keys()]
    const split = names.map((name) => `unnest(string_split(decode("${name}"), chr(${SEPARATOR})))`)
    // Used directly, the parameters would be split while DuckDB plans, which is slower.
    const given = names.map((name, at) => `$${at + 1}::BLOB AS "${name}"`)
    const sql = `INSERT INTO ${this.#tables.at(-1)} SELECT ${split} FROM (SELECT ${given})`
    const values = [...lists.values()].map((list) => this.#database.duckdb.blobValue(list.take()))
    this.#inserting = this.#database.run(sql, values).then(
      () => undefined,
      (error: unknown) => ({ error }),
    )
  }

  /** Resolves to SQL for all that was inserted, which may follow FROM. */
  async source(): Promise<string> {
    await this.#settled()
    if (this.#tables.length === 0) await this.#addTable()
    return `(FROM ${this.#tables.join(' UNION ALL FROM ')})`
  }

  async drop(): Promise<void> {
    await this.#inserting
    for (const table of this.#tables) await this.#database.run(`DROP TABLE IF EXISTS ${table}`)
  }

  async #settled(): Promise<void> {
    const failure = await this.#inserting
    if (failure !== undefined) throw failure.error
  }

  async #addTable(): Promise<void> {
    const table = `temp.main.${quoteName(`records of ${this.#name}, ${this.#tables.length}`)}`
    const columns = [...this.#rows.lists.keys()].map(
      (name) => `"${name}" ${TYPES[name] ?? 'VARCHAR'}`,
    )
    this.#tables.push(table)
    this.#largeBytes = 0
    await this.#database.run(`CREATE OR REPLACE TEMP TABLE ${table} (${columns})`)
  }
}
