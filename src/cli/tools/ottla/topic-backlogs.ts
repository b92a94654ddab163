import { accepted } from '../../../client/broker-error.ts'
import type { ConfigEntry } from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { TopicDescription } from '../../../client/topics.ts'
import { type Output, table } from './output.ts'

/** The section of `ottla topic describe` on back-pressure; none for a topic without a limit. */
export async function backlogSection(
  client: KafkaClient,
  { name: topic, partitions }: TopicDescription,
  configs: readonly ConfigEntry[],
): Promise<{ backlogs?: Output }> {
  const valueOfKey = (key: string) => configs.find(({ name }) => name === key)?.value
  if (!valueOfKey('ottla.backlog.groups') || valueOfKey('ottla.backlog.max.bytes') === '-1')
    return {}
  const policy = valueOfKey('ottla.backlog.policy') ?? 'throttle'
  const leaders = new Set(partitions.map(({ leader }) => leader).filter((id) => id >= 0))
  const responses = await Promise.all(
    [...leaders].map(async (id) =>
      (await client.broker(id)).requestIn(0, 'OttlaDescribeBacklogs', { topic }),
    ),
  )
  for (const response of responses) accepted(response)
  const rows = responses
    .flatMap(({ backlogs }) => backlogs)
    .sort((one, other) => one.partition - other.partition)
    .map(({ partition, groupId, offset, backlogBytes, maxBytes, heldMs }) => [
      partition,
      groupId,
      offset < 0 ? null : offset,
      backlogBytes < 0 ? null : backlogBytes,
      maxBytes,
      heldMs < 0 ? 'free' : policy === 'refuse' ? 'refused' : 'throttled',
      heldMs < 0 ? null : Math.round(heldMs / 1_000),
    ])
  const columns = ['partition', 'group', 'offset', 'backlog bytes', 'max bytes']
  return { backlogs: table([...columns, 'producers', 'held seconds'], rows, 'no backlog is known') }
}
