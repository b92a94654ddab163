import { withDialectAdvice } from '../../engine/other-dialects.ts'
import { foldName } from '../../engine/quoting.ts'
import { refuseFileAccess } from '../../engine/sandbox.ts'
import { duckDbFailure } from '../../engine/sql-error.ts'
import { SqlText } from '../../engine/sql-text.ts'
import {
  childOf,
  childrenOf,
  nodesIn,
  parseQuery,
  printExpression,
  type SyntaxNode,
} from '../../engine/syntax-tree.ts'
import type { Script } from '../../script/script.ts'
import type { ResultColumn, Workspace } from '../workspace.ts'
import { Dialect } from './dialect.ts'
import { placeOf, undeclaredError } from './refusals.ts'
import { RECORD } from './relation.ts'

/** The allowed table functions. All others read files, or the database itself. */
const TABLE_FUNCTIONS = /^(unnest|range|generate_series|json_each|json_tree)$/

/** Has DuckDB check queries before they are planned, so that errors point into the script. */
export class Binder {
  readonly workspace: Workspace
  readonly sql: SqlText
  readonly dialect: Dialect
  readonly isInUtc: boolean
  readonly #names: readonly string[]
  readonly #isSandboxed: boolean

  constructor(workspace: Workspace, script: Script, isSandboxed: boolean) {
    this.workspace = workspace
    this.sql = script.sql
    this.dialect = new Dialect(script.timeZone?.value)
    this.isInUtc = script.timeZone === undefined
    this.#names = [...script.tables, ...script.queryTables, ...script.views].map(({ name }) => name)
    this.#isSandboxed = isSandboxed
  }

  async bind(query: SqlText): Promise<{ node: SyntaxNode; sql: SqlText; columns: ResultColumn[] }> {
    if (this.#isSandboxed) refuseFileAccess(query)
    const sql = this.dialect.translate(query)
    const node = await parseQuery(this.workspace.database, sql)
    if (node === undefined) throw sql.errorAt(0, 'this is not supported in a continuous query')
    for (const each of nodesIn(node)) {
      if (each['function_name'] === 'flink_current_watermark') await this.#addRecord(each)
      const name = String(childOf(each, 'function')?.['function_name'])
      if (each['type'] !== 'TABLE_FUNCTION' || TABLE_FUNCTIONS.test(foldName(name))) continue
      throw sql.errorAt(placeOf(sql, each), `a continuous query cannot read from ${name}()`)
    }
    return {
      node,
      sql,
      columns: await this.explained(sql, () => this.workspace.columnsOf(sql.text)),
    }
  }

  /** Rewrites CURRENT_WATERMARK to read the column `RECORD`, which only planned queries have. */
  async #addRecord(call: SyntaxNode): Promise<void> {
    const { database } = this.workspace
    const written = await printExpression(database, call)
    const time = written.slice(written.indexOf('(') + 1, -1)
    const query = await parseQuery(
      database,
      new SqlText(`SELECT flink_watermark_of(${time}, ${RECORD})`),
    )
    const { alias, query_location } = call
    Object.assign(call, childrenOf(query, 'select_list')[0], { alias, query_location })
  }

  async explained<Value>(sql: SqlText, work: () => Promise<Value>): Promise<Value> {
    try {
      return await work()
    } catch (error) {
      const { reason = '', name, position } = duckDbFailure(error) ?? {}
      if (name === undefined || !reason.startsWith('Table with name'))
        throw withDialectAdvice(sql.explain(error), sql)
      throw undeclaredError(sql, sql.indexOfByte(position) ?? 0, name, this.#names)
    }
  }
}
