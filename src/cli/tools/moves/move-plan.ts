import { countWithNoun } from '../../../base/plural.ts'
import { sizeText } from '../../../base/size-text.ts'
import type { PlannedMove } from '../../../client/balance/mover.ts'
import { addedBy, isSameList, plan } from '../../../client/balance/planner.ts'
import type { Survey, SurveyedNode, SurveyedPartition } from '../../../client/balance/survey.ts'
import type { Throttle } from '../../../client/balance/throttle.ts'
import { partitionKey, type TopicPartition } from '../../../client/topic-partition.ts'
import { internalReplicas } from '../../../config/cluster/internal-replicas.ts'
import { ToolFailure } from '../tool-failure.ts'

export interface Goal {
  /** The nodes to drain. There are none in a rebalance. */
  readonly drained: readonly number[]
  /** The least number of replicas that each partition is to have. */
  readonly replicas: number
  readonly ignoresRacks: boolean
  readonly bytesPerSecond: number
}

/** A value before and after the plan. */
type Pair = [number, number]

export interface NodeChange {
  readonly id: number
  readonly rack: string | null
  readonly replicas: Pair
  readonly leaders: Pair
  readonly bytes: Pair
  /** The bytes that the node has to send and to fetch. */
  sentBytes: number
  fetchedBytes: number
}

export interface MovePlan {
  readonly nodes: readonly NodeChange[]
  readonly moves: readonly PlannedMove[]
  /** The partitions whose first replica is to become their leader. */
  readonly elections: readonly TopicPartition[]
  /** The drained nodes that would still get new partitions. */
  readonly toCordon: readonly number[]
  /** The drained nodes that are cordoned already, as after a drain that was killed. */
  readonly cordoned: readonly number[]
}

/** Plans the moves and elections. Throws `ToolFailure` if the goal cannot be reached now. */
export function movePlan(survey: Survey, throttle: Throttle, goal: Goal): MovePlan {
  const { drained } = goal
  requireNoOtherMoves(survey, throttle)
  requireNodes(survey, drained)
  if (drained.length > 0) requireAllTopics(survey)
  const targets = targetsOf(survey, goal)
  const moves: PlannedMove[] = []
  const elections: TopicPartition[] = []
  const tally = new Tally(survey)
  for (const each of survey.partitions) {
    const { topic, partition, sizeBytes, leader, movesFrom } = each
    const planned = targets.get(partitionKey(each))
    const [replicas, target] = [movesFrom ?? each.replicas, planned ?? each.replicas]
    const hasStarted = movesFrom !== undefined
    const isMoved = planned !== undefined || hasStarted
    const growsByItself =
      hasStarted && target.length > replicas.length && isInternal(survey.nodes, topic)
    if (isMoved) {
      moves.push({ topic, partition, sizeBytes, replicas, target, hasStarted, growsByItself })
    }
    const isElected = leader !== target[0] && (isMoved || drained.length === 0)
    if (isElected) elections.push({ topic, partition })
    tally.add({ ...each, replicas }, target, isElected ? target[0]! : leader)
  }
  requireRoom(survey, tally.nodes)
  const leaving = survey.nodes.filter(
    ({ id, canBeCordoned }) => drained.includes(id) && canBeCordoned,
  )
  const toCordon = leaving.filter(({ isCordoned }) => !isCordoned).map(({ id }) => id)
  const cordoned = leaving.filter(({ isCordoned }) => isCordoned).map(({ id }) => id)
  return { nodes: tally.nodes, moves, elections, toCordon, cordoned }
}

function targetsOf({ nodes, partitions }: Survey, goal: Goal) {
  const { drained, ignoresRacks } = goal
  const staying = nodes.filter(({ id }) => !drained.includes(id))
  const without = staying.find(({ rack }) => rack === null)
  if (!ignoresRacks && without !== undefined && staying.some(({ rack }) => rack !== null)) {
    throw new ToolFailure(
      `node ${without.id} has no rack, but others have: set its broker.rack, or add --ignore-racks`,
    )
  }
  const planned = ignoresRacks ? nodes.map((node) => ({ ...node, rack: null })) : nodes
  const targets = new Map<string, readonly number[]>()
  const grown = withMoreReplicas(planned, partitions, goal.replicas)
  const fitting = partitions.map((each) => {
    const replicas = grown.get(partitionKey(each)) ?? withoutSurplus(each, staying)
    if (replicas.length !== each.replicas.length) targets.set(partitionKey(each), replicas)
    return { ...each, replicas }
  })
  try {
    for (const one of plan(planned, fitting, drained)) targets.set(partitionKey(one), one.target)
    return targets
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    throw new ToolFailure(`${error.message}: add a node first`)
  }
}

/**
 * Returns the new replicas of the partitions that have fewer than `count`. The planner places the
 * missing ones as if they were drained from nodes with negative ids.
 */
function withMoreReplicas(
  nodes: readonly SurveyedNode[],
  partitions: readonly SurveyedPartition[],
  count: number,
): Map<string, readonly number[]> {
  if (count === 1) return new Map()
  const open = nodes.filter(({ isCordoned }) => !isCordoned).length
  if (open < count) {
    throw new ToolFailure(
      `${count} replicas need ${count} nodes, and only ${open} can take any: add nodes, as docs/operating/cluster.md says`,
    )
  }
  const missing = Array.from({ length: count }, (_, at) => -1 - at)
  const padded = partitions.map((each) => {
    return { ...each, replicas: [...each.replicas, ...missing.slice(each.replicas.length)] }
  })
  return new Map(plan(nodes, padded, missing).map((one) => [partitionKey(one), one.target]))
}

