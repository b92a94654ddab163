import type { Setting } from '../../config/config-error.ts'
import type { TopicToCreate } from '../../config/create-topics.ts'
import type { PlannedCluster } from '../compose/plan.ts'

/** The cluster of a Compose file. */
export interface Composed {
  readonly cluster: PlannedCluster
  /** Stores the users and starts the registries, once the nodes serve. */
  complete(): Promise<{ readonly urls: readonly string[]; close(): Promise<void> }>
}

/** What a node of a Compose file gets besides its options. */
export interface NodePlan {
  readonly settings: readonly Setting[]
  readonly topics: readonly TopicToCreate[]
  /** The number of brokers that the topics wait for. */
  readonly brokerCount: number
}

/** The variable with a node's `NodePlan` as JSON. Other users could read passwords in arguments. */
export const PLAN_VARIABLE = 'OTTLA_NODE_PLAN'

export function nodePlanOf({ nodes, topics }: PlannedCluster, nodeId: number): NodePlan {
  const node = nodes.find(({ id }) => id === nodeId)!
  const brokerCount = nodes.filter(({ isBroker }) => isBroker).length
  return { settings: node.settings, topics: node.isBroker ? topics : [], brokerCount }
}
