import type { MetadataResponse } from '#protocol'
import { hostPort } from '../../base/host-port.ts'
import { BrokerError } from '../../client/broker-error.ts'
import { describeCluster } from '../../client/cluster-info.ts'
import { ConfigSource, describeConfigs, ResourceType } from '../../client/configs.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { type BrokerDirectories, describeLogDirs } from '../../client/log-dirs.ts'
import { listOffsets, OffsetTime } from '../../client/offsets.ts'
import { partitionKey, type TopicPartition } from '../../client/topic-partition.ts'
import { describeTopics } from '../../client/topics.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { CLUSTER_NAME, Operation, ResourceType as Resource } from '../../security/acls/acl.ts'
import type { ClusterData, TopicData, TopicDetails } from './data.ts'

type TopicMetadata = MetadataResponse['topics'][number]
type PartitionMetadata = TopicMetadata['partitions'][number]

/**
 * Above this number, asking for the offsets of every partition would be a burden on the cluster.
 */
const MAX_COUNTED_PARTITIONS = 5_000

export async function clusterData(client: KafkaClient, user: EndUser): Promise<ClusterData> {
  const [{ clusterId, controllerId, brokers }, { topics }, directories] = await Promise.all([
    describeCluster(client),
    client.metadata(undefined),
    directoriesFor(client, user),
  ])
  const partitions = visibleTo(user, topics).flatMap((topic) => topic.partitions)
  const bytes = new Map(directories.map((broker) => [broker.brokerId, bytesOn(broker)]))
  return {
    clusterId,
    ...troublesOf(partitions),
    brokers: brokers.map(({ id, host, port, rack }) => {
      const size = bytes.get(id)
      return {
        id,
        address: hostPort(host, port),
        rack,
        isController: id === controllerId,
        leads: partitions.filter(({ leaderId }) => leaderId === id).length,
        replicas: partitions.filter(({ replicaNodes }) => replicaNodes.includes(id)).length,
        ...(size === undefined ? {} : { bytes: size }),
      }
    }),
  }
}

export async function topicsData(client: KafkaClient, user: EndUser): Promise<TopicData[]> {
  const metadata = await client.withRetries(() => client.metadata(undefined))
  const topics = visibleTo(user, metadata.topics)
  const counts = await recordCounts(client, topics)
  return topics
    .map((topic) => {
      const name = topic.name ?? ''
      const records = counts?.get(name)
      return {
        name,
        isInternal: topic.isInternal,
        partitions: topic.partitions.length,
        replicas: topic.partitions[0]?.replicaNodes.length ?? 0,
        ...troublesOf(topic.partitions),
        ...(records === undefined ? {} : { records }),
      }
    })
    .sort((left, right) => (left.name < right.name ? -1 : 1))
}

export async function topicDetails(
  client: KafkaClient,
  name: string,
  user: EndUser,
): Promise<TopicDetails> {
  const [topic] = await describeTopics(client, [name])
  const [[settings = []], directories] = await Promise.all([
    user.may(Operation.DESCRIBE_CONFIGS, Resource.TOPIC, name)
      ? ifAllowed(describeConfigs(client, [{ type: ResourceType.topic, name }]))
      : [],
    directoriesFor(client, user),
  ])
  const partitions = topic?.partitions ?? []
  const led = partitions.filter(({ leader }) => leader >= 0)
  const borders = await bordersOf(
    client,
    led.map(({ partition }) => ({ topic: name, partition })),
  )
  return {
    name,
    topicId: topic?.topicId ?? '',
    partitions: partitions.map(({ partition, leader, replicas, isr }) => {
      const bytes = sizeOn(directories, leader, { topic: name, partition })
      return {
        partition,
        leader,
        replicas,
        inSync: isr,
        ...borders.get(partitionKey({ topic: name, partition })),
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

function visibleTo(user: EndUser, topics: readonly TopicMetadata[]): readonly TopicMetadata[] {
  return topics.filter(({ name }) => user.may(Operation.DESCRIBE, Resource.TOPIC, name ?? ''))
}

async function directoriesFor(
  client: KafkaClient,
  user: EndUser,
): Promise<readonly BrokerDirectories[]> {
  const mayDescribe = user.may(Operation.DESCRIBE, Resource.CLUSTER, CLUSTER_NAME)
  return mayDescribe ? ifAllowed(describeLogDirs(client)) : []
}

function troublesOf(partitions: readonly PartitionMetadata[]) {
  return {
    leaderless: partitions.filter(({ leaderId }) => leaderId < 0).length,
    underReplicated: partitions.filter(
      ({ isrNodes, replicaNodes }) => isrNodes.length < replicaNodes.length,
    ).length,
  }
}

/** By topic. Undefined if there are too many partitions. */
async function recordCounts(
  client: KafkaClient,
  topics: readonly TopicMetadata[],
): Promise<ReadonlyMap<string, number> | undefined> {
  const led = topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ leaderId }) => leaderId >= 0)
      .map(({ partitionIndex: partition }) => ({ topic: name ?? '', partition })),
  )
  if (led.length > MAX_COUNTED_PARTITIONS) return undefined
  const borders = await bordersOf(client, led)
  const counts = new Map<string, number>()
  for (const each of led) {
    const { startOffset = 0, endOffset = 0 } = borders.get(partitionKey(each)) ?? {}
    counts.set(each.topic, (counts.get(each.topic) ?? 0) + endOffset - startOffset)
  }
  return counts
}

/** The first and the next offset of each partition. */
export async function bordersOf(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
): Promise<ReadonlyMap<string, { readonly startOffset: number; readonly endOffset: number }>> {
  const at = (time: number) =>
    listOffsets(
      client,
      partitions.map((each) => ({ ...each, time })),
    )
  const [starts, ends] = await Promise.all([at(OffsetTime.earliest), at(OffsetTime.latest)])
  return new Map(
    partitions.map((each, index) => [
      partitionKey(each),
      { startOffset: starts[index]?.offset ?? 0, endOffset: ends[index]?.offset ?? 0 },
    ]),
  )
}

/** Resolves to nothing if the cluster refuses, as it does to users without the permission. */
async function ifAllowed<Each>(requested: Promise<readonly Each[]>): Promise<readonly Each[]> {
  try {
    return await requested
  } catch (error) {
    if (error instanceof BrokerError) return []
    throw error
  }
}

function bytesOn({ directories }: BrokerDirectories): number {
  return directories
    .flatMap(({ topics }) => topics.flatMap(({ partitions }) => partitions))
    .reduce((sum, { partitionSize }) => sum + partitionSize, 0)
}

function sizeOn(
  brokers: readonly BrokerDirectories[],
  brokerId: number,
  { topic, partition }: TopicPartition,
): number | undefined {
  const { directories = [] } = brokers.find((each) => each.brokerId === brokerId) ?? {}
  const logs = directories
    .flatMap(({ topics }) => topics)
    .filter(({ name }) => name === topic)
    .flatMap(({ partitions }) => partitions)
  return logs.find(({ partitionIndex }) => partitionIndex === partition)?.partitionSize
}
