import { ConnectError } from '../../errors.ts'
import type { Connection } from '../connection.ts'
import { jsonRows, type TableName } from './catalog.ts'
import { MAX_INITIAL_LENGTH } from './header-writer.ts'
import { maskFor } from './masks.ts'
import { captures } from './settings.ts'
import type { TableContext } from './table.ts'
import { firstOf } from './tables.ts'

interface ColumnState {
  readonly number: number
  readonly name: string
  /** The transaction that has last altered it. */
  readonly version: string
  /** Whether older rows may have a value in it that the header `initial` cannot give. */
  readonly lacksInitial: boolean
}

interface TableState {
  readonly oid: number
  readonly name: string
  /** Changes when the table is rewritten. */
  readonly file: string | null
  readonly columns: readonly ColumnState[]
}

const STATES = `
  select c.oid::int8 as oid, n.nspname || '.' || c.relname as name,
    coalesce(nullif(c.relfilenode, 0), (select min(nullif(p.relfilenode, 0))
      from pg_inherits join pg_class p on p.oid = inhrelid where inhparent = c.oid)) as file,
    array(select json_build_object('number', attnum, 'name', attname, 'version', a.xmin,
        'lacksInitial', c.relkind = 'p' and atthasdef
          or coalesce(length(attmissingval::text), 0) > ${MAX_INITIAL_LENGTH / 2})
      from pg_attribute a where attrelid = c.oid and attnum > 0 and not attisdropped) as columns
  from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.oid = any ($1::oid[] || array(select pg_partition_ancestors(unnest($1::oid[]))::oid))`

/** Warns of an ALTER TABLE that changes the values of rows, for which the log has no changes. */
export class AlteredColumns {
  readonly #context: TableContext
  readonly #known = new Map<number, TableState>()

  constructor(context: TableContext) {
    this.#context = context
  }

  /** Forgets the tables that are not among `all`. */
  async checkAll(connection: Connection, all: readonly TableName[]): Promise<void> {
    const captured = all.filter((table) => captures(this.#context.settings, table))
    const oids = new Set(all.map(({ oid }) => oid))
    for (const oid of this.#known.keys()) if (!oids.has(oid)) this.#known.delete(oid)
    await this.check(
      connection,
      captured.map(({ oid }) => oid),
    )
  }

  /** Compares tables, and those of which they are partitions, with what they were at their last check. */
  async check(connection: Connection, oids: readonly number[]): Promise<void> {
    for (const table of await jsonRows<TableState>(connection, STATES, [oids])) {
      const known = this.#known.get(table.oid)
      if (known !== undefined) this.#compare(known, table)
      this.#known.set(table.oid, table)
    }
  }

  #compare(known: TableState, table: TableState): void {
    const { settings, warn } = this.#context
    const isRewritten = known.file !== table.file
    const byNumber = new Map(known.columns.map((column) => [column.number, column]))
    for (const { number, name } of table.columns) {
      const column = byNumber.get(number)
      const [old, now] = [`${known.name}.${column?.name}`, `${table.name}.${name}`]
      if (column === undefined || old === now || !settings.columns.has(now)) continue
      if (maskFor(settings.masks, [old]) && !maskFor(settings.masks, [now])) {
        throw new ConnectError(`The masked column ${old} is now ${now}. Add that name to its mask.`)
      }
    }
    const altered = table.columns
      .filter(({ number, name, version, lacksInitial }) => {
        const old = byNumber.get(number)
        if (old !== undefined) return old.name !== name || (isRewritten && old.version !== version)
        return isRewritten || lacksInitial || known.columns.some((each) => each.name === name)
      })
      .map(({ name }) => `${table.name}.${name}`)
      .filter((name) => settings.columns.has(name))
    if (altered.length === 0) return
    warn(
      `After ALTER TABLE, older rows may have values in ${firstOf(altered)} that no event has ` +
        'sent. Take a new snapshot of the table.',
    )
  }
}
