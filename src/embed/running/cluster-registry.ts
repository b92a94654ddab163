import { keepNewest } from '../../base/keep-newest.ts'
import { BrokerConfig } from '../../config/broker-config.ts'
import { type Env, NetworkError, type Socket } from '../../env/env.ts'
import { brokerInProcess } from '../../launch/local-broker.ts'
import { type RunningServices, startBesideBroker } from '../../launch/service-host.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import type { RunningNode } from './running-node.ts'

const FREE_PORT = { key: 'ottla.schema.registry.port', value: '0', source: 'the cluster' }
/** The registry has a few connections to a node at a time, so older ones have ended. */
const MAX_SOCKETS = 100

export interface ClusterRegistry extends RunningServices {
  /** Must be called when a node has stopped, or is paused or isolated. */
  leaveAbsentNodes(): void
}

/**
 * Starts a Schema Registry that belongs to no node, for clients that take a single URL. It has the
 * settings and the security of the first node's, and uses whichever nodes run.
 */
export async function startClusterRegistry(
  nodes: readonly RunningNode[],
  { clock }: ClusterView,
  env: Env,
): Promise<ClusterRegistry> {
  const sockets = new Map<RunningNode, Set<Socket>>()
  const running = (nodeId?: number) =>
    nodes.find(({ id, state }) => state === 'running' && id === (nodeId ?? id))
  let latest = nodes[0]!.broker!
  // Any broker can check a login. While none runs, the one that ran last does so.
  const broker = () => {
    latest = running()?.broker ?? latest
    return latest
  }
  const connectTo = (nodeId: number | undefined) => {
    const node = running(nodeId)
    if (node?.broker === undefined) throw new NetworkError('ECONNREFUSED', 'the node does not run')
    const socket = node.broker.connect()
    keepNewest(sockets.getOrInsertComputed(node, () => new Set()).add(socket), MAX_SOCKETS)
    return socket
  }
  const services = await startBesideBroker(['registry'], {
    env,
    config: new BrokerConfig(nodes[0]!.plan.settings, [FREE_PORT]),
    clock,
    broker: brokerInProcess(broker, clock, env.random),
    connectTo,
  })
  return {
    ...services,
    leaveAbsentNodes() {
      for (const [node, open] of sockets) {
        if (node.state === 'running') continue
        for (const socket of open) socket.destroy()
        sockets.delete(node)
      }
    },
  }
}
