import { shellWord } from '../../../base/shell-word.ts'

/** Returns a step of a remedy that runs SQL. The variables of psql say where, and as whom. */
export function psql(database: string, sql: string): string {
  return ['psql', '-d', database, '-c', sql].map(shellWord).join(' ')
}
