import { type controlWire, ErrorCode, requireAccepted, toNumber } from '#protocol'
import type { Endpoint } from '../../base/host-port.ts'
import { type NodeSettings, settingsOfEntries } from '../../config/cluster/node-settings.ts'
import type { Peers } from './peers.ts'

export interface DescribedNode extends NodeSettings {
  /** The end of the metadata that the node has applied, or infinity if it does not say. */
  readonly metadataOffset: number
  /** The time on the node's wall clock, if it says. */
  readonly wallMs?: number | undefined
  /** The listeners of the brokers that are in service, as far as the node says. */
  readonly listeners: readonly (Endpoint & { readonly nodeId: number; readonly name: string })[]
}

export const BROKER_RESOURCE = 4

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
    if (response.errorCode !== ErrorCode.UNSUPPORTED_VERSION) {
      requireAccepted(response)
      return fromWire(nodeId, response.describeNode ?? {})
    }
    // Releases up to 0.2.0 lack that request, and are asked as a client would ask them.
    const resources = [
      { resourceType: BROKER_RESOURCE, resourceName: String(nodeId), configurationKeys: null },
    ]
    const request = { resources, includeSynonyms: true }
    const { results } = await peer.request('DescribeConfigs', 4, request, timeoutMs)
    for (const { errorCode, errorMessage } of results) requireAccepted({ errorCode, errorMessage })
    const settings = settingsOfEntries(nodeId, results[0]?.configs ?? [])
    return { ...settings, metadataOffset: Infinity, listeners: [] }
  } finally {
    peer.close()
  }
}

type Wire = controlWire.control.DescribeNodeResponse.$Shape

export function nodeToWire(node: DescribedNode): Wire {
  const listOf = (map: NodeSettings['values']) => [...map].map(([name, value]) => ({ name, value }))
  const { isBroker, metadataOffset, wallMs = null } = node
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
    wallMs: wire.wallMs ?? undefined,
    listeners: (wire.listeners ?? []).map(({ nodeId, name, host, port }) => {
      return { nodeId: nodeId ?? 0, name: name ?? '', host: host ?? '', port: port ?? 0 }
    }),
  }
}
