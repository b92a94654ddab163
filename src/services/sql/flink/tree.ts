import type { ColumnType } from '../script/column-type.ts'
import type { Name } from '../script/script.ts'

/** Each `at` is an index of the text that was parsed. */
export type Expression = { readonly at: number } & (
  | { readonly kind: 'string'; readonly value: string }
  | { readonly kind: 'number'; readonly text: string }
  /** NULL, CURRENT_DATE, or a unit as an argument. */
  | { readonly kind: 'keyword'; readonly text: string }
  | { readonly kind: 'interval'; readonly amount: Expression; readonly unit: string }
  | { readonly kind: 'column'; readonly path: readonly Name[] }
  /** The name of an operator is in capitals, as in `NOT BETWEEN`, `IS NULL` or `[]`. */
  | { readonly kind: 'operator'; readonly name: string; readonly operands: readonly Expression[] }
  | { readonly kind: 'field'; readonly row: Expression; readonly name: string }
  | Call
  | Case
  | Cast
  | { readonly kind: 'subquery'; readonly query: Query }
)

export interface Call {
  readonly kind: 'call'
  /** The name of the function, in lower case. */
  readonly name: string
  readonly parameters: readonly Expression[]
  /** The words between the parameters, where they are not commas: `FROM` in EXTRACT. */
  readonly separators: readonly string[]
  readonly isDistinct: boolean
  readonly order: readonly Ordering[]
  readonly filter: Expression | undefined
  readonly over: Over | Name | undefined
}

export interface Over {
  readonly partition: readonly Expression[]
  readonly order: readonly Ordering[]
  /** The frame as Flink spells it, or an empty text. */
  readonly frame: string
}

export interface Ordering {
  readonly by: Expression
  /** The words after the expression, such as ` DESC NULLS LAST`. */
  readonly direction: string
}

export interface Case {
  readonly kind: 'case'
  readonly subject: Expression | undefined
  readonly branches: readonly (readonly [when: Expression, result: Expression])[]
  readonly otherwise: Expression | undefined
}

export interface Cast {
  readonly kind: 'cast'
  readonly value: Expression
  readonly type: ColumnType
  readonly isTry: boolean
}

export interface Query {
  readonly with: readonly { readonly name: string; readonly query: Query }[]
  readonly first: Select | Query
  /** `operator` is UNION ALL, EXCEPT and so on. */
  readonly others: readonly { readonly operator: string; readonly query: Select | Query }[]
  readonly order: readonly Ordering[]
  readonly limit: string | undefined
}

export interface Select {
  readonly at: number
  readonly isDistinct: boolean
  readonly items: readonly Item[]
  readonly from: Source | undefined
  readonly joins: readonly Join[]
  readonly where: Expression | undefined
  readonly groupBy: readonly Expression[] | 'all' | undefined
  readonly having: Expression | undefined
  /** The windows that the WINDOW clause names. */
  readonly windows: readonly (Over & Name)[]
  readonly qualify: Expression | undefined
}

export type Item =
  | { readonly expression: Expression; readonly alias: string | undefined }
  /** A `*`, with the table before it and the columns of its EXCLUDE. */
  | { readonly table: string | undefined; readonly excluded: readonly string[] }

export type Source = {
  readonly at: number
  readonly alias: string | undefined
  readonly columnAliases: readonly string[]
  readonly asOf: Expression | undefined
} & SourceBody

export type SourceBody =
  | { readonly kind: 'table'; readonly name: string }
  | { readonly kind: 'query'; readonly query: Query }
  | { readonly kind: 'unnest'; readonly array: Expression }
  | {
      readonly kind: 'window'
      readonly name: string
      readonly table: Name | Query
      readonly partition: readonly Name[]
      readonly time: Name
      readonly intervalsMs: readonly number[]
    }

export interface Join {
  readonly operator: string
  readonly source: Source
  readonly on: Expression | undefined
  readonly using: readonly Name[]
}

/** Splits a condition at each AND. */
export function conjuncts(condition: Expression | undefined): Expression[] {
  if (condition === undefined) return []
  const isAnd = condition.kind === 'operator' && condition.name === 'AND'
  return isAnd ? condition.operands.flatMap(conjuncts) : [condition]
}
