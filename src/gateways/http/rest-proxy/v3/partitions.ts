import type { PartitionDescription } from '../../../../client/topics.ts'
import { numberIn } from '../call.ts'
import { boundsOf, partitionOf, topicOf } from '../topics.ts'
import {
  type ClusterCall,
  type ClusterRoute,
  link,
  list,
  notFound,
  readRoute,
  resource,
} from './resources.ts'

const PARTITION = '/topics/:topic/partitions/:partition'

export const partitionRoutes: readonly ClusterRoute[] = [
  readRoute('/topics/:topic/partitions', async (call) => {
    const { partitions } = await topicOf(call)
    return list(
      call,
      'KafkaPartition',
      partitions.map((each) => partitionData(call, each)),
    )
  }),
  readRoute(PARTITION, async (call) => partitionData(call, await partitionOf(call))),
  readRoute(`${PARTITION}/offset`, async (call) => {
    const found = await partitionOf(call)
    const { beginning, end } = await boundsOf(call, found)
    const { path, names } = placeOf(call, found)
    const data = { ...names, earliest_offset: beginning, latest_offset: end }
    return resource(call, 'KafkaPartitionWithOffsets', [...path, 'offset'], data)
  }),
  readRoute(`${PARTITION}/replicas`, async (call) =>
    list(call, 'KafkaReplica', await replicasOf(call)),
  ),
  readRoute(`${PARTITION}/replicas/:broker`, async (call) => {
    const { broker } = call.path
    const found = (await replicasOf(call)).find((each) => each.broker_id === numberIn(broker))
    return found ?? notFound(`replica on the broker ${broker}`)
  }),
]

function placeOf({ path: { topic = '' } }: ClusterCall, { partition }: PartitionDescription) {
  return {
    path: ['topics', topic, 'partitions', partition],
    names: { topic_name: topic, partition_id: partition },
  }
}

function partitionData(call: ClusterCall, partition: PartitionDescription) {
  const { path, names } = placeOf(call, partition)
  return resource(call, 'KafkaPartition', path, {
    leader: partition.leader < 0 ? undefined : link(call, ...path, 'replicas', partition.leader),
    replicas: link(call, ...path, 'replicas'),
    reassignment: link(call, ...path, 'reassignment'),
    ...names,
  })
}

async function replicasOf(call: ClusterCall) {
  const partition = await partitionOf(call)
  const { path, names } = placeOf(call, partition)
  return partition.replicas.map((id) =>
    resource(call, 'KafkaReplica', [...path, 'replicas', id], {
      broker_id: id,
      is_leader: id === partition.leader,
      is_in_sync: partition.isr.includes(id),
      broker: link(call, 'brokers', id),
      ...names,
    }),
  )
}
