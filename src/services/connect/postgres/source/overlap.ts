import type { Catalog } from './catalog.ts'
import type { Change } from './events.ts'
import type { PartOfTable, Snapshot } from './offset.ts'
import { columnsOf, fromText, isAfter, sortKeysOf } from './row-order.ts'
import type { Row } from './table.ts'

/** When the rows of a table were read: each part in turn, and then the rest. */
interface Reads {
  readonly parts: { readonly lsn: number; readonly part: PartOfTable }[]
  /** 0 if they were not. */
  restLsn: number
}

/**
 * An interrupted snapshot goes on in a later one, and the changes begin at the first. This removes
 * the changes that a row already had when it was read.
 */
export class Overlap {
  readonly #catalog: Catalog
  readonly #sendsTruncates: boolean
  readonly #tables = new Map<number, Reads>()
  readonly #endLsn: number
  #snapshots: readonly Snapshot[]

  constructor(catalog: Catalog, snapshots: readonly Snapshot[], sendsTruncates: boolean) {
    this.#catalog = catalog
    this.#snapshots = snapshots
    this.#sendsTruncates = sendsTruncates
    this.#endLsn = snapshots.at(-1)?.lsn ?? 0
    const readsOf = (oid: number) => {
      const reads = this.#tables.get(oid) ?? { parts: [], restLsn: 0 }
      this.#tables.set(oid, reads)
      return reads
    }
    for (const { lsn, tables, part } of snapshots) {
      for (const oid of tables) readsOf(oid).restLsn = lsn
      if (part !== undefined) readsOf(part.table).parts.push({ lsn, part })
    }
  }

  /** Returns what an offset at this position must keep. */
  snapshotsAt(lsn: number): readonly Snapshot[] | undefined {
    return lsn < this.#endLsn ? this.#snapshots : undefined
  }

  async remove(changes: Change[]): Promise<Change[]> {
    if ((changes[0]?.transaction.commitLsn ?? this.#endLsn) >= this.#endLsn) return changes
    const lsnsOfRows = await this.#locate(changes)
    return changes.flatMap((change): Change[] => {
      const { table, transaction, before, after } = change
      const reads = this.#tables.get(table.description.oid)
      if (reads === undefined) return [change]
      const firstLsn = reads.parts[0]?.lsn ?? reads.restLsn
      if (transaction.commitLsn < firstLsn) return []
      if (change.operation === 't' && this.#sendsTruncates) this.#forget(table.description.oid)
      const [oldLsn, newLsn] = [before && lsnsOfRows.get(before), after && lsnsOfRows.get(after)]
      const isOldSent = transaction.commitLsn >= (oldLsn ?? newLsn ?? firstLsn)
      const isNewSent = transaction.commitLsn >= (newLsn ?? oldLsn ?? firstLsn)
      if (isOldSent === isNewSent) return isOldSent ? [change] : []
      // An update has moved the row from one part to another.
      if (isOldSent) return [{ ...change, operation: 'd', after: undefined }]
      return [{ ...change, operation: 'c', before: undefined }]
    })
  }

  /** Consumers forget all rows at a truncate, also those that were read after it. */
  #forget(oid: number): void {
    this.#tables.delete(oid)
    this.#snapshots = this.#snapshots.map(({ lsn, rows, tables, part }) => ({
      lsn,
      rows,
      tables: tables.filter((each) => each !== oid),
      ...(part === undefined || part.table === oid ? {} : { part }),
    }))
  }

  /** Returns when each row was read, as far as its table has parts and its values tell. */
  async #locate(changes: readonly Change[]): Promise<Map<Row, number>> {
    const lsns = new Map<Row, number>()
    for (const table of new Set(changes.map((change) => change.table))) {
      const reads = this.#tables.get(table.description.oid)
      const order = reads?.parts[0]?.part
      if (reads === undefined || order === undefined) continue
      const columns = columnsOf(order, table.description)
      if (columns === undefined) continue
      const indexes = columns.map((column) => table.description.columns.indexOf(column))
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
      const values = columns.map((column, at) => fromText(order, column, `(found.texts->>${at})`))
      const sortKeys = sortKeysOf(order, values)
      const cases = reads.parts.map(
        ({ lsn, part }) => `when not ${isAfter(sortKeys, part.through)} then ${lsn}`,
      )
      const texts = JSON.stringify(rows.map((row) => indexes.map((index) => row[index])))
      const found = await this.#catalog.connection.query<{ lsn: string }>(
        `select case ${cases.join(' ')} else ${reads.restLsn} end as lsn
        from jsonb_array_elements($1) with ordinality as found (texts, place)
        order by found.place`,
        [texts],
      )
      for (const [at, row] of rows.entries()) lsns.set(row, Number(found[at]?.lsn))
    }
    return lsns
  }
}
