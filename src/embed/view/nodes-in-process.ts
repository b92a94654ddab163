import { OWN_CLIENT_ID } from '../../broker/api/services-of-nodes.ts'
import { NetworkError } from '../../env/env.ts'
import { NodeNetwork } from '../../env/node/net/network.ts'
import { NodeRandom } from '../../env/node/random.ts'
import type { NodesInProcess } from '../../launch/client-in-process.ts'
import type { ClusterView } from './cluster-view.ts'

/** Returns what the library's own client needs to reach the nodes. Throws if all are stopped. */
export function nodesInProcess({ clock, nodes, newest }: ClusterView): NodesInProcess {
  const network = new NodeNetwork({ logger: newest.logger })
  const connect = (nodeId: number | undefined) => {
    const node = nodes.find(({ id, state }) => state === 'running' && id === (nodeId ?? id))
    if (node?.broker !== undefined) return node.broker.connect()
    throw new NetworkError('ECONNREFUSED', 'the node does not run in this process')
  }
  const world = { clock, network, random: new NodeRandom() }
  return { world, config: newest.config, connect, clientId: OWN_CLIENT_ID }
}
