import { ErrorCode } from '#protocol'
import { throwIfError } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { pause } from '../../env/pause.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { type Names, parseName, type ResourceName } from './names.ts'
import { authorize } from './rights.ts'
import { notFound } from './status.ts'
import { MAX_AGE_MS, type Store } from './store.ts'
import {
  NO_TOPIC_ID,
  type StoredSubscription,
  type StoredTopic,
  type TopicIdentity,
} from './stored.ts'

/** How long to wait for a topic that another node has created, and this one has not heard of. */
const LAG_ATTEMPTS = 20
const LAG_PAUSE_MS = 50
/** A cache is cleared when it reaches this size. */
const MAX_CACHED = 20_000

interface Lookup {
  readonly beganMs: number
  readonly topic: Promise<StoredTopic | undefined>
}

/** Finds topics and subscriptions. Kafka says which topics exist, and the store has the rest. */
export class Directory {
  readonly #client: KafkaClient
  readonly #store: Store
  readonly #names: Names
  readonly #lookups = new Map<string, Lookup>()
  /** The ids of topics that were deleted, which the metadata of this node may still have. */
  readonly #deleted = new Set<string>()
  /** The ids of topics that did not show up in time. They are not waited for again. */
  readonly #missed = new Set<string>()

  constructor(client: KafkaClient, store: Store, names: Names) {
    this.#client = client
    this.#store = store
    this.#names = names
    store.topics.watch((name) => this.#lookups.delete(name))
    store.deletedTopics.watch((_id, now) => now && this.deleted(now.topic))
  }

  /** Returns the name that the topic has in Kafka, or would get. */
  kafkaTopicOf(topic: ResourceName): string {
    return this.#store.topics.get(topic.name)?.kafkaTopic ?? this.#names.inKafka(topic)
  }

  /** Returns the topic as it is now. */
  async topic(resource: ResourceName): Promise<StoredTopic | undefined> {
    await this.#store.catchUp()
    const stored = this.#store.topics.get(resource.name)
    const isPlanned = stored?.topicId === NO_TOPIC_ID
    if (stored !== undefined && !isPlanned && (await this.exists(stored))) return stored
    const kafkaTopic = this.#names.inKafka(resource)
    const { topicId } = await this.inKafka(kafkaTopic)
    if (topicId === undefined) return undefined
    if (!isPlanned) return plainTopic({ name: resource.name, kafkaTopic, topicId })
    // The topic's creation is in progress or was interrupted, so its id is not stored yet.
    const { topics } = this.#store
    const topic = { ...stored, topicId }
    await this.#store.write(() => (topics.get(topic.name) === stored ? [topics.put(topic)] : []))
    return topic
  }

  /** Like `topic`, but the result may be `MAX_AGE_MS` old. Throws for an invalid name. */
  recentTopic(name: string): Promise<StoredTopic | undefined> {
    const nowMs = this.#client.world.clock.monotonicMs()
    const known = this.#lookups.get(name)
    if (known !== undefined && nowMs - known.beganMs < MAX_AGE_MS) return known.topic
    const resource = parseName('topics', name)
    if (this.#lookups.size >= MAX_CACHED) this.#lookups.clear()
    const lookup = { beganMs: nowMs, topic: this.topic(resource) }
    const drop = () => this.#lookups.get(name) === lookup && this.#lookups.delete(name)
    lookup.topic.then((topic) => topic ?? drop(), drop)
    this.#lookups.set(name, lookup)
    return lookup.topic
  }

  /** Resolves to false if the topic was deleted, even if a new one has its name. */
  async exists({ kafkaTopic, topicId }: TopicIdentity): Promise<boolean> {
    for (let attempt = 1; !this.isDeleted(topicId); attempt++) {
      const found = await this.inKafka(kafkaTopic)
      if (found.topicId === topicId) return true
      if (attempt === LAG_ATTEMPTS) remember(this.#missed, topicId)
      if (found.isAlone || this.#missed.has(topicId)) break
      await pause(this.#client.world.clock, LAG_PAUSE_MS)
    }
    return false
  }

  /** Returns whether the topic was deleted through Pub/Sub. Kafka may still have it. */
  isDeleted(topicId: string): boolean {
    return this.#deleted.has(topicId) || this.#store.deletedTopics.get(topicId) !== undefined
  }

  /** Notes that a topic is deleted, before the metadata of this node shows that. */
  deleted({ name, topicId }: TopicIdentity): void {
    remember(this.#deleted, topicId)
    this.#lookups.delete(name)
  }

  /** Looks up a Kafka topic in the metadata. A topic for which `isDeleted` holds gets no id. */
  inKafka(kafkaTopic: string) {
    return this.#client.withRetries(async () => {
      const { topics, brokers } = await this.#client.metadata([kafkaTopic])
      const [found] = topics
      const isThere =
        found !== undefined && found.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      if (isThere) throwIfError(found)
      return {
        topicId: isThere && !this.isDeleted(found.topicId) ? found.topicId : undefined,
        partitionCount: found?.partitions.length ?? 0,
        isAlone: brokers.length <= 1,
      }
    })
  }

  /**
   * Finds a subscription, which may be `MAX_AGE_MS` old, for a user with READ on its group and on
   * its topic. Rejects with `StatusError`.
   */
  async subscriptionToConsume(name: string, user: EndUser): Promise<StoredSubscription> {
    authorize(user, 'READ', 'GROUP', this.#names.inAcls('subscriptions', name))
    const { subscriptions } = this.#store
    if (!this.#store.isRecent || subscriptions.get(name) === undefined) await this.#store.catchUp()
    const subscription = subscriptions.get(name)
    if (subscription === undefined) throw notFound(name)
    authorize(user, 'READ', 'TOPIC', subscription.topic.kafkaTopic)
    return subscription
  }

  forget(): void {
    this.#lookups.clear()
    this.#deleted.clear()
    this.#missed.clear()
  }
}

function remember(ids: Set<string>, id: string): void {
  if (ids.size >= MAX_CACHED) ids.clear()
  ids.add(id)
}

/** Returns the settings of a topic that was created through Kafka, and has none stored. */
export function plainTopic(identity: TopicIdentity): StoredTopic {
  return { isOwn: false, labels: {}, ...identity }
}

export function identityOf({ name, kafkaTopic, topicId }: TopicIdentity): TopicIdentity {
  return { name, kafkaTopic, topicId }
}
