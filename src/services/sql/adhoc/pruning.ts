// Finds out from a WHERE which records need not be fetched. The statement itself is not changed, so
// bounds that are too wide cost only time. DuckDB computes the constants.
import type { Database } from '../engine/database.ts'
import { foldName } from '../engine/quoting.ts'
import { duckDbFailure } from '../engine/sql-error.ts'
import {
  childOf,
  childrenOf,
  nodesIn,
  printExpression,
  type SyntaxNode,
  textsOf,
} from '../engine/syntax-tree.ts'
import { allOf, anyOf, EVERYTHING, type Pruning, UNBOUNDED } from './bounds.ts'

/** A WHERE that decides which records of a table are used. */
export interface Condition {
  readonly where: SyntaxNode
  /** The folded alias or name of the table. */
  readonly table: string
  /** Whether the table is alone in its FROM, so that an unqualified column belongs to it. */
  readonly isAlone: boolean
}

/** The most constants that are evaluated, since each takes a query. */
const MAX_CONSTANTS = 200

const PLAIN_CLASSES = /^(CONSTANT|CAST|TYPE|COMPARISON|BETWEEN|CONJUNCTION|OPERATOR|CASE)$/
/** Functions that give the same result, or a later time, when the statement itself runs. */
const STABLE_FUNCTIONS =
  /^(to_\w+|make_\w+|epoch\w*|date_?(add|sub|trunc)|time_bucket|str[fp]time|timezone|now|today|ago|get_current_timestamp|trunc|abs|mod|least|greatest|list_value|contains|getvariable)$/
const CLOCK_WORDS = /^(current_(date|timestamp)|localtimestamp)$/

const SIDES: Readonly<Record<string, readonly [isLower: boolean, isUpper: boolean]>> = {
  COMPARE_EQUAL: [true, true],
  COMPARE_GREATERTHAN: [true, false],
  COMPARE_GREATERTHANOREQUALTO: [true, false],
  COMPARE_LESSTHAN: [false, true],
  COMPARE_LESSTHANOREQUALTO: [false, true],
}

/** Returns a query for a number. It has no row for a FLOAT, against which offsets are rounded. */
const asNumber = (sql: string) => `SELECT (${sql})::DOUBLE WHERE typeof(${sql}) <> 'FLOAT'`
const asTime = (sql: string) => `SELECT epoch((${sql})::TIMESTAMPTZ) * 1000`
/** For each kind of compared value, the query that turns a constant into an offset or a time. */
const AS_NUMBER = {
  offset: asNumber,
  milliseconds: asNumber,
  timestamp: asTime,
  truncated: asTime,
  date: (sql: string) => asTime(`(${sql})::DATE`),
}

/** Resolves to the pruning of a condition. `partitions` lists all partitions of the topic. */
export function pruningOf(
  database: Database,
  condition: Condition,
  partitions: readonly number[],
): Promise<Pruning> {
  return new Analysis(database, condition, partitions).of(condition.where)
}

class Analysis {
  readonly #database: Database
  readonly #condition: Condition
  readonly #partitions: readonly number[]
  #queries = 0

  constructor(database: Database, condition: Condition, partitions: readonly number[]) {
    this.#database = database
    this.#condition = condition
    this.#partitions = partitions
  }

