// Plans a join of streams without windows: within an interval, or of all their rows.
import { childOf, type SyntaxNode, textsOf } from '../../engine/syntax-tree.ts'
import { allOf, argumentsOf, overwrite, selectFrom, subquery } from '../../engine/trees.ts'
import { optional } from './joins.ts'
import type { OperatorPlanner, QueryPart } from './operator-planner.ts'
import type { Reads, TimeBound } from './reads.ts'
import { placeOf, unboundedState } from './refusals.ts'
import {
  type Comparison,
  columnIn,
  columnOf,
  comparisonsOf,
  conjunctsOf,
  equalitiesOf,
  isEventTime,
  roleOf,
  type Scope,
} from './relation.ts'
import { expressionsOf } from './select.ts'

interface JoinSide {
  readonly scope: Scope
  readonly keys: SyntaxNode[]
  readonly conditions: SyntaxNode[]
  time?: SyntaxNode
}

type Sides = readonly [JoinSide, JoinSide]

/** Replaces `join` by an operator's output. `filters` are the conditions of the WHERE above it. */
export function planStreamJoin(
  place: QueryPart,
  operators: OperatorPlanner,
  join: SyntaxNode,
  inputs: readonly [[Scope, Reads], [Scope, Reads]],
  filters: readonly SyntaxNode[],
): Scope {
  const refusal = (reason: string, node = join) =>
    unboundedState(place.sql, placeOf(place.sql, node), reason)
  const type = String(join['join_type'])
  const isOuter = [/^(LEFT|FULL|OUTER)$/.test(type), /^(RIGHT|FULL|OUTER)$/.test(type)]
  const changes = inputs.some(([scope]) => scope.changes)
  const isPlain =
    /^(REGULAR|CROSS)$/.test(String(join['ref_type'])) &&
    textsOf(join, 'using_columns').length === 0
  if (!isPlain || (type !== 'INNER' && !isOuter.includes(true))) {
    throw refusal('without windows, streams need an inner or outer join with ON')
  }
  const sideOf = ([scope]: [Scope, Reads]): JoinSide => ({ scope, keys: [], conditions: [] })
  const sides: Sides = [sideOf(inputs[0]), sideOf(inputs[1])]
  const [conditions, implied] = [
    conjunctsOf(childOf(join, 'condition')),
    type === 'INNER' ? filters : [],
  ]
  const found = [...conditions, ...implied]
    .flatMap(comparisonsOf)
    .flatMap((each) => boundOf(sides, each) ?? [])
  const bounds = !changes && new Set(found.map(({ isUpper }) => isUpper)).size === 2 ? found : []
  /** Moves a condition into the operator, and returns false if that cannot check all of it. */
  const takes = (condition: SyntaxNode): boolean => {
    const parts = bounds.length > 0 ? comparisonsOf(condition) : []
    return (
      (parts.length > 0 && parts.every((each) => boundOf(sides, each))) ||
      takesEquality(sides, condition)
    )
  }
  const others: SyntaxNode[] = []
  for (const condition of conditions.filter((each) => !takes(each))) {
    const side = sides.find(({ scope }) => isOver(scope, condition))
    ;(side?.conditions ?? others).push(condition)
  }
  for (const filter of implied) takes(filter)
  if (!changes && bounds.length + sides[0].keys.length === 0) {
    const interval = "b.ts BETWEEN a.ts AND a.ts + INTERVAL '1' HOUR"
    throw refusal(
      `a join of streams needs a key, as in a.id = b.id, or an interval, as in ${interval}`,
    )
  }
  if (others[0] !== undefined && type !== 'INNER') {
    throw refusal(
      'an outer join of streams can compare its sides only with =, and by their times',
      others[0],
    )
  }
  const pairs = operators.add(
    place,
    join,
    { kind: 'join', isOuter, bounds },
    inputs.map(([, reads], index) => ({
      ...sides[index]!,
      from: join[index === 0 ? 'left' : 'right'],
      scope: isOuter[1 - index] ? optional(sides[index]!.scope) : sides[index]!.scope,
      reads,
    })),
  )
  const { from, scope } = operators.stable(place, pairs, { others })
  overwrite(join, others.length === 0 ? from : filtered(from, others))
  place.reads.hasJoin ||= others.length > 0
  return scope
}

/** Filters a FROM, which has no WHERE of its own, by a semi join with a single row. */
function filtered(left: SyntaxNode, conditions: readonly SyntaxNode[]): SyntaxNode {
  const one = { class: 'CONSTANT', type: 'VALUE_CONSTANT', literal: { kind: 'INTEGER', text: '1' } }
  const right = subquery(selectFrom({ type: 'EMPTY' }, [one]))
  return {
    type: 'JOIN',
    join_type: 'SEMI',
    ref_type: 'REGULAR',
    left,
    right,
    condition: allOf(conditions),
  }
}

function takesEquality([left, right]: Sides, condition: SyntaxNode): boolean {
  const [own, other] =
    equalitiesOf([condition]).find(([a, b]) => isOver(left.scope, a) && isOver(right.scope, b)) ??
    []
  if (own === undefined || other === undefined) return false
  for (const [side, key] of [
    [left, own],
    [right, other],
  ] as const) {
    side.keys.push(structuredClone(key))
    if (condition['type'] !== 'COMPARE_EQUAL') continue
    side.conditions.push({
      class: 'OPERATOR',
      type: 'OPERATOR_IS_NOT_NULL',
      children: [structuredClone(key)],
    })
  }
  return true
}

/** Returns the bound that a comparison sets on the two event times, and stores those in `sides`. */
function boundOf(sides: Sides, { lesser, greater, isStrict }: Comparison): TimeBound | undefined {
  for (const isUpper of [true, false]) {
    const [left, right] = isUpper
      ? [shifted(greater), shifted(lesser)]
      : [shifted(lesser), shifted(greater)]
    const fits = ({ scope, time }: JoinSide, column: SyntaxNode) =>
      isEventTime(roleOf(scope, column)) &&
      columnOf(scope, time ?? column) === columnOf(scope, column)
    if (!fits(sides[0], left.time) || !fits(sides[1], right.time)) continue
    sides[0].time = structuredClone(left.time)
    sides[1].time = structuredClone(right.time)
    const negated = right.terms.map(({ sign, interval }) => ({ sign: -sign, interval }))
    return { isUpper, isStrict, terms: structuredClone([...left.terms, ...negated]) }
  }
  return undefined
}

/** Splits `ts + INTERVAL … - INTERVAL …`. */
function shifted(node: SyntaxNode): { time: SyntaxNode; terms: TimeBound['terms'] } {
  const name = node['function_name']
  const [first, interval] = name === '+' || name === '-' ? argumentsOf(node) : []
  if (!first || !interval || referencesIn(interval).length > 0) return { time: node, terms: [] }
  const { time, terms } = shifted(first)
  return { time, terms: [...terms, { sign: name === '+' ? 1 : -1, interval }] }
}

/** Whether an expression uses columns, and only those of this scope. */
function isOver(scope: Scope, expression: SyntaxNode | undefined): boolean {
  const references = referencesIn(expression).map((node) => textsOf(node, 'column_names'))
  const isOwn = (names: string[]) =>
    columnIn(scope, names.slice(0, 2)) ?? columnIn(scope, names.slice(0, 1))
  return references.length > 0 && references.every(isOwn)
}

function referencesIn(expression: SyntaxNode | undefined): SyntaxNode[] {
  return expressionsOf({ expression }).filter((node) =>
    /^(COLUMN_REF|SUBQUERY)$/.test(String(node['class'])),
  )
}
