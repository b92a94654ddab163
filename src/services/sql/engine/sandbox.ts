import type { SqlText } from './sql-text.ts'
import { isOneOf, tokensOf } from './tokens.ts'

/** Table functions that open files, change the database, or run SQL that is in a text. */
const FORBIDDEN_FUNCTION =
  /^(read_\w+|parquet_\w+|sniff_csv|glob|query|query_table|json_execute_serialized_sql|json_serialize_plan|sql_auto_complete|arrow_scan\w*|seq_scan|\w*checkpoint|(en|dis)able_\w+|duckdb_(extension\w*|temporary_files|secrets)|which_secret)$|\w_external_resource/
const STATEMENTS = ['copy', 'export', 'import', 'attach', 'install', 'load']

/**
 * Throws `SqlError` if SQL from the network names a function or a statement for files. A sandboxed
 * `Database` refuses files itself, except those in its own folder for spilled data.
 */
export function refuseFileAccess(sql: SqlText): void {
  const tokens = tokensOf(sql.text)
  for (const [index, token] of tokens.entries()) {
    const [before, opening, next] = [tokens[index - 2], tokens[index - 1], tokens[index + 1]]
    const name = token.text
    const isCall = isOneOf(next, '(') && FORBIDDEN_FUNCTION.test(name.toLowerCase())
    // The body of a CTE may be any statement.
    const isFirst =
      opening === undefined ||
      isOneOf(opening, ';') ||
      (isOneOf(opening, '(') && isOneOf(before, 'as', 'materialized'))
    if (isCall || (isFirst && isOneOf(token, ...STATEMENTS))) {
      throw sql.errorAt(token.start, `${name} is not allowed in SQL that is sent to a server`)
    }
  }
}
