import { OWN_PREFIX } from '../plan/topic-table.ts'
import type { Workspace } from '../workspace.ts'

/** Some rows of a `TextTable`: for each of its four columns, the text in each row. */
export type Page = readonly (readonly (Buffer | null)[])[]

const COLUMNS = ['a', 'b', 'c', 'd']
const PAGE_BYTES = 1024 * 1024

/**
 * Brings texts from DuckDB to JavaScript. They wait in a table, which can spill, so a query has
 * succeeded as a whole before its first row is used. They come a page at a time in one BLOB, since
 * DuckDB's client takes long for each string.
 */
export class TextTable {
  readonly #workspace: Workspace
  readonly #name: string
  #rowCount = 0

  constructor(workspace: Workspace, name = `${OWN_PREFIX}_texts`) {
    this.#workspace = workspace
    this.#name = name
  }

  get isEmpty(): boolean {
    return this.#rowCount === 0
  }

  async create(): Promise<void> {
    await this.#workspace.run(
      `CREATE TABLE ${this.#name} (${COLUMNS.map((name) => `${name} VARCHAR`).join(', ')})`,
    )
  }

  /** Inserts the rows of a query, which must have four columns. */
  async add(query: string): Promise<void> {
    this.#rowCount += await this.#workspace.run(`INSERT INTO ${this.#name} ${query}`)
  }

  /** Yields all rows, in order, and empties the table. Nothing must be added meanwhile. */
  async *take(): AsyncGenerator<Page> {
    for await (const { bytes, lengths, first, end } of this.#pages()) {
      const page = lengths.map((): (Buffer | null)[] => [])
      for (let row = first, at = 0; row < end; row++) {
        for (let column = 0; column < page.length; column++) {
          const length = lengths[column]![row]!
          page[column]!.push(length < 0 ? null : bytes.subarray(at, at + length))
          if (length > 0) at += length
        }
      }
      yield page
    }
  }

  /** Like `take`, but yields all texts of a page concatenated. */
  async *takeJoined(): AsyncGenerator<Buffer> {
    for await (const { bytes } of this.#pages()) yield bytes
  }

  async *#pages() {
    if (this.#rowCount === 0) return
    const lengthSql = COLUMNS.map((name) => `coalesce(strlen(${name}), -1)::DOUBLE`).join(', ')
    const [ids = [], ...lengths] = await this.#workspace.numbers(
      `SELECT rowid::DOUBLE, ${lengthSql} FROM ${this.#name}`,
    )
    for (let first = 0, end = 0; first < ids.length; first = end) {
      for (let sizeBytes = 0; end < ids.length && sizeBytes < PAGE_BYTES; end++) {
        for (const column of lengths) sizeBytes += Math.max(1, column[end]!)
      }
      const bytes = await this.#joined(ids[first]!, ids[end - 1]!)
      yield { bytes, lengths, first, end }
    }
    this.#rowCount = 0
    await this.#workspace.run(`TRUNCATE ${this.#name}`)
  }

  async #joined(firstId: number, lastId: number): Promise<Buffer> {
    const { DuckDBBlobValue } = this.#workspace.database.duckdb
    let bytes = Buffer.alloc(0)
    await this.#workspace.eachChunk(
      `SELECT encode(string_agg(concat(${COLUMNS.join(', ')}), '')) FROM ${this.#name}
      WHERE rowid BETWEEN ${firstId} AND ${lastId}`,
      (chunk) => {
        const blob = chunk.getColumnVector(0).getItem(0)
        if (blob instanceof DuckDBBlobValue) bytes = Buffer.from(blob.bytes)
      },
    )
    return bytes
  }
}