/**
 * Returns the replicas of a partition without the drained ones that no node is left for, if its
 * topic is internal and has them only by default. Such a topic grows and shrinks with the cluster.
 */
function withoutSurplus({ topic, replicas }: SurveyedPartition, staying: readonly SurveyedNode[]) {
  const surplus = replicas.length - staying.length
  const allows = ({ settings }: SurveyedNode) =>
    (internalReplicas(topic, settings)?.required ?? Infinity) <= staying.length
  if (surplus <= 0 || staying.length === 0 || !staying.every(allows)) return replicas
  const dropped = replicas.filter((id) => !staying.some((node) => node.id === id)).slice(-surplus)
  return replicas.filter((id) => !dropped.includes(id))
}

/**
 * A plan takes over the moves of an earlier run, those by which internal topics grow, those that wait
 * for a node that is down, and cancelled ones that still keep their new replicas.
 */
function requireNoOtherMoves({ nodes, partitions }: Survey, throttle: Throttle): void {
  const others = partitions.filter((each) => {
    if (each.movesFrom === undefined || throttle.covers(each)) return false
    if (isSameList(each.replicas, each.movesFrom)) return false
    const added = addedBy({ ...each, replicas: each.movesFrom, target: each.replicas })
    if (added.some((id) => !nodes.some((node) => node.id === id))) return false
    return !isInternal(nodes, each.topic) || each.replicas.length === each.movesFrom.length
  })
  const [first] = others
  if (first === undefined) return
  throw new ToolFailure(
    `another tool is moving ${countWithNoun(others.length, 'partition')}, such as ${partitionKey(first)}: ` +
      'wait for that (ottla kafka-reassign-partitions --list), or cancel it',
  )
}

function isInternal(nodes: readonly SurveyedNode[], topic: string): boolean {
  return nodes.some(({ settings }) => internalReplicas(topic, settings))
}

/** Throws for an unknown node, a dead one that is not drained, or a partition without a leader. */
function requireNodes({ nodes, partitions }: Survey, drained: readonly number[]): void {
  const live = nodes.map(({ id }) => id)
  const used = new Set(
    partitions.flatMap(({ replicas, movesFrom = [] }) => [...replicas, ...movesFrom]),
  )
  const unknown = drained.find((id) => !live.includes(id) && !used.has(id))
  if (unknown !== undefined) {
    throw new ToolFailure(
      `node ${unknown} is not in service and has no replicas; the nodes are ${live.join(', ')}`,
    )
  }
  const down = [...used].filter((id) => !live.includes(id))
  if (down.some((id) => !drained.includes(id))) {
    const missing = down.filter((id) => !drained.includes(id)).join(', ')
    const all = [...new Set([...drained, ...down])].join(' and ')
    throw new ToolFailure(
      `node ${missing} is down: start it, or if it is gone for good, drain ${all}`,
    )
  }
  const leaderless = partitions.find(({ leader }) => leader < 0)
  if (leaderless !== undefined) {
    throw new ToolFailure(
      `${partitionKey(leaderless)} has no leader to copy from: start one of its nodes (${leaderless.replicas.join(', ')})`,
    )
  }
}

/** Throws if topics are hidden, since a node could be retired with the only copy of one. */
function requireAllTopics({ hiddenTopicCount }: Survey): void {
  if (hiddenTopicCount === 0) return
  throw new ToolFailure(
    `a drain must see all topics, and you may not describe ${countWithNoun(hiddenTopicCount, 'topic')}`,
  )
}

function requireRoom({ nodes }: Survey, changes: readonly NodeChange[]): void {
  for (const { id, bytes } of changes) {
    const freeBytes = nodes.find((node) => node.id === id)?.freeBytes ?? Infinity
    const growth = bytes[1] - bytes[0]
    if (growth <= freeBytes) continue
    throw new ToolFailure(
      `node ${id} would grow by ${sizeText(growth)}, and has only ${sizeText(freeBytes)} free`,
    )
  }
}

/** Sums up what the nodes have, and will have. */
class Tally {
  readonly #nodes = new Map<number, NodeChange>()

  constructor({ nodes }: Survey) {
    for (const { id, rack } of nodes) this.#of(id, rack)
  }

  get nodes(): NodeChange[] {
    return [...this.#nodes.values()].sort((left, right) => left.id - right.id)
  }

  add(partition: SurveyedPartition, target: readonly number[], nextLeader: number): void {
    const { replicas, leader, sizeBytes } = partition
    for (const when of [0, 1] as const) {
      for (const id of when === 0 ? replicas : target) {
        this.#of(id).replicas[when]++
        this.#of(id).bytes[when] += sizeBytes
      }
      this.#of(when === 0 ? leader : nextLeader).leaders[when]++
    }
    for (const id of target.filter((each) => !replicas.includes(each))) {
      this.#of(id).fetchedBytes += sizeBytes
      this.#of(leader).sentBytes += sizeBytes
    }
  }

  #of(id: number, rack: string | null = null): NodeChange {
    return this.#nodes.getOrInsertComputed(id, () => ({
      ...{ id, rack, sentBytes: 0, fetchedBytes: 0 },
      ...{ replicas: pair(), leaders: pair(), bytes: pair() },
    }))
  }
}

function pair(): Pair {
  return [0, 0]
}
