import { ErrorCode } from '#protocol'
import { hasCode } from '../../../client/broker-error.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import type { Metric } from '../../../services/service.ts'
import type { Gateway } from '../gateway.ts'
import type { Message } from '../messages/types.ts'
import type { Call, Handlers } from '../methods.ts'
import { parseName } from '../names.ts'
import { messageIdOf, recordOf } from '../records.ts'
import { authorize } from '../rights.ts'
import { invalid, notFound, StatusError } from '../status.ts'
import type { SchemaBinding, StoredTopic } from '../stored.ts'
import { checkMessages } from './message-limits.ts'

type Messages = readonly Message<'PubsubMessage'>[]

/** Returns the messages with the attributes that name their schema. Rejects if one does not fit. */
export type Validate = (schema: SchemaBinding, messages: Messages, call: Call) => Promise<Messages>

export class Publishing {
  readonly #gateway: Gateway
  readonly #validate: Validate
  /** The versions of topics that the publisher has been told of. */
  readonly #versions = new WeakSet<object>()
  #messages = 0
  #bytes = 0

  constructor(gateway: Gateway, validate: Validate) {
    this.#gateway = gateway
    this.#validate = validate
  }

  readonly publish: Handlers['Publish'] = async ({ topic: name, messages: given }, call) => {
    const { context, directory, publisher } = this.#gateway
    const topic = await directory.recentTopic(name)
    const kafkaTopic = topic?.kafkaTopic ?? directory.kafkaTopicOf(parseName('topics', name))
    authorize(call.user, 'WRITE', 'TOPIC', kafkaTopic)
    if (topic === undefined) throw notFound(name)
    const sizeBytes = checkMessages(given)
    this.#charge(call.user, sizeBytes)
    const messages = topic.schema ? await this.#validate(topic.schema, given, call) : given
    const options = { mayCreate: () => false, timestampMs: context.env.clock.now() }
    const version = context.topicVersion?.(kafkaTopic)
    if (version === undefined || !this.#versions.has(version)) publisher.changed(kafkaTopic)
    if (version !== undefined) this.#versions.add(version)
    try {
      const outcomes = await publisher.publish(kafkaTopic, messages.map(recordOf), options)
      const messageIds = outcomes.map((outcome) => {
        if (outcome instanceof Error) throw outcome
        return messageIdOf(outcome)
      })
      this.#messages += messages.length
      this.#bytes += sizeBytes
      return { messageIds }
    } catch (error) {
      throw await this.#refusalOf(error, topic)
    }
  }

  metrics(): Metric[] {
    const counter = (name: string, help: string, value: number): Metric => ({
      name,
      type: 'counter',
      help,
      samples: [{ value, labels: {} }],
    })
    return [
      counter(
        'ottla_pubsub_published_messages_total',
        'Messages published through this node.',
        this.#messages,
      ),
      counter(
        'ottla_pubsub_published_bytes_total',
        'Their data, attributes and ordering keys.',
        this.#bytes,
      ),
    ]
  }

  async #refusalOf(error: unknown, { name, kafkaTopic, topicId }: StoredTopic): Promise<unknown> {
    const { directory, store } = this.#gateway
    if (hasCode(error, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID))
      return notFound(name)
    if (!hasCode(error, ErrorCode.MESSAGE_TOO_LARGE)) return error
    // A deleted topic that is kept for its subscriptions refuses every message as too large.
    await store.catchUp()
    if (directory.isDeleted(topicId)) return notFound(name)
    return invalid(`A message is larger than max.message.bytes of the Kafka topic ${kafkaTopic}.`)
  }

  /** Charges the quota. As with Kafka clients, the request that exceeds it still passes. */
  #charge(user: EndUser, sizeBytes: number): void {
    const quota = user.quota(this.#gateway.client.settings.clientId)
    if (quota === undefined) return
    quota.produced(0)
    if (quota.throttleMs > 0) {
      const reason = `Your quota for publishing is used up for ${Math.ceil(quota.throttleMs)} ms.`
      throw new StatusError('RESOURCE_EXHAUSTED', reason)
    }
    quota.produced(sizeBytes)
  }
}
