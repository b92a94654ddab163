import { pushAll } from '../../../../base/push-all.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import { type SyntaxNode, textsOf } from '../../engine/syntax-tree.ts'
import { overwrite, selectFrom, star, subquery, tableReference } from '../../engine/trees.ts'
import {
  followsWatermark,
  type OperatorInput,
  type OperatorSpec,
  type PlannedOperator,
  Reads,
  WHOLE_ROWS,
} from './reads.ts'
import { placeOf, unboundedState } from './refusals.ts'
import {
  columnOf,
  columnReference,
  type Item,
  type PlannedColumn,
  RANK,
  RECORD,
  type Relation,
  type Role,
  type Scope,
} from './relation.ts'
import { OWN_PREFIX } from './topic-table.ts'
import { volatileCallsIn } from './volatile.ts'

/** The prefix of the names of the columns that operators compute. */
export const RESULT = `${OWN_PREFIX}_result_`

/** The text of a query, and what the part of it that is being planned reads. */
export interface QueryPart {
  readonly sql: SqlText
  readonly reads: Reads
}

/** One input of an operator. A join has two. */
export interface Side extends Pick<OperatorInput, 'keys' | 'time' | 'conditions' | 'reads'> {
  readonly from: unknown
  readonly where?: unknown
  readonly scope: Scope
}

/** The FROM and the scope that a query reads in place of the operator's input. */
export interface Output {
  readonly operator: PlannedOperator
  readonly from: SyntaxNode
  readonly scope: Scope
}

/** Collects the operators of a statement. */
export class OperatorPlanner {
  /** The operators, each after those that it reads. */
  readonly all: PlannedOperator[] = []
  /** The volatile calls over changing rows whose values no operator keeps. */
  readonly volatileCalls: SyntaxNode[] = []
  /** Whether the planner adds operators that keep the values of volatile calls. */
  readonly isExact: boolean
  readonly #prefix: string

  constructor(prefix: string, isExact: boolean) {
    this.#prefix = prefix
    this.isExact = isExact
  }

  /** The name of a column that the next operator computes. `stable` does not change that name. */
  resultName(index: number): string {
    return `${RESULT}${this.all.filter(({ spec }) => spec.kind !== 'given').length}_${index}`
  }

  /**
   * Replaces the volatile calls in `clauses` by columns that have the same value when a row is
   * added and when it is taken back. Returns what the clauses must read in place of `input`.
   */
  stable<Input extends Pick<Side, 'from' | 'scope'>>(
    place: QueryPart,
    input: Input,
    clauses: SyntaxNode,
  ): Input {
    const found = input.scope.changes ? volatileCallsIn(clauses, input.scope) : []
    if (found[0] === undefined || !this.isExact) {
      pushAll(this.volatileCalls, found)
      return input
    }
    const { reads } = place
    const { hasJoin } = reads
    const spec = { kind: 'given', calls: found.map((call) => ({ ...call })) } as const
    const side = { from: input.from, scope: input.scope, keys: [], reads }
    const { operator, from, scope } = this.#add(place, found[0], spec, [side])
    // A subquery in the clauses is still a join.
    reads.hasJoin = hasJoin
    for (const [index, call] of found.entries()) {
      const alias = call['alias'] || (textsOf(call, 'column_names')[0] ?? '')
      overwrite(call, { ...columnReference(operator.results[index]!), alias })
    }
    return { ...input, from, scope }
  }

  /** Returns the operator whose ROW_NUMBER() a column with this role is. */
  rankedBy(role: Role | undefined): PlannedOperator | undefined {
    return role?.part === RANK ? this.all.find(({ name }) => name === role.operator) : undefined
  }

  /** Adds an operator. The input tables keep their aliases and columns, unless it aggregates. */
  add(place: QueryPart, node: SyntaxNode, spec: OperatorSpec, sides: readonly Side[]): Output {
    const inputs = sides.map((side) => {
      const { where, keys, conditions, reads } = side
      return this.stable({ ...place, reads }, side, { where, keys, conditions, spec })
    })
    return this.#add(place, node, spec, inputs)
  }

