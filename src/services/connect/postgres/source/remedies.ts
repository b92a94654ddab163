/** The parts that the notices of the source share. */
import { type Notice, noticeOf, ottla } from '../../../notices/notice.ts'
import { psql } from '../remedies.ts'
import { sqlNameOf, type TableName } from './catalog.ts'
import type { Settings } from './settings.ts'

export const UNTIL_SNAPSHOT = 'a snapshot without a filter has sent the table again'
export const UNTIL_RESTART = 'the connector is restarted'

/** A remedy has statements for this many tables. The notice then stays for the others. */
const MAX_TABLES = 20

export function adviceOf(subject: string, text: string, remedy: string[] = []): Notice {
  return noticeOf('advice', { subject, text, remedy, until: UNTIL_RESTART })
}

export function updateStep({ name }: Settings, ...pairs: string[]): string {
  return ottla('connector', 'update', name, ...pairs)
}

/** Returns the commands that set these keys and take a snapshot. */
export function snapshotSteps(settings: Settings, ...pairs: string[]): string[] {
  const all = settings.snapshotMode === 'no_data' ? [...pairs, 'snapshot.mode=initial'] : pairs
  const snapshot = ottla('connector', 'snapshot', settings.name)
  return all.length === 0 ? [snapshot] : [updateStep(settings, ...all), snapshot]
}

/** Returns the command that runs a statement for each table, given its name in SQL. */
export function sqlStep<Table extends TableName>(
  { server }: Settings,
  tables: readonly Table[],
  statementOf: (name: string, table: Table) => string,
): string {
  const statements = tables.slice(0, MAX_TABLES).map((one) => statementOf(sqlNameOf(one), one))
  return psql(server.database, statements.join('; '))
}

export const fullIdentity = (table: string) => `ALTER TABLE ${table} REPLICA IDENTITY FULL`

/** Returns the `KEY=VALUE` that also leaves out these columns, each as `schema.table.column`. */
export function excluding(
  { columns, excludedColumns }: Settings,
  names: readonly string[],
): string {
  if (columns.included.length > 0) return 'column.include.list=OTHER_COLUMNS'
  const patterns = names.map((name) => name.replace(/[\\^$*+?()[\]{}|,]/g, '.'))
  return `column.exclude.list=${[excludedColumns, ...patterns].filter(Boolean)}`
}
