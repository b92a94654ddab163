import { describeConfigs, ResourceType } from '../../../../client/configs.ts'
import type { PartitionDescription } from '../../../../client/topics.ts'
import { may } from '../../access.ts'
import type { Call, ProxyRoute } from '../call.ts'
import { v2Response } from '../formats.ts'
import { boundsOf, partitionOf, topicOf, visibleTopics } from '../topics.ts'

const ROUTES: readonly (readonly [string, (call: Call) => Promise<unknown>])[] = [
  [
    '/brokers',
    async ({ gateway }) => ({ brokers: (await gateway.client.nodes()).map(({ id }) => id) }),
  ],
  ['/topics', async (call) => (await visibleTopics(call)).map(({ name }) => name)],
  ['/topics/:topic', topicData],
  [
    '/topics/:topic/partitions',
    async (call) => (await topicOf(call)).partitions.map(partitionData),
  ],
  ['/topics/:topic/partitions/:partition', async (call) => partitionData(await partitionOf(call))],
  [
    '/topics/:topic/partitions/:partition/offsets',
    async (call) => {
      const { beginning, end } = await boundsOf(call, await partitionOf(call))
      return { beginning_offset: beginning, end_offset: end }
    },
  ],
]

export const metadataRoutes = ROUTES.map(
  ([path, read]): ProxyRoute => ['GET', path, async (call) => v2Response(await read(call))],
)

async function topicData(call: Call) {
  const { name, partitions } = await topicOf(call)
  const [entries = []] = may(call.user, 'DESCRIBE_CONFIGS', 'TOPIC', name)
    ? await describeConfigs(call.gateway.client, [{ type: ResourceType.topic, name }])
    : []
  const configs = Object.fromEntries(entries.map((each) => [each.name, each.value]))
  return { name, configs, partitions: partitions.map(partitionData) }
}

function partitionData({ partition, leader, replicas, isr }: PartitionDescription) {
  return {
    partition,
    leader,
    replicas: replicas.map((broker) => ({
      broker,
      leader: broker === leader,
      in_sync: isr.includes(broker),
    })),
  }
}
