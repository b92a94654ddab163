// Compares the statements of a script with those that its last checkpoint lists.
import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { StateError } from '../contract.ts'
import { offsetsAt, topicMetadata } from '../input/topic-offsets.ts'
import { scriptDigestOf } from '../plan/digest.ts'
import type { Plan, StatementPlan } from '../plan/plan.ts'
import type { Checkpoint, StoredStatement } from './checkpoint.ts'

/** What a run does about the statements that earlier runs did not have. */
export interface Additions {
  /** The statements without a stream that have yet to run. */
  readonly constants: readonly StatementPlan[]
  readonly warning?: string | undefined
}

export const ONLY_LATER =
  'this statement is new or changed, and applies only to later records. Earlier rows and totals ' +
  'stay as they are. Reset the query to apply it to all records that the topics still have'
const TAKEN_AS_RUN =
  'this statement is taken to have run in an earlier release, since its topic has records. If it ' +
  'is new, run it in a script of its own'

export async function additionsTo(
  client: KafkaClient,
  { sql, statements }: Plan,
  stored: Checkpoint | undefined,
): Promise<Additions> {
  const isConstant = ({ kind }: StatementPlan) => kind === 'constant'
  if (stored === undefined) return { constants: statements.filter(isConstant) }
  if (stored.statements !== undefined) {
    const added = newStatements(stored.statements, statements)
    const partial = added.find(({ changes, operators }) => changes || operators.length > 0)
    const warning = partial && sql.errorAt(partial.at, ONLY_LATER).message
    return { constants: added.filter(isConstant), warning }
  }
  // A checkpoint of format 8 does not list its statements, but an empty target shows a new one.
  const constants: StatementPlan[] = []
  let warning: string | undefined
  for (const statement of statements.filter(isConstant)) {
    if (await hasHadRecords(client, statement.sink.topic)) {
      warning ??= sql.errorAt(statement.at, TAKEN_AS_RUN).message
    } else constants.push(statement)
  }
  return { constants, warning }
}

/** Whether a query from before format 15 has a time to live, and still has its script. */
export function keepsKeyTtl(plan: Plan, stored: Checkpoint | undefined): boolean {
  if (stored === undefined || plan.stateTtlMs === 0 || plan.settings.ttlScope) return false
  if (stored.keyTtlScript !== undefined) return stored.keyTtlScript === scriptDigestOf(plan.sql)
  return !stored.statements || newStatements(stored.statements, plan.statements).length === 0
}

async function hasHadRecords(client: KafkaClient, topic: string | undefined): Promise<boolean> {
  if (topic === undefined) return false
  const { partitionCount = 0 } = (await topicMetadata(client, topic)) ?? {}
  const ends = await offsetsAt(client, topic, partitionCount, { mode: 'latest-offset' })
  return ends.some((end) => end > 0)
}

/** Returns the statements that the checkpoint does not list with this query and this target. */
function newStatements(
  stored: readonly StoredStatement[],
  planned: readonly StatementPlan[],
): StatementPlan[] {
  const unmatched = stored.map(({ target, digest }) => `${target} ${digest}`)
  return planned.filter(({ sink, digest }) => {
    const at = unmatched.indexOf(`${sink.topic ?? ''} ${digest}`)
    if (at >= 0) unmatched.splice(at, 1)
    return at < 0
  })
}

/** Throws `QueryError` if a statement would go on with the state of another. */
export function checkOwners(
  stored: readonly StoredStatement[],
  planned: readonly StoredStatement[],
): void {
  const before = stored.filter(({ hasState }) => hasState)
  const after = planned.filter(({ hasState }) => hasState)
  for (const [at, statement] of after.entries()) {
    const owner = before[at]
    const hasMoved = (field: 'target' | 'digest') =>
      owner?.[field] !== statement[field] &&
      before.some(
        (each, from) => each[field] === statement[field] && after[from]?.[field] !== each[field],
      )
    if (owner?.inputs === statement.inputs && !hasMoved('target') && !hasMoved('digest')) continue
    const name = ({ inputs, target }: StoredStatement) =>
      `from ${inputs} to ${target || 'the screen'}`
    const change = `the statement ${name(statement)} would get the state of the one ${name(owner ?? statement)}`
    const advice = 'Keep their order and their inputs, reset the query, or give it a new name'
    throw new StateError(
      `the script has changed too much for the query to go on: ${change}. ${advice}`,
    )
  }
}
