/** The offsets of connectors, as users read and change them (KIP-875). */

import { ErrorCode } from '#protocol'
import type { Json, JsonObject } from '../../../base/json/json.ts'
import { hasCode } from '../../../client/broker-error.ts'
import { commitOffsets, committedOffsets } from '../../../client/committed-offsets.ts'
import { describeConsumerGroups } from '../../../client/group-descriptions.ts'
import { removeMember } from '../../../client/group-member.ts'
import { deleteGroups, deleteOffsets } from '../../../client/groups.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { inOrder, type TopicPartition } from '../../../client/topic-partition.ts'
import { NotYet, poll } from '../../../env/until.ts'
import { HttpError } from '../../../http/http-error.ts'
import { TOPIC_NAME } from '../plugins/names.ts'
import type { SourceOffset } from '../plugins/task.ts'
import type { ConnectorDescription } from './description.ts'
import type { OffsetTopicEntry } from './entries.ts'
import { groupOf, SINK_INSTANCE_ID } from './names.ts'
import { readEntriesIfAny } from './read-entries.ts'
import { Writer } from './writer.ts'

export interface OffsetChange {
  readonly partition: JsonObject
  /** The value null removes the partition's offset. */
  readonly offset: JsonObject | null
}

type Named = Pick<ConnectorDescription, 'name' | 'type'>

const MAX_CHANGES = 10_000
const MAX_SOURCE_CHARACTERS = 64 * 1024

export async function offsetsOf(
  client: KafkaClient,
  { name, type }: Named,
): Promise<SourceOffset[]> {
  if (type === 'source') {
    const entries = await readEntriesIfAny(client, name)
    return entries.all('offset').map(({ id, value }) => ({ partition: id, offset: value }))
  }
  const committed = await committedOffsets(client, groupOf(name))
  return inOrder(committed).map(({ topic, partition, offset }) => ({
    partition: { kafka_partition: partition, kafka_topic: topic },
    offset: { kafka_offset: offset },
  }))
}

/** Returns the topics that the changes to a sink's offsets name. Throws `HttpError`. */
export function topicsIn(changes: readonly OffsetChange[]): string[] {
  return [...new Set(changes.map((change) => sinkChange(change).topic))]
}

export async function alterOffsets(
  client: KafkaClient,
  { name, type }: Named,
  changes: readonly OffsetChange[],
): Promise<void> {
  if (changes.length > MAX_CHANGES) {
    throw new HttpError(400, `One request may change at most ${MAX_CHANGES} offsets`)
  }
  if (type === 'sink') return alterGroup(client, name, changes.map(sinkChange))
  if (JSON.stringify(changes).length > MAX_SOURCE_CHARACTERS) {
    throw new HttpError(400, `A source's offsets have at most ${MAX_SOURCE_CHARACTERS} characters`)
  }
  const entries = changes.map(
    ({ partition, offset }): OffsetTopicEntry => ({ kind: 'offset', id: partition, value: offset }),
  )
  await (await Writer.takeOver(client, name)).commit({ entries })
}

export async function resetOffsets(client: KafkaClient, { name, type }: Named): Promise<void> {
  const writer = await Writer.takeOver(client, name)
  if (type === 'sink') {
    await emptyGroup(client, name)
    const [refusal] = (await deleteGroups(client, [groupOf(name)])).values()
    if (refusal !== undefined && refusal.code !== ErrorCode.GROUP_ID_NOT_FOUND) throw refusal
  }
  await writer.commit({ entries: writer.entries.removals(['offset', 'input', 'state', 'table']) })
}

/**
 * Removes the member that a stopped sink leaves in its group if its process was killed. Then waits
 * for the group to be empty: on Apache Kafka, a first rebalance lasts for its whole
 * `group.initial.rebalance.delay.ms`, even if all members have left.
 */
async function emptyGroup(client: KafkaClient, name: string): Promise<void> {
  try {
    await client.withRetries(() => removeMember(client, groupOf(name), '', SINK_INSTANCE_ID))
    await poll(client.world.clock, client.settings.timeoutMs, async () => {
      const [group] = await describeConsumerGroups(client, [groupOf(name)])
      const isDelayed = group?.state === 'PreparingRebalance' && group.members.length === 0
      return isDelayed ? new NotYet('the group still rebalances') : true
    })
  } catch (error) {
    // These are the answers for a group that does not exist.
    const codes = [ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.GROUP_ID_NOT_FOUND]
    if (!codes.some((code) => hasCode(error, code))) throw error
  }
}

type SinkChange = TopicPartition & { readonly offset: number | null }

async function alterGroup(client: KafkaClient, name: string, changes: readonly SinkChange[]) {
  const { topics } = await client.withRetries(() =>
    client.metadata([...new Set(changes.map(({ topic }) => topic))]),
  )
  const counts = new Map(topics.map((topic) => [topic.name, topic.partitions.length]))
  const isKnown = ({ topic, partition }: SinkChange) => partition < (counts.get(topic) ?? 0)
  const known = changes.filter(isKnown)
  const unknown = changes.find((change) => change.offset !== null && !isKnown(change))
  if (unknown !== undefined) {
    throw new HttpError(400, `The topic ${unknown.topic} has no partition ${unknown.partition}`)
  }
  const writer = await Writer.takeOver(client, name)
  await emptyGroup(client, name)
  const groupId = groupOf(name)
  const set = known.flatMap(({ offset, ...each }) => (offset === null ? [] : { offset, ...each }))
  await commitOffsets(client, { groupId }, set)
  const unset = known.filter(({ offset }) => offset === null)
  const removed = await committedOffsets(client, groupId, unset)
  const results = removed.length === 0 ? [] : await deleteOffsets(client, groupId, removed)
  for (const { refusal } of results) if (refusal !== undefined) throw refusal
  // Without these entries, the next run takes the group's offsets over those in the target.
  const entries = changes.map(
    ({ topic, partition }): OffsetTopicEntry => ({
      kind: 'input',
      id: { topic, partition },
      value: null,
    }),
  )
  await writer.commit({ entries })
}

function sinkChange({ partition: id, offset }: OffsetChange): SinkChange {
  const topic = id['kafka_topic']
  if (typeof topic !== 'string' || !TOPIC_NAME.pattern.test(topic)) {
    throw new HttpError(400, 'Each partition of a sink needs kafka_topic, the name of a topic')
  }
  const partition = wholeNumber(id['kafka_partition'], 'kafka_partition', 2 ** 31 - 1)
  const max = Number.MAX_SAFE_INTEGER
  return {
    topic,
    partition,
    offset: offset && wholeNumber(offset['kafka_offset'], 'kafka_offset', max),
  }
}

/** Reads a whole number from a number or, as Kafka Connect allows, from text. */
function wholeNumber(json: Json | undefined, name: string, max: number): number {
  const isDigits = typeof json !== 'object' && /^\d+$/.test(String(json))
  if (isDigits && Number(json) <= max) return Number(json)
  throw new HttpError(400, `Each offset of a sink needs ${name}, a whole number from 0 to ${max}`)
}
