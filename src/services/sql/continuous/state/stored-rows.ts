import { quoteName, quoteText } from '../../engine/quoting.ts'
import { typeText } from '../../engine/values.ts'
import type { TextTable } from '../output/text-table.ts'
import type { Workspace } from '../workspace.ts'
import { STATE_VERSION } from './checkpoint.ts'

/** Consecutive rows that share a record of the state topic. */
interface Chunk {
  readonly firstId: number
  lastId: number
  stored: number
  live: number
}

/** Stores a record, or deletes it. */
export type Store = (key: string, value: Buffer | null) => Promise<void>

const CHUNK_BYTES = 256 * 1024
/** A chunk with less than this share of live rows is rewritten, to drop the deleted ones. */
const SPARSE = 1 / 8
const MAX_REWRITES = 4
/** Columns of these types are stored as texts, since `from_json` cannot read their JSON back. */
const STORED_AS_TEXT = /\b(BLOB|JSON|BIT|UNION|VARIANT|ENUM)\b/
const COMMA = Buffer.from(',')

/**
 * Keeps a copy of a table in the state topic, for windows that cannot be rebuilt from their input.
 * Rows are written in chunks, and a chunk is deleted with its last row. So a restart also finds
 * some rows of windows that have closed.
 */
export class StoredRows {
  readonly #workspace: Workspace
  readonly #texts: TextTable
  readonly #table: string
  readonly #id: string
  readonly #prefix: string
  /** The stored chunks, in the order of their ids. */
  #chunks: Chunk[] = []
  #unsavedFrom = 0
  #form: { readonly sql: string; readonly type: string } | undefined

  /** `id` names a column whose values ascend. The keys of the records begin with `prefix`. */
  constructor(workspace: Workspace, texts: TextTable, table: string, id: string, prefix: string) {
    this.#workspace = workspace
    this.#texts = texts
    this.#table = table
    this.#id = id
    this.#prefix = prefix
  }

  /** The id that follows all stored ones. */
  get nextId(): number {
    return this.#unsavedFrom
  }

  /** Adds the rows of a record whose key has this prefix. Resolves to their number. */
  async restore(key: string, value: Buffer): Promise<number> {
    if (!key.startsWith(this.#prefix)) return 0
    const table = this.#table
    const shape = quoteText(JSON.stringify({ rows: [(await this.#rowForm()).type] }))
    const count = await this.#workspace.runWith(
      `INSERT INTO ${table} SELECT row.* FROM (SELECT unnest(from_json(decode($1::BLOB), ${shape}).rows) AS row)`,
      [value],
    )
    const lastId = Number(/"lastId":(\d+)/.exec(value.toString('utf8', 0, 100))?.[1])
    this.#chunks.push({
      firstId: Number(key.slice(this.#prefix.length)),
      lastId,
      stored: count,
      live: count,
    })
    this.#unsavedFrom = Math.max(this.#unsavedFrom, lastId + 1)
    return count
  }

  endRestore(): void {
    this.#chunks.sort((left, right) => left.firstId - right.firstId)
  }

  /** Notes that these rows were deleted from the table. */
  forget(ids: Iterable<number>): void {
    let chunk: Chunk | undefined
    for (const id of ids) {
      if (id >= this.#unsavedFrom) continue
      if (chunk === undefined || id < chunk.firstId || id > chunk.lastId)
        chunk = this.#chunkWith(id)
      if (chunk !== undefined) chunk.live--
    }
  }

  /** Stores the changes, or all rows if `isWhole`. The table has no id from `nextId` on. */
  async save(nextId: number, store: Store, isWhole: boolean): Promise<void> {
    const sparse = this.#chunks.filter(({ live, stored }) => live > 0 && live < stored * SPARSE)
    for (const chunk of isWhole ? this.#chunks : sparse.slice(0, MAX_REWRITES)) {
      for await (const { rows } of this.#rows(chunk.firstId, chunk.lastId, Infinity)) {
        await this.#store(chunk, rows, store)
      }
    }
    for (const { firstId, live } of this.#chunks) {
      if (live === 0) await store(this.#prefix + firstId, null)
    }
    this.#chunks = this.#chunks.filter(({ live }) => live > 0)
    if (nextId === this.#unsavedFrom) return
    for await (const { rows, firstId, lastId } of this.#rows(
      this.#unsavedFrom,
      nextId,
      CHUNK_BYTES,
    )) {
      const chunk = { firstId, lastId, stored: 0, live: 0 }
      this.#chunks.push(chunk)
      await this.#store(chunk, rows, store)
    }
    this.#unsavedFrom = nextId
  }

  /** Returns the SQL that packs a row into a struct, and the type of that struct. */
  async #rowForm(): Promise<{ readonly sql: string; readonly type: string }> {
    if (this.#form !== undefined) return this.#form
    const columns = (await this.#workspace.columnsOf(`FROM ${this.#table}`)).map((column) => {
      const type = typeText(column.type)
      return { name: quoteName(column.name), type: STORED_AS_TEXT.test(type) ? 'VARCHAR' : type }
    })
    const values = columns.map(({ name, type }) => `${name} := CAST(${name} AS ${type})`)
    const fields = columns.map(({ name, type }) => `${name} ${type}`)
    this.#form = { sql: `struct_pack(${values.join(', ')})`, type: `STRUCT(${fields.join(', ')})` }
    return this.#form
  }

  async *#rows(from: number, to: number, maxBytes: number) {
    const [table, id] = [this.#table, this.#id]
    await this.#texts.add(
      `SELECT to_json(${(await this.#rowForm()).sql}), ${id}::BIGINT, NULL, NULL FROM ${table}
      WHERE ${id} BETWEEN ${from} AND ${to} ORDER BY ${id}`,
    )
    let rows: Buffer[] = []
    let sizeBytes = 0
    let [first, last]: (Buffer | null | undefined)[] = []
    const piece = () => ({ rows, firstId: Number(String(first)), lastId: Number(String(last)) })
    for await (const [texts = [], ids = []] of this.#texts.take()) {
      for (let index = 0; index < texts.length; index++) {
        const text = texts[index]!
        if (rows.length === 0) first = ids[index]
        last = ids[index]
        rows.push(text)
        sizeBytes += text.length
        if (sizeBytes < maxBytes) continue
        yield piece()
        ;[rows, sizeBytes] = [[], 0]
      }
    }
    if (rows.length > 0) yield piece()
  }

  #store(chunk: Chunk, rows: readonly Buffer[], store: Store): Promise<void> {
    chunk.stored = rows.length
    chunk.live = rows.length
    const head = Buffer.from(`{"version":${STATE_VERSION},"lastId":${chunk.lastId},"rows":[`)
    const parts = rows.flatMap((row, index) => (index === 0 ? [head, row] : [COMMA, row]))
    return store(this.#prefix + chunk.firstId, Buffer.concat([...parts, Buffer.from(']}')]))
  }

  #chunkWith(id: number): Chunk | undefined {
    let [low, high] = [0, this.#chunks.length - 1]
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#chunks[middle]!.lastId < id) low = middle + 1
      else high = middle
    }
    return this.#chunks[low]
  }
}
