import { ErrorCode } from '#protocol'
import { BrokerError, errorOfLeader, throwIfError } from '../../client/broker-error.ts'
import { alterConfigs, ConfigSource, describeConfigs, ResourceType } from '../../client/configs.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { describeQuorum } from '../../client/quorum.ts'
import { createAndAwait, topicExists } from '../../client/topic-existence.ts'
import { hasStateConfigs, stateConfigs } from '../../config/own-topics.ts'

/** State topics get three replicas if there are enough brokers, to survive the loss of two. */
const REPLICAS = 3
/** A service depends on the values of these topic configs. An operator may tune the others. */
const NEEDED_KEYS = ['cleanup.policy', 'ottla.key.index', 'message.timestamp.type']

/**
 * Creates a topic for the state of a service, or corrects the settings of one that exists. A new
 * topic gets `chosenReplicas` replicas, if that is set and there are enough brokers.
 */
export async function ensureStateTopic(
  client: KafkaClient,
  name: string,
  chosenReplicas?: number,
): Promise<void> {
  const isNew = !(await topicExists(client, name))
  if (isNew) await client.withRetries(() => create(client, name, chosenReplicas))
  // A new topic is checked too, since another client may have created it first.
  await correctSettings(client, name).catch((error: unknown) => {
    if (!isNew || !isDenied(error)) throw error
  })
}

/**
 * Returns how long a reader of a state topic may rest, and still go on where it was. Later it must
 * read from the start, since compaction may have removed tombstones that it has not seen.
 */
export function longestRestMs(name: string): number {
  return Number(stateConfigs(name).get('delete.retention.ms')) / 2
}

export interface WantedTopic {
  readonly name: string
  /** The configs to create the topic with. State topics ignore them and use `stateConfigs`. */
  readonly configs?: ReadonlyMap<string, string>
}

export interface FoundTopic {
  readonly topicId: string
  /** The leader's node id for each partition, or -1 if it has none. */
  readonly leaders: readonly number[]
}

/** Resolves to undefined if the broker that is asked knows no such topic. */
export async function findTopic(
  client: KafkaClient,
  name: string,
): Promise<FoundTopic | undefined> {
  const [found] = (await client.metadata([name])).topics
  if (found === undefined || found.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    return undefined
  throwIfError(found)
  const partitions = found.partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex)
  return { topicId: found.topicId, leaders: partitions.map(({ leaderId }) => leaderId) }
}

/** Describes a topic, which it creates if there is none. */
export function ensureTopic(client: KafkaClient, wanted: WantedTopic): Promise<FoundTopic> {
  const { name, configs = new Map() } = wanted
  return client.withRetries(async () => {
    const known = await findTopic(client, name)
    if (known !== undefined) return known
    if (hasStateConfigs(name)) await ensureStateTopic(client, name)
    else await createAndAwait(client, { name, configs })
    const found = await findTopic(client, name)
    if (found === undefined) throw errorOfLeader(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    return found
  })
}

async function create(client: KafkaClient, name: string, chosen?: number): Promise<void> {
  const possible = Math.min(chosen ?? REPLICAS, await registeredBrokers(client))
  const wanted = Math.max(possible, Math.min(chosen ?? Infinity, await usualReplicas(client)))
  const topic = { name, partitionCount: 1, configs: stateConfigs(name) }
  try {
    await createAndAwait(client, { replicationFactor: wanted, ...topic })
  } catch (error) {
    const lacksBrokers =
      error instanceof BrokerError && error.code === ErrorCode.INVALID_REPLICATION_FACTOR
    if (!lacksBrokers) throw error
    // Missing brokers are awaited if the quorum knows them, but a single node would wait forever.
    const { voters, observers } = await describeQuorum(client)
    if (voters.length + observers.length >= wanted) {
      throw new BrokerError(ErrorCode.NOT_ENOUGH_REPLICAS, `${name} waits for ${wanted} brokers`)
    }
    await createAndAwait(client, { replicationFactor: possible, ...topic })
  }
}

/** Counts the brokers, also those that are down: a new topic may get a replica on them. */
async function registeredBrokers(client: KafkaClient): Promise<number> {
  const { length: live } = await client.nodes()
  const broker = await client.anyBroker()
  // Before version 2, DescribeCluster lists only live brokers (KIP-1073).
  if ((broker.versionOf('DescribeCluster') ?? 0) < 2) return live
  const { brokers } = await broker.request('DescribeCluster', {
    includeClusterAuthorizedOperations: false,
    includeFencedBrokers: true,
  })
  return Math.max(live, brokers.length)
}

/** Returns the replication factor that other topics get; 1 if this login may not know it. */
async function usualReplicas(client: KafkaClient): Promise<number> {
  const [first] = await client.nodes()
  try {
    const broker = { type: ResourceType.broker, name: String(first?.id) }
    const [entries = []] = await describeConfigs(client, [broker])
    return Number(entries.find(({ name }) => name === 'default.replication.factor')?.value ?? 1)
  } catch (error) {
    if (error instanceof BrokerError && !error.isRetriable) return 1
    throw error
  }
}

/**
 * Gives a state topic its configs, and resolves to the changes as `key=value`. Any client may have
 * auto-created the topic with the cluster's defaults, and retention would then delete the state.
 */
export function correctSettings(client: KafkaClient, name: string): Promise<string[]> {
  const resource = { type: ResourceType.topic, name }
  return client.withRetries(async () => {
    // The broker that is asked may not have heard of a new topic yet.
    const [entries = []] = await describeConfigs(client, [resource]).catch((error: unknown) => {
      throw error instanceof BrokerError ? errorOfLeader(error.code, error.message) : error
    })
    const wrong = [...stateConfigs(name)].filter(([key, value]) => {
      const found = entries.find((entry) => entry.name === key)
      const isTuned = found?.configSource === ConfigSource.dynamicTopic
      return found?.value !== value && (NEEDED_KEYS.includes(key) || !isTuned)
    })
    if (wrong.length === 0) return []
    const texts = wrong.map((pair) => pair.join('='))
    const changes = wrong.map(([name, value]) => ({ name, operation: 'set' as const, value }))
    try {
      await alterConfigs(client, resource, changes)
    } catch (error) {
      if (!(error instanceof BrokerError) || error.isRetriable) throw error
      if (!wrong.some(([key]) => NEEDED_KEYS.includes(key))) return []
      throw new BrokerError(error.code, `${name} needs ${texts.join(', ')}: ${error.message}`)
    }
    return texts
  })
}

function isDenied(error: unknown): boolean {
  return error instanceof BrokerError && error.code === ErrorCode.TOPIC_AUTHORIZATION_FAILED
}
