import { hostPort } from '../../base/host-port.ts'
import type { Broker } from '../../broker/broker.ts'
import type { NodeView } from './node-process.ts'

/** Summarizes what a node knows of the cluster, and of itself. */
export function viewOf(broker: Broker): NodeView {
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
  }
}
