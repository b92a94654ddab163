import type { Change } from '../events.ts'
import type { Row, Table } from '../table.ts'

/**
 * Rows that are read, but not yet sent. Every change that is sent meanwhile is applied to them,
 * whether or not the read saw it. So they are current once the stream has reached `lsn`.
 */
export class Chunk {
  readonly table: Table
  /** The end of the log after the read. */
  readonly lsn: number
  /** The rows, by the JSON of their keys. */
  readonly rows: Map<string, Row>
  /** True once a change has had other columns than the chunk. The rows must then be read again. */
  isStale = false
  #matching: Table | undefined

  constructor(table: Table, lsn: number, rows: readonly Row[]) {
    this.table = table
    this.lsn = lsn
    this.rows = new Map(rows.map((row) => [this.#nameOf(row), row]))
  }

  apply({ table, before, after, operation }: Change): void {
    if (table !== this.#matching) this.isStale ||= layoutOf(table) !== layoutOf(this.table)
    this.#matching = table
    if (operation === 't') this.rows.clear()
    const name = after && this.#nameOf(after)
    const old = before ? this.#nameOf(before) : name
    if (old !== undefined && old !== name) this.rows.delete(old)
    if (after === undefined || name === undefined) return
    // A row that moves to a key must not get the large values of the row that was read there.
    if (old !== name && after.includes(undefined)) this.rows.delete(name)
    const row = this.rows.get(name)
    if (row)
      this.rows.set(
        name,
        after.map((text, at) => (text === undefined ? row[at] : text)),
      )
  }

  #nameOf(row: Row): string {
    return JSON.stringify(keyOf(this.table, row))
  }
}

/** Returns the values of the table's own key, whatever the key of its records is. */
export function keyOf({ description: { key, columns } }: Table, row: Row): string[] {
  return key.map((name) => `${row[columns.findIndex((column) => column.name === name)]}`)
}

function layoutOf({ topic, description: { key, columns } }: Table): string {
  return JSON.stringify([
    topic,
    key,
    columns.map(({ name, type, modifier }) => [name, type.name, modifier]),
  ])
}
