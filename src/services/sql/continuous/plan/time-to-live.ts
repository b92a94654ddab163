// Decides which operators `table.exec.state.ttl` applies to. An operator that has forgotten a key
// cannot take back the rows that it gave for it, and misreads the updates and deletes of its input.
import { takesRowsBack } from './operator-planner.ts'
import type { PlannedOperator } from './reads.ts'
import type { Sink } from './sink.ts'
import { hasChangeEvents } from './topic-table.ts'

/** Whether the operator has the same key for all rows, so that forgetting would save nothing. */
export function hasOneKey({ spec, inputs }: PlannedOperator): boolean {
  return /^(aggregate|top)$/.test(spec.kind) && inputs[0]?.keys.length === 0
}

/** Whether the operator can forget a key, and leave no row behind that it should take back. */
export function mayForget(operator: PlannedOperator): boolean {
  const { spec, inputs, upserts, limit } = operator
  if (spec.kind === 'upserts' || hasOneKey(operator)) return false
  const isReplaced = upserts && (spec.kind === 'aggregate' || limit === 1)
  if (inputs.every(({ changes }) => !changes)) {
    return spec.kind === 'join' || !takesRowsBack(spec) || isReplaced
  }
  // This operator finds the newest row of each key of a target. After outer joins that forget, it
  // must forget too, or it would keep every row of their streams.
  const isNewest = spec.kind === 'top' && spec.orders.length === 0 && isReplaced
  return (
    isNewest &&
    inputs.every(
      ({ reads }) =>
        ![...reads.streams].some(hasChangeEvents) &&
        [...reads.operators].every((each) => each.spec.kind === 'join' && mayForget(each)),
    )
  )
}

/** Sets `forgets` of the operators of one statement, for an exact plan. */
export function limitTimeToLive(operators: readonly PlannedOperator[], sink: Sink): void {
  for (const operator of operators) {
    operator.forgets = mayForget(operator) || isOnlyPrinted(operator, operators, sink)
  }
}

/** Whether the operator reads a stream, and the rows that it changes are only printed. */
function isOnlyPrinted(
  operator: PlannedOperator,
  all: readonly PlannedOperator[],
  sink: Sink,
): boolean {
  const isRead = all.some(({ inputs }) => inputs.some(({ reads }) => reads.operators.has(operator)))
  const readsChanges = operator.spec.kind === 'upserts' || operator.inputs.some((it) => it.changes)
  return sink.topic === undefined && !isRead && !readsChanges
}
