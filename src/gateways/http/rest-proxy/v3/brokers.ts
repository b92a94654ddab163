import { describeCluster } from '../../../../client/cluster-info.ts'
import type { Node } from '../../../../client/kafka-client.ts'
import { numberIn } from '../call.ts'
import {
  type ClusterCall,
  type ClusterRoute,
  link,
  list,
  notFound,
  readRoute,
  resource,
} from './resources.ts'

export const brokerRoutes: readonly ClusterRoute[] = [
  readRoute('', clusterData),
  readRoute('/brokers', async (call) => {
    const brokers = await call.gateway.client.nodes()
    return list(
      call,
      'KafkaBroker',
      brokers.map((each) => brokerData(call, each)),
    )
  }),
  readRoute('/brokers/:broker', async (call) => brokerData(call, await brokerOf(call))),
]

export async function clusterData(call: ClusterCall) {
  const { controllerId } = await describeCluster(call.gateway.client)
  return resource(call, 'KafkaCluster', [], {
    controller: controllerId < 0 ? undefined : link(call, 'brokers', controllerId),
    acls: link(call, 'acls'),
    brokers: link(call, 'brokers'),
    broker_configs: link(call, 'broker-configs'),
    consumer_groups: link(call, 'consumer-groups'),
    topics: link(call, 'topics'),
    partition_reassignments: link(call, 'topics', '-', 'partitions', '-', 'reassignment'),
  })
}

/** Resolves to the broker that the path names. */
export async function brokerOf({ gateway, path: { broker } }: ClusterCall): Promise<Node> {
  const brokers = await gateway.client.nodes()
  return brokers.find(({ id }) => id === numberIn(broker)) ?? notFound(`broker ${broker}`)
}

function brokerData(call: ClusterCall, { id, host, port, rack }: Node) {
  return resource(call, 'KafkaBroker', ['brokers', id], {
    broker_id: id,
    host,
    port,
    rack,
    configs: link(call, 'brokers', id, 'configs'),
    partition_replicas: link(call, 'brokers', id, 'partition-replicas'),
  })
}
