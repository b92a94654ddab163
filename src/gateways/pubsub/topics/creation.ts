import { ErrorCode } from '#protocol'
import { BrokerError, hasCode } from '../../../client/broker-error.ts'
import { createTopic, listTopics } from '../../../client/topics.ts'
import { MIB } from '../../../config/keys/row.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import type { Gateway } from '../gateway.ts'
import { hashedName, type ResourceName } from '../names.ts'
import { authorizeCreation } from '../rights.ts'
import { alreadyExists, StatusError, statusOf, tooMany } from '../status.ts'
import { NO_TOPIC_ID, type StoredTopic, type TopicSettings } from '../stored.ts'
import { DEFAULT_RETENTION_MS } from './retention.ts'

/** Room for the largest message with its attributes. */
const MAX_BATCH_BYTES = 10 * MIB

/** Creates a topic in Kafka, and stores its settings. The caller has found that it is missing. */
export async function createWithSettings(
  gateway: Gateway,
  resource: ResourceName,
  settings: TopicSettings,
  user: EndUser,
): Promise<StoredTopic> {
  const { client, context, directory, names, store } = gateway
  const { name } = resource
  await checkRoom(gateway)
  const partitions = context.config.get('num.partitions')
  if (user.quota(client.settings.clientId)?.mayCreate(partitions) === false) {
    throw new StatusError('RESOURCE_EXHAUSTED', 'Your quota for creating partitions is used up.')
  }
  const planned = { name, kafkaTopic: names.inKafka(resource), isOwn: true, ...settings }
  // The settings are stored first, so that the topic has them even if this node dies.
  if (hasAny(settings)) {
    await store.change(async () => {
      await refuseTaken(gateway, name)
      const records = [store.topics.put({ ...planned, topicId: NO_TOPIC_ID })]
      return { records, result: undefined }
    })
  }
  const kafkaTopic = await createInKafka(gateway, resource, settings, user).catch(async (error) => {
    // After these two errors, this call may have created the topic, which needs its settings.
    const { code } = statusOf(error) ?? {}
    if (code === 'ALREADY_EXISTS' || code === 'UNAVAILABLE') throw error
    await store.write(() =>
      store.topics.get(name)?.topicId === NO_TOPIC_ID ? [store.topics.remove(name)] : [],
    )
    throw error
  })
  const topicId = await client.withRetries(async () => {
    const { topicId } = await directory.inKafka(kafkaTopic)
    if (topicId === undefined) throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE)
    return topicId
  })
  const topic = { ...planned, kafkaTopic, topicId }
  await store.change(async () => {
    // Kafka tells only one caller that it has created the usual name. For others, the store does.
    if (kafkaTopic !== planned.kafkaTopic) await refuseTaken(gateway, name)
    return { records: [store.topics.put(topic)], result: undefined }
  })
  if (kafkaTopic !== planned.kafkaTopic) {
    const fields = { topic: name, kafkaTopic }
    context.env.logger.warn(fields, 'a topic of Pub/Sub has another name in Kafka than usual')
  }
  return topic
}

async function refuseTaken({ directory, store }: Gateway, name: string): Promise<void> {
  const stored = store.topics.get(name)
  if (stored?.topicId && (await directory.exists(stored))) throw alreadyExists(name)
}

function hasAny({ labels, retentionMs, storagePolicy, schema }: TopicSettings): boolean {
  return Object.keys(labels).length > 0 || (retentionMs ?? storagePolicy ?? schema) !== undefined
}

/** Creates the Kafka topic, and resolves to the name that it has got. */
async function createInKafka(
  { client, names, store }: Gateway,
  resource: ResourceName,
  { retentionMs = 0 }: TopicSettings,
  user: EndUser,
): Promise<string> {
  const configs = new Map([
    ['cleanup.policy', 'delete'],
    ['max.message.bytes', String(MAX_BATCH_BYTES)],
    ['retention.bytes', '-1'],
    ['retention.ms', String(Math.ceil(Math.max(retentionMs, DEFAULT_RETENTION_MS)))],
  ])
  const kept = new Set(store.deletedTopics.all().map(({ topic }) => topic.kafkaTopic))
  let name = names.inKafka(resource)
  try {
    if (!kept.has(name)) {
      await createTopic(client, { name, configs })
      return name
    }
  } catch (error) {
    if (hasCode(error, ErrorCode.TOPIC_ALREADY_EXISTS)) throw alreadyExists(resource.name)
    if (!hasCode(error, ErrorCode.INVALID_TOPIC_EXCEPTION)) throw error
  }
  // The name is that of a deleted topic with messages, or collides, as `a.b` does with `a_b`.
  name = hashedName(resource)
  for (let number = 2; kept.has(name); number++) name = hashedName(resource, number)
  authorizeCreation(user, name)
  await createTopic(client, { name, configs }).catch((error: unknown) => {
    // An existing topic of this name is left from an interrupted creation.
    if (!hasCode(error, ErrorCode.TOPIC_ALREADY_EXISTS)) throw error
  })
  return name
}

/** Checks the limit on topics. At the limit, it first drops those deleted through Kafka. */
async function checkRoom({ client, context, directory, store }: Gateway): Promise<void> {
  const max = context.config.get('ottla.pubsub.max.topics')
  if (store.topics.size < max) return
  const before = store.topics.all()
  const ids = new Set((await listTopics(client)).map(({ topicId }) => topicId))
  const missing = before.filter(({ topicId }) => !ids.has(topicId))
  const exist = await Promise.all(missing.map((topic) => directory.exists(topic)))
  await store.write(() =>
    missing
      .filter((topic, index) => !exist[index] && store.topics.get(topic.name) === topic)
      .map(({ name }) => store.topics.remove(name)),
  )
  if (store.topics.size >= max) throw tooMany(`${max} topics (ottla.pubsub.max.topics)`)
}
