import type { Connection } from '../connection.ts'
import { Catalog } from './catalog.ts'
import { captures } from './settings.ts'
import { Table, type TableContext } from './table.ts'
import type { ListedTable } from './tables.ts'

/** Throws for a column of an unknown type, so that a task that is bound to fail creates no slot. */
export async function checkTypes(
  connection: Connection,
  context: TableContext,
  all: readonly ListedTable[],
): Promise<void> {
  if (!context.settings.refusesUnknownTypes) return
  const catalog = new Catalog(connection)
  for (const listed of all) {
    if (listed.published === null || !captures(context.settings, listed)) continue
    new Table(await catalog.describe(listed), context)
  }
}
