import pg from 'pg'
import { type Catalog, type Column, nameOf } from './catalog.ts'
import type { SourceContext } from './context.ts'
import { type Change, hasNewKey } from './events.ts'
import type { PartOfTable, Snapshot } from './offset.ts'
import { columnsOf, fromText, isAfter, sortKeysOf } from './row-order.ts'
import { topicOf } from './settings.ts'
import type { Row, Table } from './table.ts'
import { fromOf, orChanged } from './table-rows.ts'
import type { ListedTable } from './tables.ts'

/**
 * An interrupted snapshot continues at a later point in the log. Before it does, the rows that were
 * sent already must get their changes up to that point. This class removes the changes of all other
 * rows, since the snapshot will read those rows with the changes applied. No snapshot shows a
 * deleted row, so deletes stay if the topics may have their rows from an earlier one. A repeated
 * snapshot keeps all changes, since its readers may need each one.
 */
export class CatchUp {
  /** The position in the log at which the snapshot continues. */
  readonly lsn: number
  readonly sent: Snapshot
  readonly #catalog: Catalog
  /** The OIDs of the unfinished tables that keep all their changes. */
  readonly #needed: ReadonlySet<number>
  readonly #unfinished: ReadonlyMap<number, ListedTable>

  constructor(
    catalog: Catalog,
    { settings, topics }: SourceContext,
    lsn: number,
    sent: Snapshot,
    unfinished: readonly ListedTable[],
  ) {
    this.lsn = lsn
    this.sent = sent
    this.#catalog = catalog
    // A custom SELECT may never read a row, and those of an outbox are gone by then.
    const isNeeded = (table: ListedTable) =>
      sent.all_changes ||
      settings.overrides.has(nameOf(table)) ||
      !topics.holdsTable(topicOf(settings, table))
    this.#needed = new Set(unfinished.filter(isNeeded).map(({ oid }) => oid))
    this.#unfinished = new Map(unfinished.map((table) => [table.oid, table]))
  }

  async remove(changes: readonly Change[]): Promise<Change[]> {
    const { part } = this.sent
    const isSent = part && this.#unfinished.has(part.table) && (await this.#locate(changes, part))
    const kept: Change[] = []
    for (const change of changes) {
      const { table, before, after } = change
      const listed = this.#unfinished.get(table.description.oid)
      const isNeeded = listed === undefined || this.#needed.has(listed.oid)
      if (!isSent || listed?.oid !== part.table) {
        kept.push(...(isNeeded ? [change] : this.#deletesOf(change)))
        continue
      }
      const [old, next] = [before && isSent.get(before), after && isSent.get(after)]
      const [isOldSent, isNewSent] = [old ?? next ?? true, next ?? old ?? true]
      // An update may have moved the row into the part of the table that was sent, or out of it.
      if (!isOldSent && isNewSent && after) {
        const whole = await this.#completed(after, table, listed, part)
        kept.push(...(isNeeded ? [asDelete(change)] : this.#deletesOf(change)))
        kept.push({ ...change, operation: 'c', before: undefined, after: whole })
      } else if (isNewSent || isNeeded) kept.push(change)
      else kept.push(...(isOldSent ? [asDelete(change)] : this.#deletesOf(change)))
    }
    return kept
  }

  /** Returns what is sent of a change to a row that this snapshot has not sent. */
  #deletesOf(change: Change): Change[] {
    const { before, after } = change
    if (!this.sent.all_deletes) return []
    if (after === undefined) return [change]
    return before && hasNewKey(change, before, after) ? [asDelete(change)] : []
  }

  /** Returns for each row that has the sort columns whether the snapshot has already sent it. */
  async #locate(changes: readonly Change[], part: PartOfTable): Promise<Map<Row, boolean>> {
    const isSent = new Map<Row, boolean>()
    for (const table of new Set(changes.map((change) => change.table))) {
      if (table.description.oid !== part.table) continue
      const { indexes, sortKeys } = placesOf(table, part)
      const rows = changes
        .filter((change) => change.table === table)
        .flatMap(({ before, after, identity }) => [
          indexes.every((index) => identity?.has(index) ?? true) ? before : undefined,
          after,
        ])
        .filter(
          (row): row is Row => row !== undefined && !indexes.some((at) => row[at] === undefined),
        )
      // Only the server knows how its types and collations compare.
      const found = await this.#catalog.connection.query(
        `select ${isAfter(sortKeys, part.through)} as later
        from jsonb_array_elements($1) with ordinality as found (texts, place)
        order by found.place`,
        [JSON.stringify(rows.map((row) => indexes.map((index) => row[index])))],
      )
      for (const [at, row] of rows.entries()) isSent.set(row, found[at]?.['later'] === 'f')
    }
    return isSent
  }

  /** Adds the large values that an update has left out, as no other event would have them. */
  async #completed(row: Row, table: Table, listed: ListedTable, part: PartOfTable): Promise<Row> {
    const absent = [...table.usedIndexes].filter((index) => row[index] === undefined)
    if (absent.length === 0) return row
    const { columns } = await this.#catalog.describe(listed)
    const remains = ({ name }: Column) => columns.some((column) => column.name === name)
    const selected = absent.flatMap((index) => {
      const column = table.description.columns[index]!
      return remains(column) ? `${pg.escapeIdentifier(column.name)} as "${index}"` : []
    })
    const { indexes, sortKeys } = placesOf(table, part)
    const own = sortKeysOf(part, part.columns.map(pg.escapeIdentifier))
    const same = `(${own.join(', ')}) = (select ${sortKeys.join(', ')}
      from (select $1::jsonb) as found (texts))`
    const [found] = await this.#catalog.connection
      .query(`select ${selected.join(', ')} ${fromOf(listed, same)}`, [
        JSON.stringify(indexes.map((index) => row[index])),
      ])
      .catch((error: unknown) => Promise.reject(orChanged(error, listed)))
    return row.map((text, index) => (text === undefined ? found?.[index] : text))
  }
}

function asDelete(change: Change): Change {
  return { ...change, operation: 'd', after: undefined }
}

/** Returns the indexes of the sort columns, and the SQL sort keys for values in `found.texts`. */
function placesOf({ description }: Table, part: PartOfTable) {
  const columns = columnsOf(part, description)
  const values = columns.map((column, at) => fromText(part, column, `(found.texts->>${at})`))
  const indexes = columns.map((column) => description.columns.indexOf(column))
  return { indexes, sortKeys: sortKeysOf(part, values) }
}
