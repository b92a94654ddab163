// What the benchmarks of a crowd give their clusters: many topics, and an authorizer.
import { ErrorCode } from '#protocol'
import { until } from '../compat-tests/servers/until.ts'
import { throwIfError } from '../src/client/broker-error.ts'
import type { KafkaClient } from '../src/client/kafka-client.ts'
import { Operation, PatternType, Permission, ResourceType } from '../src/security/acls/acl.ts'
import { clusterClient } from '../test/cluster-client.ts'

export const LIMIT_MS = 600_000
const PARTITIONS_PER_REQUEST = 1_000
const HIDDEN = 'hidden'

export const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}

/** Returns a client that waits while a node creates thousands of partitions. */
export const patientClient = (address: string) =>
  clusterClient(address, { timeoutMs: LIMIT_MS, login: { 'request.timeout.ms': `${LIMIT_MS}` } })

/** Creates topics with a replica on each node, and waits until all their partitions are served. */
export async function createTopics(
  client: KafkaClient,
  names: readonly string[],
  numPartitions: number,
): Promise<void> {
  const step = Math.ceil(PARTITIONS_PER_REQUEST / numPartitions)
  for (let from = 0; from < names.length; from += step) {
    const some = names.slice(from, from + step)
    const topics = some.map((name) => ({ name, numPartitions, replicationFactor: -1 }))
    const created = await client.send('CreateTopics', {
      topics: topics.map((topic) => ({ assignments: [], configs: [], ...topic })),
      timeoutMs: LIMIT_MS,
    })
    for (const topic of created.topics) throwIfError(topic)
    await until('the new topics are served', () => areServed(client, some), LIMIT_MS, 200)
  }
}

/** Reports whether all replicas are in sync, and all leaders tell their offsets. */
export async function areServed(client: KafkaClient, names: readonly string[]): Promise<boolean> {
  const { brokers, topics } = await client.withRetries(() => client.metadata(names))
  const isInSync = ({ errorCode, partitions }: (typeof topics)[number]) =>
    errorCode === ErrorCode.NONE &&
    partitions.every((each) => each.leaderId >= 0 && each.isrNodes.length === brokers.length)
  if (!topics.every(isInSync)) return false
  for (const { nodeId } of brokers) {
    const led = topics.map(({ name, partitions }) => ({
      name: name!,
      partitions: partitions
        .filter(({ leaderId }) => leaderId === nodeId)
        .map(({ partitionIndex }) => ({ partitionIndex, timestamp: -1 })),
    }))
    const listed = await client.sendToBroker(nodeId, 'ListOffsets', { replicaId: -1, topics: led })
    if (listed.topics.some((topic) => topic.partitions.some((each) => each.errorCode))) return false
  }
  return true
}

/** Creates a topic that no client may see, so that the authorizer changes each list of topics. */
export async function createHiddenTopic(client: KafkaClient): Promise<void> {
  await createTopics(client, [HIDDEN], 1)
  const denial = {
    resourceType: ResourceType.TOPIC,
    resourceName: HIDDEN,
    resourcePatternType: PatternType.LITERAL,
    principal: 'User:*',
    host: '*',
    operation: Operation.ALL,
    permissionType: Permission.DENY,
  }
  throwIfError((await client.send('CreateAcls', { creations: [denial] })).results[0]!)
  await until('the topic is hidden', async () =>
    (await client.metadata(undefined)).topics.every(({ name }) => name !== HIDDEN),
  )
}

export const topicNames = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`)
