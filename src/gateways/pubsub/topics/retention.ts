import { alterConfigs, describeConfigs, ResourceType } from '../../../client/configs.ts'
import { DAY_MS } from '../../../config/keys/row.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import type { Gateway } from '../gateway.ts'
import { may } from '../rights.ts'
import type { StoredTopic } from '../stored.ts'

/** The default retention of subscriptions, and the least that a new Kafka topic gets. */
export const DEFAULT_RETENTION_MS = 7 * DAY_MS

/**
 * Raises `retention.ms` to `wantedMs`, and to what the subscriptions of the topic need. It never
 * lowers it, and leaves a topic that came from Kafka alone unless the user may configure it.
 *
 * Call it in a decision of the store, which is made again if another node has decided meanwhile.
 */
export async function raiseRetention(
  { client, store, context }: Gateway,
  { kafkaTopic, topicId, isOwn }: StoredTopic,
  wantedMs: number,
  user: EndUser,
): Promise<void> {
  if (!isOwn && !may(user, 'ALTER_CONFIGS', 'TOPIC', kafkaTopic)) return
  const neededMs = store.subscriptions
    .all()
    .filter(({ topic, isDetached }) => topic.topicId === topicId && !isDetached)
    .reduce((most, { retentionMs }) => Math.max(most, retentionMs), wantedMs)
  const resource = { type: ResourceType.topic, name: kafkaTopic }
  const [entries = []] = await describeConfigs(client, [resource])
  const beforeMs = Number(entries.find(({ name }) => name === 'retention.ms')?.value ?? -1)
  if (beforeMs < 0 || beforeMs >= neededMs) return
  const value = String(Math.ceil(neededMs))
  await alterConfigs(client, resource, [{ name: 'retention.ms', operation: 'set', value }])
  const fields = { topic: kafkaTopic, beforeMs, retentionMs: Number(value) }
  context.env.logger.info(fields, 'Pub/Sub has raised the retention of a topic')
}
