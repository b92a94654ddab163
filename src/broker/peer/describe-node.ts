import { type controlWire, requireAccepted, toNumber } from '#protocol'
import type { Endpoint } from '../../base/host-port.ts'
import type { NodeSettings } from '../../config/cluster/node-settings.ts'
import type { Peers } from './peers.ts'

export interface DescribedNode extends NodeSettings {
  /** The end of the metadata that the node has applied. */
  readonly metadataOffset: number
  /** The time on the node's wall clock. */
  readonly wallMs: number
  /** The listeners of the brokers that are in service. */
  readonly listeners: readonly (Endpoint & { readonly nodeId: number; readonly name: string })[]
}

/** Asks another node for its cluster-wide settings. Rejects with `NetworkError` or `KafkaError`. */
export async function describeNode(
  peers: Peers,
  nodeId: number,
  endpoint: Endpoint,
  timeoutMs: number,
): Promise<DescribedNode> {
  const peer = peers.to(endpoint)
  try {
    const response = await peer.control({ describeNode: {} }, timeoutMs)
    requireAccepted(response)
    return fromWire(nodeId, response.describeNode ?? {})
  } finally {
    peer.close()
  }
}

type Wire = controlWire.control.DescribeNodeResponse.$Shape

export function nodeToWire(node: DescribedNode): Wire {
  const listOf = (map: NodeSettings['values']) => [...map].map(([name, value]) => ({ name, value }))
  const { isBroker, metadataOffset, wallMs } = node
  const [values, given] = [listOf(node.values), listOf(node.given)]
  return { isBroker, metadataOffset, wallMs, values, given, listeners: [...node.listeners] }
}

function fromWire(nodeId: number, wire: Wire): DescribedNode {
  const mapOf = (list: Wire['values']) =>
    new Map(list?.map(({ name, value }) => [name ?? '', value ?? '']))
  return {
    nodeId,
    isBroker: wire.isBroker ?? false,
    values: mapOf(wire.values),
    given: mapOf(wire.given),
    metadataOffset: toNumber(wire.metadataOffset ?? 0),
    wallMs: wire.wallMs ?? 0,
    listeners: (wire.listeners ?? []).map(({ nodeId, name, host, port }) => {
      return { nodeId: nodeId ?? 0, name: name ?? '', host: host ?? '', port: port ?? 0 }
    }),
  }
}
