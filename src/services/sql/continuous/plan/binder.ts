import type { ResultColumn } from '../../engine/database.ts'
import { withDialectAdvice } from '../../engine/other-dialects.ts'
import { QueryTypes } from '../../engine/query-types.ts'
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
import type { Workspace } from '../workspace.ts'
import { Dialect } from './dialect.ts'
import { Differences } from './differences.ts'
import { Quotients } from './quotients.ts'
import { placeOf, undeclaredError } from './refusals.ts'
import { RECORD } from './relation.ts'

/** The allowed table functions. All others read files, or the database itself. */
const TABLE_FUNCTIONS = /^(unnest|range|generate_series|json_each|json_tree)$/

export interface BindOptions {
  readonly isSandboxed: boolean
  /** Whether decimals are divided as DOUBLE, which the state of a query from before format 10 needs. */
  readonly dividesAsDouble?: boolean | undefined
}

export interface BoundQuery {
  /** The tree to plan, in which a quotient of decimals is a decimal. */
  readonly node: SyntaxNode
  /** The tree of `sql`, which `Binder.types` knows. */
  readonly written: SyntaxNode
  readonly sql: SqlText
  /** The columns of `sql`, where a quotient is a DOUBLE. The output has these types. */
  readonly columns: ResultColumn[]
}

/** Has DuckDB check queries before they are planned, so that errors point into the script. */
export class Binder {
  readonly workspace: Workspace
  readonly sql: SqlText
  readonly dialect: Dialect
  readonly isInUtc: boolean
  readonly types: QueryTypes
  readonly quotients: Quotients
  readonly differences: Differences
  /** Where the script first divides decimals. */
  firstQuotient: { readonly sql: SqlText; readonly at: number } | undefined
  readonly options: BindOptions
  readonly #names: readonly string[]

  constructor(workspace: Workspace, script: Script, options: BindOptions) {
    this.workspace = workspace
    this.sql = script.sql
    this.dialect = new Dialect(script.timeZone?.value)
    this.isInUtc = script.timeZone === undefined
    this.#names = [...script.tables, ...script.queryTables, ...script.views].map(({ name }) => name)
    this.options = options
    this.types = new QueryTypes(workspace.database)
    this.quotients = new Quotients(workspace, this.types)
    this.differences = new Differences(this.types, this.quotients.decimals)
  }

  async bind(query: SqlText): Promise<BoundQuery> {
    if (this.options.isSandboxed) refuseFileAccess(query)
    const sql = this.dialect.translate(query)
    const written = await parseQuery(this.workspace.database, sql)
    if (written === undefined) throw sql.errorAt(0, 'this is not supported in a continuous query')
    for (const each of nodesIn(written)) {
      const name = String(childOf(each, 'function')?.['function_name'])
      if (each['type'] !== 'TABLE_FUNCTION' || TABLE_FUNCTIONS.test(foldName(name))) continue
      throw sql.errorAt(placeOf(sql, each), `a continuous query cannot read from ${name}()`)
    }
    const columns = await this.explained(sql, () => this.workspace.columnsOf(sql.text))
    this.types.add(written)
    await this.differences.check(written, sql)
    const quotient = await this.quotients.firstIn(written)
    this.firstQuotient ??= quotient && { sql, at: placeOf(sql, quotient) }
    const isKept = quotient === undefined || this.options.dividesAsDouble
    const node = isKept ? structuredClone(written) : await this.quotients.rewritten(written)
    for (const each of nodesIn(node)) {
      if (each['function_name'] === 'flink_current_watermark') await this.#addRecord(each)
    }
    return { node, written, sql, columns }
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
