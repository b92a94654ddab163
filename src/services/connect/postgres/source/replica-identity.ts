import pg from 'pg'
import { ConnectError } from '../../errors.ts'
import type { Connection } from '../connection.ts'
import { nameOf, sqlNameOf } from './catalog.ts'
import { captures, type Settings } from './settings.ts'
import { listTables } from './tables.ts'

const IS_SET = `
  select from pg_class c where c.oid = $1 and c.relreplident::text = lower(left($2, 1))
    and (c.relreplident <> 'i' or exists (select from pg_index join pg_class i on i.oid = indexrelid
      where indrelid = c.oid and indisreplident and i.relname = $3))`

/** Applies `replica.identity.autoset.values` to the captured tables that differ from it. */
export async function setReplicaIdentities(
  connection: Connection,
  settings: Settings,
): Promise<void> {
  if (settings.identityRules.length === 0) return
  for (const table of await listTables(connection, settings)) {
    const [rule, other] = settings.identityRules.filter(({ pattern }) =>
      pattern.matches(nameOf(table)),
    )
    if (rule === undefined || !captures(settings, table)) continue
    if (other !== undefined) {
      throw new ConnectError(
        `Several patterns of replica.identity.autoset.values match ${nameOf(table)}. Keep one.`,
      )
    }
    const { identity, index } = rule
    if ((await connection.query(IS_SET, [table.oid, identity, index])).length > 0) continue
    const wanted = index === undefined ? identity : `using index ${pg.escapeIdentifier(index)}`
    // The timeout is short, because all queries of the table wait behind a waiting ALTER TABLE.
    await connection.query(`set local lock_timeout = '2s';
      alter table ${sqlNameOf(table)} replica identity ${wanted}`)
  }
}
