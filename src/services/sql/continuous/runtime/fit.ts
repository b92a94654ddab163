// Finds the plan of a script that fits a stored state, or says why none does.
import type { Finding } from '../../../notices/notice.ts'
import { SqlError } from '../../engine/sql-error.ts'
import { StateError } from '../contract.ts'
import type { PlanOptions } from '../plan/plan.ts'
import { type Checkpoint, checkLayout } from '../state/checkpoint.ts'
import { checkLineage } from '../state/stored-lineage.ts'
import { checkOwners } from '../state/stored-statements.ts'
import type { Dataflow } from './dataflow.ts'

/** The options of a plan that follow from the release in which a query began. */
export type Variant = Pick<PlanOptions, 'isExact' | 'dividesAsDouble'>

/**
 * Resolves to the dataflow for a state. `first` is the one that is not exact, and is closed unless
 * it is returned. A new job that was accepted runs even if it has no exact plan.
 */
export async function fittedTo(
  stored: Checkpoint | undefined,
  first: Dataflow,
  open: (variant: Variant) => Promise<Dataflow>,
  isJob = false,
): Promise<{ flow: Dataflow; variant: Variant }> {
  const { hasQuotients, statements } = first.plan
  // An older query gets exact quotients too, unless it has kept some or must take them back.
  const dividesAsDouble =
    stored !== undefined &&
    hasQuotients &&
    !stored.dividesExactly &&
    (statements.some(({ changes }) => changes) || String(first.layout) !== String(stored.layout))
  const inexact = { isExact: false, dividesAsDouble }
  const variant = { isExact: stored === undefined || stored.isExact === true, dividesAsDouble }
  if (dividesAsDouble) first.workspace.close()
  const flow = dividesAsDouble ? await open(inexact) : first
  const { warning, stateTtlMs } = flow.plan
  if (!variant.isExact || (warning === undefined && stateTtlMs === 0)) return { flow, variant }
  try {
    const exact = await open(variant)
    flow.workspace.close()
    return { flow: exact, variant }
  } catch (error) {
    if (error instanceof SqlError && isJob && !stored) return { flow, variant: inexact }
    flow.workspace.close()
    throw error
  }
}

/** Throws `StateError` if a dataflow cannot go on from a checkpoint. Returns the warnings. */
export function checkFit(stored: Checkpoint, flow: Dataflow): Finding[] {
  const { layout, statements, windowed, streams } = flow
  checkLayout(stored.layout, layout)
  checkOwners(stored.statements ?? statements, statements)
  if (stored.isFinished && windowed.length > 0 && streams.some(({ table }) => !table.end)) {
    const reason = 'the query has read its bounded input and closed all windows'
    throw new StateError(`${reason}, so it cannot go on. Reset it, or give it a new name`)
  }
  return checkLineage(stored, flow.plan)
}
