// The state of a local cluster, whether its nodes are in this process or have their own.
import { hostPort } from '../../base/host-port.ts'
import type { Broker } from '../../broker/broker.ts'
import type { Obstacle } from '../../broker/quorum/start-watch.ts'
import type { ClusterNode } from '../../config/cluster-nodes.ts'
import type { NodeState } from '../../launch/node-actions.ts'
import type { ServiceUrls } from '../../launch/table.ts'
import type { NodeView } from './node-process.ts'

export interface NodeStatus {
  readonly id: number
  readonly address: string
  readonly rack: string | undefined
  readonly state: NodeState
  /** Undefined if the node is not running. */
  readonly pid: number | undefined
  /** The controllers that the node's start waits for, as text for the user, or an empty text. */
  readonly waitsFor: string
  /** Why a node that runs is not in service, in its own words. */
  readonly whyNotReady: readonly string[]
  /** Whether the node runs but has stopped reporting, because it hangs or is suspended. */
  readonly isSilent: boolean
  readonly serviceUrls?: ServiceUrls | undefined
  /** False for a node that is only a controller. */
  readonly isBroker?: boolean | undefined
}

export interface ClusterStatus {
  readonly nodes: readonly NodeStatus[]
  /** The latest view of all running nodes. Undefined before the first. */
  readonly view: NodeView | undefined
  /** What the user was warned of during the start. */
  readonly warnings?: readonly string[]
}

/** What is known of one node. */
export interface NodeFacts extends Pick<NodeStatus, 'id' | 'address' | 'pid' | 'isSilent'> {
  readonly place: ClusterNode | undefined
  readonly status: NodeState
  readonly view: NodeView | undefined
  /** The controllers that the node's start waits for. */
  readonly obstacles: readonly Obstacle[]
}

export function statusOf(nodes: readonly NodeFacts[]): ClusterStatus {
  let newest: NodeView | undefined
  for (const { status, view, isSilent } of nodes) {
    if (status !== 'running' || view === undefined || isSilent) continue
    if (newest === undefined || isBetter(view, newest)) newest = view
  }
  return {
    nodes: nodes.map(({ id, address, place, status: state, pid, view, isSilent, obstacles }) => ({
      id,
      isBroker: place?.isBroker,
      address,
      rack: place?.rack,
      state,
      pid,
      waitsFor: state === 'starting' ? waitsFor(obstacles, nodes) : '',
      whyNotReady: view?.whyNotReady ?? [],
      isSilent,
      serviceUrls: view?.serviceUrls,
    })),
    view: newest,
  }
}

/** Names the controllers that a start waits for, and says why. */
export function waitsFor(obstacles: readonly Obstacle[], nodes: readonly NodeFacts[]): string {
  const others = obstacles.map(({ controller, hasAnswered, reason }) => {
    const other = nodes.find(
      ({ place: at }) => at && hostPort(at.host, at.controllerPort) === controller,
    )
    const name = other === undefined ? controller : `node ${other.id}`
    return `${name} (${hasAnswered || other === undefined ? reason : other.status})`
  })
  return others.join(', ')
}

/** Prefers the view with newer metadata. If both are equal, it prefers one with a controller. */
function isBetter(view: NodeView, other: NodeView): boolean {
  return view.offset === other.offset ? other.controllerId === -1 : view.offset > other.offset
}

/** Summarizes what a node knows of the cluster, and of itself. */
export function viewOf(broker: Broker, serviceUrls: ServiceUrls): NodeView {
  const image = broker.context.metadata.current
  const leading: Record<string, number> = {}
  const inSync: Record<string, number> = {}
  let partitions = 0
  for (const topic of image.topicsById.values()) {
    for (const { leaderId, replicas, inSyncReplicas } of topic.partitions) {
      partitions++
      leading[leaderId] = (leading[leaderId] ?? 0) + 1
      if (inSyncReplicas.length < replicas.length) continue
      const ids = replicas.join(',')
      inSync[ids] = (inSync[ids] ?? 0) + 1
    }
  }
  const brokers = [...image.brokers.values()].map(({ brokerId, endpoints, rack, fenced }) => {
    const [first] = endpoints.values()
    const address = first === undefined ? '' : hostPort(first.host, first.port)
    return { id: brokerId, address, rack, isFenced: fenced }
  })
  return {
    controllerId: image.controllerId,
    offset: image.offset,
    voters: broker.voterIds,
    brokers: brokers.sort((one, other) => one.id - other.id),
    topics: image.topicsById.size,
    partitions,
    leading,
    inSync,
    whyNotReady: broker.whyNotReady(),
    serviceUrls,
  }
}
