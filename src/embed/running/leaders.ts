import { ErrorCode } from '#protocol'
import { ElectionType } from '../../broker/controller/elect-leaders.ts'
import type { PartitionImage } from '../../broker/metadata/image.ts'
import { NotYet } from '../../env/until.ts'
import { refusal } from '../contract/refusal.ts'
import type { ClusterView } from '../view/cluster-view.ts'

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** Returns the id of the leader, once producers and consumers are served there. */
export function servingLeader(view: ClusterView, { topic, partition }: TopicPartition) {
  const leader = view.leader(view.topic(topic), partition)
  if (leader instanceof NotYet) return leader
  // A new leader tells consumers no end offset until its high watermark has reached its epoch.
  const isReady = leader.highWatermark >= leader.leaderEpochStartOffset || !leader.hasEnoughInSync
  return isReady ? leader.leaderId : new NotYet(`${topic}-${partition} waits for its followers`)
}

/** Chooses the next leader among the running nodes: one that has the records, if there is one. */
export function successorOf(view: ClusterView, { topic, partition }: TopicPartition): number {
  const { leaderId, inSyncReplicas, replicas } = view.partition(view.topic(topic), partition)
  const running = view.running.map(({ brokerId }) => brokerId)
  const successor = [...inSyncReplicas, ...replicas, ...running].find(
    (id) => id !== leaderId && running.includes(id),
  )
  if (successor !== undefined) return successor
  throw new Error(`no other node runs that could lead ${topic}-${partition}`)
}

/**
 * Takes the next step to make a node the leader, and resolves to true once it leads. The node
 * becomes the preferred replica, or else the controller would move the leadership back.
 */
export async function moveTowards(
  view: ClusterView,
  place: TopicPartition,
  nodeId: number,
): Promise<true | NotYet> {
  const { topic, partition: partitionIndex } = place
  const current = view.partition(view.topic(topic), partitionIndex)
  const isMoving = current.addingReplicas.length + current.removingReplicas.length > 0
  if (current.replicas[0] !== nodeId) {
    const move = { topic, partitionIndex, replicas: replicasLedBy(view, current, nodeId) }
    const [outcome] = await view.change(({ controller }) =>
      controller.alterReassignments([move], { allowReplicationFactorChange: true }),
    )
    if (outcome?.error !== undefined) throw refusal(outcome.error.code, outcome.error.message)
  } else if (isMoving || !current.inSyncReplicas.includes(nodeId)) {
    return new NotYet(`node ${nodeId} is not in sync with ${topic}-${partitionIndex}`)
  } else if (current.leaderId !== nodeId) {
    const topics = [{ topic, partitions: [partitionIndex] }]
    const [election] = await view.change(({ controller }) =>
      controller.electLeaders({ electionType: ElectionType.preferred, topics }),
    )
    const { code = ErrorCode.ELECTION_NOT_NEEDED, message = '' } = election?.error ?? {}
    if (code !== ErrorCode.ELECTION_NOT_NEEDED) return new NotYet(message)
  } else {
    const leader = servingLeader(view, place)
    if (leader instanceof NotYet) return leader
    if (leader === nodeId) return true
  }
  return new NotYet(`node ${nodeId} does not lead ${topic}-${partitionIndex}`)
}

/**
 * Returns the replicas with the node first. If it has no replica, it replaces a stopped node, or
 * else the last one, so that the number of replicas stays the same.
 */
function replicasLedBy(view: ClusterView, partition: PartitionImage, nodeId: number): number[] {
  const isRunning = (id: number) => view.running.some(({ brokerId }) => brokerId === id)
  const settled = partition.replicas.filter((id) => !partition.addingReplicas.includes(id))
  const replaced = settled.includes(nodeId)
    ? nodeId
    : (settled.find((id) => !isRunning(id)) ?? settled.at(-1))
  return [nodeId, ...settled.filter((id) => id !== replaced)]
}
