import { ErrorCode } from '#protocol'
import { inChunks } from '../../../base/in-chunks.ts'
import { hasCode } from '../../../client/broker-error.ts'
import { alterConfigs, ResourceType } from '../../../client/configs.ts'
import { shareProgress } from '../../../client/share-offsets.ts'
import { deleteTopicById } from '../../../client/topics.ts'
import type { Timer } from '../../../env/env.ts'
import { groupIdOf } from '../delivery/terms.ts'
import { identityOf } from '../directory.ts'
import type { Gateway } from '../gateway.ts'
import { parseName } from '../names.ts'
import { notFound } from '../status.ts'
import type { StoredSubscription, TopicIdentity } from '../stored.ts'

const AT_ONCE = 16
const RETRY_MS = 5_000

/**
 * Deletes topics. If subscriptions still have messages, the Kafka topic stays, hidden and closed to
 * writers, until its last subscription ends.
 */
export class Deletion {
  readonly #gateway: Gateway
  #timer: Timer | undefined
  #isClosed = false

  constructor(gateway: Gateway) {
    this.#gateway = gateway
    const { deletedTopics, subscriptions } = gateway.store
    // These sweeps follow subscriptions that expire, and finish what a dead node has left undone.
    deletedTopics.watch((_id, now) => now && this.#sweepIn(0))
    subscriptions.watch((_name, now, before) => {
      const hasEnded = before !== undefined && (now?.id !== before.id || now.isDetached)
      if (hasEnded && deletedTopics.get(before.topic.topicId)) this.#sweepIn(0)
    })
  }

  async delete(topic: TopicIdentity): Promise<void> {
    const { client, context, store } = this.#gateway
    const { name, kafkaTopic, topicId } = topic
    // If deletion is disabled, Kafka is asked anyway, so that the caller gets its refusal.
    const isKept = context.config.get('delete.topic.enable') && (await this.#hasMessages(topic))
    if (!isKept) {
      if (!(await this.#remove(topic))) throw notFound(name)
      return this.sweep()
    }
    await store.write(() => {
      if (store.deletedTopics.get(topicId) !== undefined) throw notFound(name)
      const deleted = { name: topicId, topic: identityOf(topic) }
      return [store.deletedTopics.put(deleted), ...this.#withoutSettings(topic)]
    })
    // Configs are set by name, so this stops if a new topic may have taken the name.
    if (store.deletedTopics.get(topicId) === undefined) return
    await alterConfigs(client, { type: ResourceType.topic, name: kafkaTopic }, [
      { name: 'max.message.bytes', operation: 'set', value: '0' },
    ])
  }

  /** Removes the earlier topics with this name whose subscriptions have no messages left. */
  async removeDrained(name: string): Promise<void> {
    for (const { topic } of this.#gateway.store.deletedTopics.all()) {
      if (topic.name === name && !(await this.#hasMessages(topic))) await this.#remove(topic)
    }
  }

  /** Removes the Kafka topics that no subscription needs any more. Never rejects. */
  async sweep(): Promise<void> {
    const { context, store } = this.#gateway
    if (store.deletedTopics.size === 0) return
    try {
      await store.catchUp()
      const needed = new Set(this.#attached().map(({ topic }) => topic.topicId))
      for (const { topic } of store.deletedTopics.all()) {
        if (!needed.has(topic.topicId) && !this.#guardsName(topic)) await this.#remove(topic)
      }
    } catch (err) {
      context.env.logger.debug({ err }, 'cannot remove the Kafka topic of a deleted topic')
      this.#sweepIn(RETRY_MS)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #sweepIn(delayMs: number): void {
    if (this.#isClosed) return
    this.#timer ??= this.#gateway.client.world.clock.after(delayMs, () => {
      this.#timer = undefined
      void this.sweep()
    })
  }

  /** Deletes the Kafka topic and its stored state. Resolves to false if it was gone already. */
  async #remove(topic: TopicIdentity): Promise<boolean> {
    const { client, directory, store } = this.#gateway
    const wasThere = await deleteTopicById(client, topic.topicId).then(
      () => true,
      (error: unknown) => {
        if (hasCode(error, ErrorCode.UNKNOWN_TOPIC_ID)) return false
        throw error
      },
    )
    directory.deleted(topic)
    await store.write(() => [
      ...this.#withoutSettings(topic),
      ...(store.deletedTopics.get(topic.topicId)
        ? [store.deletedTopics.remove(topic.topicId)]
        : []),
    ])
    return wasThere
  }

  /**
   * Whether the topic was created again under another name in Kafka. Without the closed topic, a
   * Kafka producer could create the usual name, whose records no subscription would get.
   */
  #guardsName({ name, kafkaTopic }: TopicIdentity): boolean {
    const { names, store } = this.#gateway
    const usual = names.inKafka(parseName('topics', name))
    return kafkaTopic === usual && (store.topics.get(name)?.kafkaTopic ?? usual) !== usual
  }

  #withoutSettings({ name, topicId }: TopicIdentity) {
    const { topics } = this.#gateway.store
    return topics.get(name)?.topicId === topicId ? [topics.remove(name)] : []
  }

  #attached(): StoredSubscription[] {
    return this.#gateway.store.subscriptions.all().filter(({ isDetached }) => !isDetached)
  }

  /** Resolves to whether a subscription of the topic has messages, or can seek to some. */
  async #hasMessages({ kafkaTopic, topicId }: TopicIdentity): Promise<boolean> {
    const { client, context, directory, store } = this.#gateway
    const attached = this.#attached().filter(({ topic }) => topic.topicId === topicId)
    if (attached.length === 0) return false
    const snapshots = store.snapshots.all().filter(({ topic }) => topic.topicId === topicId)
    if (snapshots.some(({ expireMs }) => expireMs > context.env.clock.now())) return true
    const { partitionCount } = await directory.inKafka(kafkaTopic)
    const hasSome = async (subscription: StoredSubscription) => {
      const { retainAcked, backlog } = subscription
      const empty = (await shareProgress(client, groupIdOf(subscription))).filter(
        ({ partition, offset, lag }) =>
          lag === 0 && (!retainAcked || offset === backlog.firstOffsets[partition]),
      )
      return empty.length < partitionCount
    }
    for (const chunk of inChunks(attached, AT_ONCE)) {
      if ((await Promise.all(chunk.map(hasSome))).includes(true)) return true
    }
    return false
  }
}