  #add(
    { sql, reads }: QueryPart,
    node: SyntaxNode,
    spec: OperatorSpec,
    sides: readonly Side[],
  ): Output {
    const [name, at] = [`${this.#prefix}_operator_${this.all.length}`, placeOf(sql, node)]
    const carried = ({ scope }: Side) => (spec.kind === 'aggregate' ? [] : scope.items)
    for (const side of sides) {
      if (carried(side).flatMap(({ columns }) => columns).length <= side.scope.columns.length)
        continue
      throw unboundedState(sql, at, 'this cannot follow a join with USING. Write that with ON')
    }
    const inputs = sides.map((side) => ({
      select: { ...selectFrom(side.from), where_clause: side.where },
      reads: side.reads.moveTo(new Reads()),
      changes: side.scope.changes === true,
      items: carried(side).map(({ alias }) => alias),
      keys: side.keys,
      time: side.time,
      conditions: side.conditions ?? [],
    }))
    const parts = resultParts(spec, sides[0]?.keys.length ?? 0)
    const results = parts.map((_, index) =>
      spec.kind === 'given' ? `${RESULT}given_${this.all.length}_${index}` : this.resultName(index),
    )
    const undecided = { limit: Infinity, upserts: false, forgets: true }
    const operator = { name, spec, inputs, results, sql, at, ...undecided }
    this.all.push(operator)
    reads.operators.add(operator)

    const changes = inputs.some((input) => input.changes) || takesRowsBack(spec)
    const keyRole = (part: number | undefined): Role | undefined =>
      part === undefined ? undefined : { kind: 'key', operator: name, part }
    const keepsTimes = (spec.kind === 'over' || followsWatermark(operator)) && !reads.isAfterWindows
    const items: Item[] = sides.flatMap((side) => {
      const keys = spec.kind === 'join' ? [] : side.keys.map((key) => columnOf(side.scope, key))
      const roleAfter = (column: PlannedColumn) => {
        if (spec.kind === 'given') return column.role
        if (keepsTimes) return /time|clock/.test(column.role?.kind ?? '') ? column.role : undefined
        return keys.includes(column) ? keyRole(keys.indexOf(column)) : undefined
      }
      return carried(side).map(({ alias, columns, hidden }) => ({
        alias,
        columns: columns.map((column) => ({ name: column.name, role: roleAfter(column) })),
        hidden: hidden.filter((each) => each !== RECORD),
      }))
    })
    const { alias = name, columns = [], hidden = [] } = items[0] ?? {}
    const own = results.map((result, index) => ({ name: result, role: keyRole(parts[index]) }))
    items[0] = { alias, columns: [...columns, ...own], hidden: [...hidden, ...results, RECORD] }
    const from = items
      .map(
        (item, index): SyntaxNode => ({ ...tableReference(`${name}_${index}`), alias: item.alias }),
      )
      .reduce((left, right) => ({
        type: 'JOIN',
        join_type: 'INNER',
        ref_type: 'POSITIONAL',
        left,
        right,
      }))
    const all = items.flatMap((item) => item.columns)
    return { operator, from, scope: { kind: 'rows', changes, columns: all, items } }
  }

  /** Changes `query` so that its rows pass through an operator. `keys` are indexes of columns. */
  wrap(
    place: QueryPart,
    query: SyntaxNode,
    relation: Relation,
    spec: OperatorSpec,
    keys: readonly number[],
  ) {
    const alias = WHOLE_ROWS
    const scope = { ...relation, items: [{ alias, columns: relation.columns, hidden: [] }] }
    const from = { ...subquery({ ...query }), alias }
    const positions = keys.map((index) => ({
      class: 'POSITIONAL_REFERENCE',
      type: 'POSITIONAL_REFERENCE',
      index: index + 1,
    }))
    const output = this.add(place, query, spec, [
      { from, scope, keys: positions, reads: place.reads },
    ])
    const { name: operator, results } = output.operator
    overwrite(query, selectFrom(output.from, [star(...results, RECORD), columnReference(RECORD)]))
    const columns = relation.columns.map(({ name }, index): PlannedColumn => {
      const part = keys.indexOf(index)
      return { name, role: part < 0 ? undefined : { kind: 'key', operator, part } }
    })
    const wrapped: Relation = { kind: 'rows', changes: output.scope.changes, columns }
    return { operator: output.operator, relation: wrapped }
  }
}

export function takesRowsBack(spec: OperatorSpec): boolean {
  if (spec.kind === 'join') return spec.bounds.length === 0 && spec.isOuter.includes(true)
  return spec.kind === 'aggregate' ? spec.calls.length > 0 : /^(top|upserts)$/.test(spec.kind)
}

/** Returns for each result column of an operator its index in the operator's key, if any. */
function resultParts(spec: OperatorSpec, keyCount: number): (number | undefined)[] {
  if (spec.kind === 'top') return [RANK]
  if (!('calls' in spec)) return []
  const calls = spec.calls.map(({ type }) => (type === 'WINDOW_ROW_NUMBER' ? RANK : undefined))
  return spec.kind === 'over' ? calls : [...Array(keyCount).keys(), ...calls]
}
