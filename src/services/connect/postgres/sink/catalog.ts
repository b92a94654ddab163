import { ConnectError, DataError } from '../../errors.ts'
import type { Connection } from '../connection.ts'
import { qualifyTable, refuseReserved, shown, type TableName } from './names.ts'
import type { Column, Table } from './table.ts'

type Texts<Name extends string> = Readonly<Record<Name, string>>
type TableRow = Texts<
  'oid' | 'schema' | 'table' | 'kind' | 'has_triggers' | 'has_foreign_keys' | 'has_unique'
>
type ColumnRow = Texts<
  | 'name'
  | 'declared'
  | 'type_schema'
  | 'type'
  | 'modifier'
  | 'is_array'
  | 'is_generated'
  | 'identity'
  | 'default'
  | 'is_key'
  | 'is_deterministic'
>

/** The values of `relkind` for plain, partitioned and foreign tables, and for views. */
const WRITABLE_KINDS = 'rpfv'
const CANONICAL_TEXT = new Set(['int2', 'int4', 'int8', 'text', 'varchar', 'uuid', 'bytea', 'date'])
/** Matches a default that is a function, such as `now()` or `CURRENT_DATE`. */
const CALL = /^\(*(?:[a-z_][\w.]*\(|CURRENT_|LOCALTIME)/

const TABLE = `
  select c.oid, n.nspname as schema, c.relname as table, c.relkind as kind,
    c.relhasrules or exists (
      select from pg_trigger where tgrelid = any (family) and not tgisinternal
    ) as has_triggers,
    exists (
      select from pg_constraint
      where contype = 'f' and (conrelid = any (family) or confrelid = any (family))
    ) as has_foreign_keys,
    exists (
      select from pg_index
      where indrelid = any (family) and (indisexclusion or indisunique and not indisprimary)
    ) as has_unique
  from pg_class c
    join pg_namespace n on n.oid = c.relnamespace,
    lateral (select c.oid || array(select relid::oid from pg_partition_tree(c.oid))) as f (family)
  where c.oid = to_regclass($1)`

const COLUMNS = `
  with recursive layer (attnum, depth, type, modifier, is_array) as (
    select attnum, 0, atttypid, atttypmod, false
    from pg_attribute where attrelid = $1 and attnum > 0 and not attisdropped
    union all
    select attnum, depth + 1,
      case typtype when 'd' then typbasetype else typelem end,
      case typtype when 'd' then typtypmod else modifier end,
      is_array or typtype <> 'd'
    from layer join pg_type t on t.oid = type
    where typtype = 'd' or typcategory = 'A' and typstorage <> 'p' and not is_array
  )
  select distinct on (attnum) attname as name, format_type(atttypid, atttypmod) as declared,
    nspname as type_schema, typname as type, is_array,
    case type when 'money'::regtype then scale(0::money::numeric) else modifier end as modifier,
    attgenerated <> '' as is_generated, attidentity as identity,
    coalesce((
      select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = attrelid and adnum = attnum
    ), '') as default,
    exists (
      select from pg_constraint where conrelid = attrelid and contype = 'p' and attnum = any (conkey)
    ) as is_key,
    not exists (
      select from pg_collation where oid = attcollation and not collisdeterministic
    ) as is_deterministic
  from layer
    join pg_attribute using (attnum)
    join pg_type t on t.oid = type
    join pg_namespace n on n.oid = typnamespace
  where attrelid = $1
  order by attnum, depth desc`

/** Resolves to null if there is no such table. Throws `DataError` if no record may write to it. */
export async function readTable(connection: Connection, name: TableName): Promise<Table | null> {
  refuseReserved(name)
  const { database } = connection.server
  if (name.database !== undefined && name.database !== database) {
    throw new ConnectError(
      `The table ${shown(`${name.database}.${name.schema}.${name.table}`)} is not in the database ${database}. Set table.name.format, or rename the topic with RegexRouter.`,
    )
  }
  const [found] = await connection.query<TableRow>(TABLE, [qualifyTable(name)])
  if (found === undefined) return null
  // A name without a schema may find a system table, as the search path begins with pg_catalog.
  refuseReserved(found)
  if (!WRITABLE_KINDS.includes(found.kind)) {
    throw new DataError(`${qualifyTable(found)} is not a table. Send the record to another name`)
  }
  const rows = await connection.query<ColumnRow>(COLUMNS, [found.oid])
  const columns = rows.map(columnOf)
  const hasTriggers = found.has_triggers === 't' || found.kind === 'f'
  const hasForeignKeys = found.has_foreign_keys === 't'
  return {
    oid: found.oid,
    name: { schema: found.schema, table: found.table },
    sql: qualifyTable(found),
    columns,
    byName: new Map(columns.map((column) => [column.name, column])),
    primaryKey: columns.filter(({ index }) => rows[index]?.is_key === 't'),
    hasTriggers,
    hasForeignKeys,
    hasDependentRows: hasTriggers || hasForeignKeys || found.has_unique === 't',
    hasSequence: rows.some((row) => row.identity !== '' || row.default.includes('nextval(')),
  }
}

function columnOf(row: ColumnRow, index: number): Column {
  const isArray = row.is_array === 't'
  const sql = qualifyTable({ schema: row.type_schema, table: row.type })
  // A user's type may have the name of one that is built in.
  const name = row.type_schema === 'pg_catalog' || row.type === 'hstore' ? row.type : 'other'
  return {
    name: row.name,
    index,
    type: { name, sql, modifier: Number(row.modifier) },
    isArray,
    declared: row.declared,
    isGenerated: row.is_generated === 't',
    isSetByServer: row.is_generated === 't' || row.identity !== '' || CALL.test(row.default),
    isAlwaysIdentity: row.identity === 'a',
    hasCanonicalText: CANONICAL_TEXT.has(name) && !isArray && row.is_deterministic === 't',
  }
}