  async of(node: SyntaxNode): Promise<Pruning> {
    if (this.#dependsOnlyOn(node, 'partition')) return this.#ofPartitions(node)
    const children = childrenOf(node, 'children')
    switch (node['type']) {
      case 'CONJUNCTION_AND':
        return allOf(await inTurn(children, (child) => this.of(child)))
      case 'CONJUNCTION_OR':
        return anyOf(await inTurn(children, (child) => this.of(child)))
      case 'COMPARE_IN': {
        const [input, ...items] = children
        if (items.length === 0) return EVERYTHING
        return anyOf(await inTurn(items, (item) => this.#compared(input, item, true, true)))
      }
      case 'COMPARE_BETWEEN':
        return allOf([
          await this.#compared(childOf(node, 'input'), childOf(node, 'lower'), true, false),
          await this.#compared(childOf(node, 'input'), childOf(node, 'upper'), false, true),
        ])
      default: {
        const sides = node['class'] === 'COMPARISON' ? SIDES[String(node['type'])] : undefined
        if (sides === undefined) return EVERYTHING
        const [left, right] = [childOf(node, 'left'), childOf(node, 'right')]
        const isStrict = String(node['type']).endsWith('THAN')
        return allOf([
          await this.#compared(left, right, sides[0], sides[1], isStrict),
          await this.#compared(right, left, sides[1], sides[0], isStrict),
        ])
      }
    }
  }

  async #ofPartitions(node: SyntaxNode): Promise<Pruning> {
    const copy = structuredClone(node)
    for (const each of nodesIn(copy)) {
      if (this.#columnOf(each) === 'partition') each['column_names'] = ['partition']
    }
    const all = `(SELECT unnest([${this.#partitions}]::INTEGER[]) AS "partition")`
    const rows = await this.#rows(copy, (sql) => `SELECT "partition" FROM ${all} WHERE ${sql}`)
    if (rows === undefined) return EVERYTHING
    const accepted = new Set(rows.flat())
    return (partition) => (accepted.has(partition) ? UNBOUNDED : undefined)
  }

  /** Returns the pruning for a `constant` that bounds `input` from below, above or both sides. */
  async #compared(
    input: SyntaxNode | undefined,
    constant: SyntaxNode | undefined,
    isLower: boolean,
    isUpper: boolean,
    isStrict = false,
  ): Promise<Pruning> {
    const measure = input && this.#measureOf(input)
    if (!measure || constant === undefined || !this.#dependsOnlyOn(constant)) return EVERYTHING
    const [[value] = []] = (await this.#rows(constant, AS_NUMBER[measure])) ?? []
    if (typeof value !== 'number' || !(Math.abs(value) < Number.MAX_SAFE_INTEGER)) return EVERYTHING
    // A truncated time is before the timestamp, and the clock moves on, so neither gives an end.
    const isRounded = measure === 'truncated' || measure === 'date'
    const hasEnd = isUpper && !isRounded && !nodesIn(constant).some(readsClock)
    // `offset > 7` must not read that record, since it may be one that fails the statement.
    const isWhole = childOf(constant, 'literal')?.['kind'] === 'INTEGER'
    const step = Number(isStrict && isWhole && measure === 'offset')
    const [from, to] = [
      isLower ? Math.floor(value) + step : -Infinity,
      hasEnd ? Math.ceil(value) - step : Infinity,
    ]
    const bounds =
      measure === 'offset'
        ? { ...UNBOUNDED, fromOffset: from, toOffset: to }
        : { ...UNBOUNDED, fromMs: from, toMs: to }
    return () => bounds
  }

  #measureOf(node: SyntaxNode): keyof typeof AS_NUMBER | undefined {
    const column = this.#columnOf(node)
    if (column === 'offset' || column === 'timestamp') return column
    const last = childOf(childrenOf(node, 'arguments').at(-1), 'expression')
    if (this.#columnOf(childOf(node, 'child') ?? last) !== 'timestamp') return undefined
    const name = foldName(
      String(node['function_name'] ?? childOf(node, 'type_expr')?.['type_name']),
    )
    if (name === 'epoch_ms') return 'milliseconds'
    if (name === 'date_trunc') return 'truncated'
    return name === 'date' ? name : undefined
  }

  /** Returns the folded name of a node that is a column of the table. `_offset` is `offset`. */
  #columnOf(node: SyntaxNode | undefined): string | undefined {
    if (node?.['class'] !== 'COLUMN_REF') return undefined
    const { table, isAlone } = this.#condition
    const [first, second, third] = textsOf(node, 'column_names').map(foldName)
    const isQualified = first === table && third === undefined
    const name = second === undefined ? isAlone && first : isQualified && second
    return name ? name.replace(/^_(?=(partition|offset|timestamp)$)/, '') : undefined
  }

  #dependsOnlyOn(tree: SyntaxNode, column?: string): boolean {
    return nodesIn(tree).every((node) => {
      const { class: kind, function_name: name, is_operator: isOperator } = node
      if (kind === undefined) return true
      if (column !== undefined && readsClock(node)) return false
      if (kind === 'FUNCTION') return isOperator === true || STABLE_FUNCTIONS.test(String(name))
      if (kind !== 'COLUMN_REF') return PLAIN_CLASSES.test(String(kind))
      return readsClock(node) || (column !== undefined && this.#columnOf(node) === column)
    })
  }

  /** Evaluates an expression. An error gives undefined, since the statement will report it. */
  async #rows(expression: SyntaxNode, query: (sql: string) => string) {
    if (this.#queries++ >= MAX_CONSTANTS) return undefined
    try {
      return await this.#database.rows(query(await printExpression(this.#database, expression)))
    } catch (error) {
      if (duckDbFailure(error) === undefined) throw error
      return undefined
    }
  }
}

function readsClock(node: SyntaxNode): boolean {
  if (node['class'] === 'FUNCTION') {
    return /^(now|today|ago|get_current_timestamp)$/.test(String(node['function_name']))
  }
  return CLOCK_WORDS.test(foldName(textsOf(node, 'column_names').join('.')))
}

/** Runs the items one after another, since a connection runs one query at a time. */
async function inTurn<Item, Result>(items: readonly Item[], run: (item: Item) => Promise<Result>) {
  const results: Result[] = []
  for (const item of items) results.push(await run(item))
  return results
}
