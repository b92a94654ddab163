import type { MetadataResponse } from '#protocol'
import { totalOf } from '../../base/total.ts'
import { ConfigSource, describeConfigs, ResourceType } from '../../client/configs.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { type LedPartition, ledIn } from '../../client/partition-sizes.ts'
import { numbersOf, partitionKey, type TopicPartition } from '../../client/topic-partition.ts'
import { describeTopics } from '../../client/topics.ts'
import { ownTopic } from '../../config/own-topics.ts'
import { HttpError } from '../../http/http-error.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { Operation, ResourceType as Resource } from '../../security/acls/acl.ts'
import { ifAllowed } from '../refusals.ts'
import type { TopicData, TopicDetails, TopicKind, TopicSize } from './data.ts'
import { knownBorders, silentBrokers } from './outages.ts'
import { authorize, type ConsoleRequest, numberIn } from './request.ts'
import { bytesOf } from './sizes.ts'

type TopicMetadata = MetadataResponse['topics'][number]
type PartitionMetadata = TopicMetadata['partitions'][number]

/**
 * Above this number, asking for the offsets of every partition would be a burden on the cluster.
 */
const MAX_COUNTED_PARTITIONS = 5_000
const MAX_MEASURED_TOPICS = 200
const MAX_NAMED_PARTITIONS = 100

/** Lists the topics. With `records=false` in the query, their records are not counted. */
export async function topicsData(request: ConsoleRequest): Promise<TopicData[]> {
  const { client, user, query } = request
  const metadata = await client.withRetries(() => client.metadata(undefined))
  const topics = visibleTo(user, metadata.topics)
  const [counts, silent] = await Promise.all([
    recordCounts(client, query.get('records') === 'false' ? [] : topics),
    silentBrokers(client),
  ])
  return topics
    .map((topic) => {
      const name = topic.name ?? ''
      const records = counts.get(name)
      return {
        name,
        ...kindOf(request, name, topic.isInternal),
        partitions: topic.partitions.length,
        replicas: topic.partitions[0]?.replicaNodes.length ?? 0,
        ...healthOf(topic.partitions, silent),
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
    knownBorders(client, led),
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

/** Returns a topic's partitions with their leaders or -1: all, or `only` that of this number. */
async function chosenPartitions(
  client: KafkaClient,
  topic: string,
  only: string | null = null,
): Promise<readonly LedPartition[]> {
  const [described] = await describeTopics(client, [topic])
  const chosen = (described?.partitions ?? []).filter(
    ({ partition }) => only === null || partition === numberIn(only),
  )
  if (chosen.length === 0) throw new HttpError(404, `${topic} has no partition ${only}`)
  return chosen.map(({ partition, leader }) => ({ topic, partition, leader }))
}

/** Like `chosenPartitions`, but rejects if one of them has no leader that answers. */
export async function allChosen(
  ...choice: Parameters<typeof chosenPartitions>
): Promise<readonly TopicPartition[]> {
  const { ranges, gap } = await readableRanges(...choice)
  if (gap !== undefined) throw new HttpError(503, gap)
  return ranges.map(({ partition }) => ({ topic: choice[1], partition }))
}

/** Returns the offsets of the chosen partitions that can be read. `gap` names the others. */
export async function readableRanges(...choice: Parameters<typeof chosenPartitions>) {
  const [client, topic] = choice
  const chosen = await chosenPartitions(...choice)
  const borders = await knownBorders(client, chosen)
  const ranges = chosen.flatMap((each) => {
    const own = borders.get(partitionKey(each))
    return own ? { partition: each.partition, start: own.startOffset, end: own.endOffset } : []
  })
  const missing = numbersOf(chosen.filter((each) => !borders.has(partitionKey(each))))
  if (missing.length === 0) return { ranges, gap: undefined }
  const [noun, verb] = missing.length === 1 ? ['partition', 'has'] : ['partitions', 'have']
  const more = missing.splice(MAX_NAMED_PARTITIONS).length
  const names = `${missing.join(', ')}${more === 0 ? '' : ` and ${more} more`}`
  return { ranges, gap: `${noun} ${names} of ${topic} ${verb} no leader that answers` }
}

export function visibleTo(user: EndUser, topics: readonly TopicMetadata[]): TopicMetadata[] {
  return topics.filter(({ name }) => user.may(Operation.DESCRIBE, Resource.TOPIC, name ?? ''))
}

/** Counts partitions in trouble. The metadata may still name brokers that are `down`. */
export function healthOf(partitions: readonly PartitionMetadata[], down: readonly number[]) {
  const isUp = (id: number) => id >= 0 && !down.includes(id)
  return {
    leaderless: partitions.filter(({ leaderId }) => !isUp(leaderId)).length,
    underReplicated: partitions.filter(
      ({ isrNodes, replicaNodes }) => isrNodes.filter(isUp).length < replicaNodes.length,
    ).length,
  }
}

/** Counts the records of each topic. No count is known if there are too many partitions. */
async function recordCounts(client: KafkaClient, topics: readonly TopicMetadata[]) {
  const led = ledIn(topics)
  const borders = await knownBorders(client, led.length > MAX_COUNTED_PARTITIONS ? [] : led)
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
