import type { MetadataResponse } from '#protocol'
import { totalOf } from '../../base/total.ts'
import { ConfigSource, describeConfigs, ResourceType } from '../../client/configs.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { bordersOf, ledIn } from '../../client/partition-sizes.ts'
import { partitionKey, type TopicPartition } from '../../client/topic-partition.ts'
import { describeTopics } from '../../client/topics.ts'
import { ownTopic } from '../../config/own-topics.ts'
import { HttpError } from '../../http/http-error.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { Operation, ResourceType as Resource } from '../../security/acls/acl.ts'
import { ifAllowed } from '../refusals.ts'
import type { TopicData, TopicDetails, TopicKind, TopicSize } from './data.ts'
import { authorize, type ConsoleRequest, numberIn } from './request.ts'
import { bytesOf } from './sizes.ts'

type TopicMetadata = MetadataResponse['topics'][number]
type PartitionMetadata = TopicMetadata['partitions'][number]

/**
 * Above this number, asking for the offsets of every partition would be a burden on the cluster.
 */
const MAX_COUNTED_PARTITIONS = 5_000
const MAX_MEASURED_TOPICS = 200

/** Lists the topics. With `records=false` in the query, their records are not counted. */
export async function topicsData(request: ConsoleRequest): Promise<TopicData[]> {
  const { client, user, query } = request
  const metadata = await client.withRetries(() => client.metadata(undefined))
  const topics = visibleTo(user, metadata.topics)
  const counts = await recordCounts(client, query.get('records') === 'false' ? [] : topics)
  return topics
    .map((topic) => {
      const name = topic.name ?? ''
      const records = counts.get(name)
      return {
        name,
        ...kindOf(request, name, topic.isInternal),
        partitions: topic.partitions.length,
        replicas: topic.partitions[0]?.replicaNodes.length ?? 0,
        ...healthOf(topic.partitions),
        ...(records === undefined ? {} : { records }),
      }
    })
    .sort((left, right) => (left.name < right.name ? -1 : 1))
}

/** Measures the topics that the query names in `topic`, so a long list can ask for one page. */
export async function topicSizes({ client, user, query }: ConsoleRequest): Promise<TopicSize[]> {
  const names = [...new Set(query.getAll('topic'))]
  if (names.length > MAX_MEASURED_TOPICS) {
    throw new HttpError(400, `at most ${MAX_MEASURED_TOPICS} topics are measured at a time`)
  }
  const metadata = await client.withRetries(() => client.metadata(names))
  const topics = visibleTo(user, metadata.topics)
  const [counts, ofPartitions] = await Promise.all([
    recordCounts(client, topics),
    bytesOf(client, user, ledIn(topics)),
  ])
  const sizes = totalsByTopic(topics, (key) => ofPartitions.get(key))
  return names.map((name) => ({ name, records: counts.get(name), bytes: sizes.get(name) }))
}

export async function topicDetails(request: ConsoleRequest): Promise<TopicDetails> {
  const { client, user, name } = request
  authorize(user, 'DESCRIBE', 'TOPIC', name)
  const [topic] = await describeTopics(client, [name])
  const partitions = topic?.partitions ?? []
  const led = partitions.flatMap(({ partition, leader }) =>
    leader < 0 ? [] : [{ topic: name, partition, leader }],
  )
  const [[settings = []] = [], sizes, borders] = await Promise.all([
    user.may(Operation.DESCRIBE_CONFIGS, Resource.TOPIC, name)
      ? ifAllowed(describeConfigs(client, [{ type: ResourceType.topic, name }]))
      : undefined,
    bytesOf(client, user, led),
    bordersOf(client, led),
  ])
  return {
    name,
    topicId: topic?.topicId ?? '',
    ...kindOf(request, name, topic?.isInternal === true),
    partitions: partitions.map(({ partition, leader, replicas, isr }) => {
      const key = partitionKey({ topic: name, partition })
      const bytes = sizes.get(key)
      return {
        partition,
        leader,
        replicas,
        inSync: isr,
        ...borders.get(key),
        ...(bytes === undefined ? {} : { bytes }),
      }
    }),
    settings: settings.map(({ name: setting, value, configSource, documentation }) => ({
      name: setting,
      value,
      isDefault: configSource !== ConfigSource.dynamicTopic,
      documentation: documentation ?? '',
    })),
  }
}

export function kindOf({ encoder }: ConsoleRequest, name: string, isInternal: boolean): TopicKind {
  const own = ownTopic(name, encoder.schemasTopic)
  return own === undefined ? { isInternal } : { isInternal: true, owner: own.owner }
}

/** Returns the partitions that have a leader: all, or `only` that with this number. */
export async function chosenPartitions(
  client: KafkaClient,
  topic: string,
  only: string | null = null,
): Promise<{ readonly led: readonly TopicPartition[]; readonly isWhole: boolean }> {
  const [described] = await describeTopics(client, [topic])
  const chosen = (described?.partitions ?? []).filter(
    ({ partition }) => only === null || partition === numberIn(only),
  )
  if (chosen.length === 0) throw new HttpError(404, `${topic} has no partition ${only}`)
  // A partition without a leader must not hide the others.
  const led = chosen
    .filter(({ leader }) => leader >= 0)
    .map(({ partition }) => ({ topic, partition }))
  if (led.length === 0) throw new HttpError(503, `${topic} has no leader at the moment`)
  return { led, isWhole: led.length === chosen.length }
}

/** Like `chosenPartitions`, but rejects if one of the partitions has no leader. */
export async function allChosen(
  ...choice: Parameters<typeof chosenPartitions>
): Promise<readonly TopicPartition[]> {
  const { led, isWhole } = await chosenPartitions(...choice)
  if (isWhole) return led
  throw new HttpError(503, `a partition of ${choice[1]} has no leader at the moment`)
}

export function visibleTo(user: EndUser, topics: readonly TopicMetadata[]): TopicMetadata[] {
  return topics.filter(({ name }) => user.may(Operation.DESCRIBE, Resource.TOPIC, name ?? ''))
}

export function healthOf(partitions: readonly PartitionMetadata[]) {
  return {
    leaderless: partitions.filter(({ leaderId }) => leaderId < 0).length,
    underReplicated: partitions.filter(
      ({ isrNodes, replicaNodes }) => isrNodes.length < replicaNodes.length,
    ).length,
  }
}

/** Counts the records of each topic. No count is known if there are too many partitions. */
async function recordCounts(client: KafkaClient, topics: readonly TopicMetadata[]) {
  const led = ledIn(topics)
  const borders = await bordersOf(client, led.length > MAX_COUNTED_PARTITIONS ? [] : led)
  return totalsByTopic(topics, (key) => {
    const known = borders.get(key)
    return known && known.endOffset - known.startOffset
  })
}

/** Sums an amount over each topic. A topic has no total if a partition's amount is unknown. */
function totalsByTopic(
  topics: readonly TopicMetadata[],
  amountOf: (partitionKey: string) => number | undefined,
): ReadonlyMap<string, number | undefined> {
  return new Map(
    topics.map(({ name, partitions }) => {
      const topic = name ?? ''
      const keys = partitions.map((each) => partitionKey({ topic, partition: each.partitionIndex }))
      return [topic, keys.length === 0 ? undefined : totalOf(keys.map(amountOf))]
    }),
  )
}
