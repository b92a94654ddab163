import { bytesOf, Mover } from '../../../client/balance/mover.ts'
import { type Survey, surveyCluster } from '../../../client/balance/survey.ts'
import { nodeResource, RATE_KEYS, Throttle } from '../../../client/balance/throttle.ts'
import { alterConfigs, type ConfigChange } from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { inOrder, partitionKey } from '../../../client/topic-partition.ts'
import { paragraph } from '../../columns.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { counted } from '../input/text.ts'
import type { Output } from '../ottla/output.ts'
import { reasonOf } from '../ottla/run-command.ts'
import { ToolFailure } from '../tool-failure.ts'
import { bytesText, rateOf } from './amounts.ts'
import { type Goal, type MovePlan, movePlan } from './move-plan.ts'
import { planJson, planOutput } from './plan-output.ts'
import { ProgressLine } from './progress-line.ts'
import { CORDON_KEY, retirementOf } from './retirement.ts'

const DEFAULT_THROTTLE = '50MB'

export const moveOptions = {
  'dry-run': { doc: 'only show the plan' },
  yes: { short: 'y', doc: 'carry out the plan without asking' },
  throttle: {
    argument: 'RATE',
    doc: `bytes per second that each node may send and fetch for it (default: ${DEFAULT_THROTTLE})`,
  },
  'ignore-racks': { doc: 'plan as if no node had a rack' },
} as const satisfies OptionTable

/** Plans, shows the plan, asks, and moves. Without nodes to drain, it is a rebalance. */
export async function runMoves(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
  drained: readonly number[],
): Promise<Output> {
  const bytesPerSecond = rateOf(options.one('throttle') ?? DEFAULT_THROTTLE)
  const goal: Goal = { drained, bytesPerSecond, ignoresRacks: options.has('ignore-racks') }
  const survey = await surveyCluster(client)
  const topics = [...new Set(survey.partitions.map(({ topic }) => topic))]
  const throttle = await Throttle.find(
    client,
    topics,
    survey.nodes.map(({ id }) => id),
  )
  const plan = movePlan(survey, throttle, goal)
  const hasWork = plan.moves.length + plan.elections.length + plan.toCordon.length > 0
  const notes = [...(hasWork ? [] : ['Nothing has to move.']), ...notesOn(survey, throttle, plan)]
  const shown = planOutput(plan, bytesPerSecond, notes)
  if (options.has('dry-run')) return shown
  const isJson = options.one('output') === 'json'
  if (!isJson) context.terminal.write(shown.text({ ...context.style, shown: context.shown }))
  if (hasWork && !options.has('yes')) {
    if (isJson || !context.terminal.isTyped) {
      throw new UsageError(
        'nothing was changed: --yes carries out the plan, --dry-run only shows it',
      )
    }
    if (!(await context.confirm('Go ahead? [y/N]'))) throw new ToolFailure('nothing was changed')
    await requireUnchanged(client, survey)
  }
  const results = await carryOut(client, context, { plan, throttle, bytesPerSecond })
  const retirement = await retirementOf(client, drained)
  return {
    json: { ...planJson(plan), ...retirement.json },
    text: (style) =>
      results.map((result) => `${paragraph(style, result)}\n`).join('') + retirement.text(style),
  }
}

function notesOn(
  { nodes, hiddenTopicCount }: Survey,
  throttle: Throttle,
  plan: MovePlan,
): string[] {
  const started = plan.moves.filter(({ hasStarted }) => hasStarted).length
  const notes = nodes
    .filter(({ isCordoned }) => isCordoned)
    .map(({ id }) => `Node ${id} is cordoned, and gets no replicas.`)
  if (started > 0) notes.push(`This takes over ${counted(started, 'move')} of an earlier run.`)
  for (const [id, rate] of plan.moves.length === 0 ? [] : throttle.foreignRates) {
    notes.push(`Node ${id} keeps the throttle that it has, ${bytesText(rate)}/s.`)
  }
  if (hiddenTopicCount > 0) {
    const topics = counted(hiddenTopicCount, 'topic')
    notes.push(
      `The plan leaves out ${topics} that you may not describe, or that were just deleted.`,
    )
  }
  return notes
}

/** The question may have been open for long. Moves of an earlier run go on meanwhile. */
async function requireUnchanged(client: KafkaClient, before: Survey): Promise<void> {
  const { partitions } = await surveyCluster(client)
  const now = new Map(partitions.map((each) => [partitionKey(each), each.replicas.join()]))
  const changed = inOrder(before.partitions).find(
    (each) => (now.get(partitionKey(each)) ?? each.replicas.join()) !== each.replicas.join(),
  )
  if (changed === undefined) return
  throw new ToolFailure(`${partitionKey(changed)} has got other replicas meanwhile; run this again`)
}

interface Work {
  readonly plan: MovePlan
  readonly throttle: Throttle
  readonly bytesPerSecond: number
}

/** Resolves to sentences about the result. Leaves no throttle behind if it can help it. */
async function carryOut(
  client: KafkaClient,
  context: ToolContext,
  { plan, throttle, bytesPerSecond }: Work,
): Promise<string[]> {
  const { moves, elections, toCordon } = plan
  const line = new ProgressLine(context, moves)
  const mover = new Mover(client, { throttle, bytesPerSecond, progressed: (now) => line.show(now) })
  const isLeftOver = throttle.isSet && moves.length === 0
  const cordon = async (change: ConfigChange) => {
    for (const id of toCordon) await alterConfigs(client, nodeResource(id), [change])
  }
  context.terminal.onStop(() => mover.stop())
  try {
    await cordon({ name: CORDON_KEY, operation: 'set', value: '*' })
    await mover.move(moves).finally(() => line.clear())
    if (mover.isStopped) throw new ToolFailure('stopped')
  } catch (error) {
    // Without their throttle, the moves would take all of the network.
    const undo = async () => {
      await mover.cancel()
      await throttle.remove()
      await cordon({ name: CORDON_KEY, operation: 'delete' })
    }
    const state = await undo().then(
      () => 'the other moves are cancelled, and the throttle is removed',
      (failure: unknown) => `cleaning up failed too (${explained(failure)}), so run this again`,
    )
    const done = `${mover.doneCount} of ${counted(moves.length, 'partition')} done`
    throw new ToolFailure(`${explained(error)}: ${done}; ${state}`)
  }
  const stillThrottled = await throttle.remove()
  // The leader of a partition that moves may have changed since the plan.
  const unelected = await mover.elect([...elections, ...moves])
  const done = `Done: ${counted(moves.length, 'partition')} changed, ${bytesText(bytesOf(moves))} copied.`
  return [
    ...(moves.length + elections.length === 0 ? [] : [moves.length === 0 ? 'Done.' : done]),
    ...(isLeftOver ? ['The throttle of an earlier run is removed.'] : []),
    ...(unelected === 0
      ? []
      : [
          `The preferred leader of ${counted(unelected, 'partition')} is not in sync yet; ottla kafka-leader-election elects it later.`,
        ]),
    ...stillThrottled.map(
      (id) =>
        `Node ${id} is down. If it returns: ottla config unset --broker ${id} ${RATE_KEYS.join(' ')}`,
    ),
  ]
}

/** Throws a bug again. */
function explained(error: unknown): string {
  const reason = reasonOf(error)
  if (reason === undefined) throw error
  return reason
}
