import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import { describeConfigs, ResourceType } from '../../client/configs.ts'
import { type Fetched, fetchFrom } from '../../client/fetcher.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { TopicWatch } from '../../client/topic-watch.ts'
import { listTopics } from '../../client/topics.ts'
import { isListedAsInternal } from '../../config/internal-topics.ts'
import type { ServiceContext } from '../../services/service.ts'
import { type FoundTopic, findTopic } from '../../services/state/topics.ts'
import { notFound } from './addresses.ts'
import { AmqpError } from './amqp/amqp-error.ts'

/** A fetch times out after this long, since another node may have become the leader. */
const SILENCE_MS = 10_000

export interface Hub extends FoundTopic {
  readonly name: string
}

export interface HubPartition {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
}

/** Presents topics as event hubs. Internal topics are not hubs. */
export class Hubs {
  readonly #context: ServiceContext
  readonly #client: KafkaClient
  /** A separate client for fetches, so that senders do not wait behind them. */
  readonly #reading: KafkaClient
  /** A cache of hubs. Its key is the object that `topicVersion` returns for the topic. */
  readonly #known = new WeakMap<object, Hub>()
  /** The key is the topic id. */
  readonly #watches = new Map<string, TopicWatch>()

  constructor(context: ServiceContext, client: KafkaClient) {
    this.#context = context
    this.#client = client
    this.#reading = client.fork(undefined, SILENCE_MS)
  }

  /**
   * Rejects with `AmqpError` if the hub does not exist. As in Azure, using one never creates it.
   */
  async find(name: string): Promise<Hub> {
    const version = this.#context.topicVersion?.(name)
    const known = version && this.#known.get(version)
    if (known !== undefined) return known
    if (isListedAsInternal(name) || !/^[\w.-]{1,249}$/.test(name)) throw notFound(name)
    const found = await this.#client.withRetries(() => findTopic(this.#client, name))
    if (found === undefined) throw notFound(name, 'Create a topic of that name.')
    const hub = { name, ...found }
    if (version !== undefined && !found.leaders.includes(-1)) this.#known.set(version, hub)
    return hub
  }

  /** Returns whether this node knows of a topic with exactly this name. */
  has(name: string): boolean {
    return this.#context.topicVersion?.(name) !== undefined
  }

  /** Resolves to the name itself if a topic has it, and else to those that differ only in case. */
  async namesLike(name: string): Promise<string[]> {
    if (this.has(name)) return [name]
    const all = (await listTopics(this.#client)).map((topic) => topic.name)
    if (all.includes(name)) return [name]
    return all.filter((other) => other.toLowerCase() === name.toLowerCase())
  }

  /** Rejects with `AmqpError` if the hub or the partition does not exist. */
  async partitionOf(topic: string, id: string): Promise<HubPartition> {
    const { topicId, leaders } = await this.find(topic)
    const partition = /^\d{1,9}$/.test(id) ? Number(id) : leaders.length
    if (partition < leaders.length) return { topic, topicId, partition }
    const reason = `The specified partition is invalid: ${topic} has the partitions 0 to ${leaders.length - 1}.`
    throw new AmqpError('com.microsoft:argument-out-of-range', reason)
  }

  /** Resolves to the topic's `max.message.bytes`. */
  async maxBatchBytes(name: string): Promise<number> {
    const resources = [{ type: ResourceType.topic, name }]
    const [configs] = await this.#client.withRetries(() => describeConfigs(this.#client, resources))
    return Number(configs?.find((config) => config.name === 'max.message.bytes')?.value)
  }

  /** Fetches committed records, without waiting for any, and without a retry. */
  async fetch(
    place: HubPartition,
    offset: number,
    maxBytes: number,
  ): Promise<Exclude<Fetched, { readonly error: unknown }>> {
    const { topicId, leaders } = await this.find(place.topic)
    if (topicId !== place.topicId) {
      throw new AmqpError('amqp:link:detach-forced', 'The event hub was deleted and created again.')
    }
    const options = { isolation: 'read_committed', maxWaitMs: 0, maxBytes } as const
    const leader = leaders[place.partition] ?? -1
    const [fetched] = await fetchFrom(this.#reading, leader, [{ offset, ...place }], options)
    if (fetched === undefined) throw new BrokerError(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
    if ('error' in fetched) throw fetched.error
    return fetched
  }

  /** Calls `wake` when the partition grows beyond `offset`. Returns a function that stops that. */
  watch({ topic, topicId, partition }: HubPartition, offset: number, wake: () => void): () => void {
    const { env, topicVersion } = this.#context
    const version = async () => topicVersion?.(topic)
    const made = () => new TopicWatch(this.#client, env.logger, topic, version)
    const watch = this.#watches.getOrInsertComputed(topicId, made)
    watch.add(partition, offset, wake)
    return () => {
      watch.remove(partition, wake)
      if (watch.isIdle) this.#watches.delete(topicId)
    }
  }
}
