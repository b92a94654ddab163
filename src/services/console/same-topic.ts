import { ErrorCode } from '#protocol'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { HttpError } from '../../http/http-error.ts'
import type { Body } from './body.ts'
import type { OfTopic } from './record-data.ts'
import type { ConsoleRequest } from './request.ts'

// A topic may be deleted and created again while a page is open. So a request can name the id of
// the topic that its visitor has seen: as `topicId` in the query, or in each offset of a plan.

/** Returns the id of each topic by its name, without the topics that do not exist. */
export async function topicIds(client: KafkaClient, names: readonly string[]) {
  const { topics } = await client.withRetries(() => client.metadata([...new Set(names)]))
  const found = topics.filter(({ errorCode }) => errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  return new Map(found.map(({ name, topicId }) => [name, topicId]))
}

/** Rejects with `HttpError` if the topic in the path no longer has the query's `topicId`. */
export function requireShownTopic({ client, name, query }: ConsoleRequest): Promise<void> {
  return requireIds(client, [[name, query.get('topicId') ?? undefined]])
}

/**
 * Adds the id of the topic in the path to what `read` finds. Rejects with `HttpError` if it is not
 * the query's `topicId`, or if the topic is created again during the read.
 */
export async function ofShownTopic<Data extends object>(
  { client, name, query }: ConsoleRequest,
  read: () => Promise<Data>,
): Promise<OfTopic<Data>> {
  const topicId = (await topicIds(client, [name])).get(name)
  if (topicId !== undefined && topicId !== (query.get('topicId') ?? topicId)) {
    throw createdAgain(name)
  }
  const data = await read()
  await requireIds(client, [[name, topicId ?? '']])
  return { ...data, topicId: topicId ?? '' }
}

/** Rejects with `HttpError` if a topic no longer has the `topicId` of its planned offset. */
export function requirePlannedTopics(
  client: KafkaClient,
  planned: readonly (readonly [topic: string, offset: Body])[],
): Promise<void> {
  return requireIds(
    client,
    planned.map(([topic, offset]) => [topic, offset.optionalText('topicId')]),
  )
}

async function requireIds(
  client: KafkaClient,
  expected: readonly (readonly [topic: string, id: string | undefined])[],
): Promise<void> {
  const known = expected.filter(([, id]) => id !== undefined)
  if (known.length === 0) return
  const ids = await topicIds(
    client,
    known.map(([topic]) => topic),
  )
  const [topic] = known.find(([name, id]) => (ids.get(name) ?? id) !== id) ?? []
  if (topic !== undefined) throw createdAgain(topic)
}

function createdAgain(topic: string): HttpError {
  const reason = `the topic ${topic} was deleted and created again meanwhile`
  return new HttpError(409, `${reason}; nothing is changed, so look at the new one first`)
}
