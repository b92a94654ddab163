import type { DuckDBType } from '@duckdb/node-api'
import { foldName, quoteName } from '../../engine/quoting.ts'
import { printExpression, printQuery, type SyntaxNode } from '../../engine/syntax-tree.ts'
import { typeText } from '../../engine/values.ts'
import { type OperatorInput, WHOLE_ROWS } from '../plan/reads.ts'
import { RECORD, RECORD_KEY, UNCHANGED } from '../plan/relation.ts'
import { OWN_PREFIX } from '../plan/topic-table.ts'
import type { Workspace } from '../workspace.ts'

export interface Column {
  readonly name: string
  readonly type: string
  /** The SQL for the column's value in the input, or undefined if the statement does not use it. */
  readonly sql: string | undefined
}

/** An input of an operator as SQL, with the types that DuckDB gives its expressions. */
export class InputQuery {
  readonly plan: OperatorInput
  /** The FROM and WHERE clauses of the input. */
  readonly from: string
  readonly #workspace: Workspace

  private constructor(workspace: Workspace, plan: OperatorInput, from: string) {
    this.#workspace = workspace
    this.plan = plan
    this.from = from
  }

  static async of(workspace: Workspace, plan: OperatorInput): Promise<InputQuery> {
    const select = await printQuery(workspace.database, plan.select)
    return new InputQuery(workspace, plan, select.slice('SELECT * '.length))
  }

  /** Returns the SQL of each expression that is not undefined. */
  async print(expressions: readonly (SyntaxNode | undefined)[]): Promise<string[]> {
    const texts: string[] = []
    for (const each of expressions) {
      if (each) texts.push(`(${await printExpression(this.#workspace.database, each)})`)
    }
    return texts
  }

  async typeOf(expression: string): Promise<DuckDBType> {
    return (await this.#workspace.columnsOf(`SELECT ${expression} ${this.from}`))[0]!.type
  }

  /** Returns the value of an expression without columns. */
  async constant(expression: string): Promise<unknown> {
    return (await this.#workspace.database.rows(`SELECT ${expression}`))[0]?.[0]
  }

  /** Returns the length of an interval, or NaN if it has months, whose length varies. */
  async microseconds(interval: SyntaxNode | undefined): Promise<number> {
    const value = await this.constant(`CAST(${await this.print([interval])} AS INTERVAL)`)
    const isFixed =
      value instanceof this.#workspace.database.duckdb.DuckDBIntervalValue && value.months === 0
    return isFixed ? value.days * 86_400e6 + Number(value.micros) : Number.NaN
  }

  /** Returns the columns of each table that passes through. Without `used`, all are used. */
  async items(used: ReadonlySet<string> | undefined): Promise<Column[][]> {
    const items: Column[][] = []
    for (const alias of this.plan.items) {
      const isUsed = (name: string) =>
        alias === WHOLE_ROWS || name.startsWith(OWN_PREFIX) || (used?.has(foldName(name)) ?? true)
      const columns = await this.#workspace.columnsOf(`SELECT ${quoteName(alias)}.* ${this.from}`)
      items.push(
        columns
          .filter(({ name }) => ![RECORD, UNCHANGED, RECORD_KEY].includes(name))
          .map(({ name, type }) => ({
            name,
            type: storedType(type),
            sql: isUsed(name) ? `${quoteName(alias)}.${quoteName(name)}` : undefined,
          })),
      )
    }
    return items
  }
}

/** Returns a type that a table can have. The type of a bare NULL becomes INTEGER. */
export function storedType(type: DuckDBType): string {
  return typeText(type).replace(/\bSQLNULL\b/g, 'INTEGER')
}

/** Wraps the SQL of a key so that the floats 0 and -0, whose texts differ, are one key. */
export function comparable(expression: string, type: string): string {
  return /^(FLOAT|DOUBLE)$/.test(type) ? `if(${expression} = 0, 0, ${expression})` : expression
}
