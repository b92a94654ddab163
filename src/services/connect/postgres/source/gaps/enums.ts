/** Finds the columns whose rows ALTER TYPE … RENAME VALUE has changed, which no event shows. */
import type { Connection } from '../../connection.ts'
import { jsonRows } from '../catalog.ts'

/** The labels of an enum, by the OIDs of its values. */
export type Labels = Readonly<Record<string, string>>

const ENUMS = `select enumtypid::int8 as oid, json_object_agg(oid, enumlabel) as labels
  from pg_enum group by enumtypid`

/** The columns with one of these types, also within arrays, domains and, if sent, composites. */
const COLUMNS = `
  with recursive types (oid) as (
    select unnest($1::oid[])
    union select t.oid from types, pg_type t where types.oid in (typelem, typbasetype)
      or $2 and typrelid in (select attrelid from pg_attribute where atttypid = types.oid)
  )
  select attrelid::int8 as oid, attname as name from pg_attribute
  where atttypid in (select oid from types) order by attrelid, attnum`

export async function readEnums(connection: Connection): Promise<Map<number, Labels>> {
  const rows = await jsonRows<{ oid: number; labels: Labels }>(connection, ENUMS)
  return new Map(rows.map(({ oid, labels }) => [oid, labels]))
}

/** Returns the columns with a renamed value, each with the OID of its table. */
export async function renamedColumnsOf(
  connection: Connection,
  old: ReadonlyMap<number, Labels>,
  now: ReadonlyMap<number, Labels>,
  hasComposites: boolean,
): Promise<{ oid: number; name: string }[]> {
  const renamed = [...now].flatMap(([oid, labels]) =>
    Object.entries(old.get(oid) ?? {}).some(([id, label]) => labels[id] !== label) ? oid : [],
  )
  return renamed.length === 0 ? [] : jsonRows(connection, COLUMNS, [renamed, hasComposites])
}
