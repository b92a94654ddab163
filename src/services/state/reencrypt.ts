/** Rewrites the values of a topic with the current encryption key. */
import type { KafkaClient } from '../../client/kafka-client.ts'
import { Publisher } from '../../client/publisher.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import { ConflictError } from '../../client/refused-records.ts'
import { expectedOffsetHeader } from '../../records/expected-offset.ts'
import { keyringOf } from '../../security/keyring.ts'
import { type EncryptedTopic, REWRITTEN, TopicCipher } from './encrypted-topics.ts'
import { partitionRange, readState } from './read-state.ts'
import { type KeyAndValue, StateTopic } from './state-topic.ts'
import { correctSettings, findTopic } from './topics.ts'

/** The records of a topic that are not encrypted in the way that new values are. */
export interface Outdated {
  /** Maps each key whose last record is outdated to the offset of that record. */
  readonly current: ReadonlyMap<string, number>
  /** The partitions with any outdated record, even one that only awaits compaction. */
  readonly partitions: ReadonlySet<number>
}

const RECORDS_PER_CHANGE = 100

/** Rejects with `SecretsUnreadable`. */
export async function findOutdated(client: KafkaClient, topic: string): Promise<Outdated> {
  const [keyring, cipher] = [keyringOf(client.world), new TopicCipher(client, topic)]
  const [current, partitions] = [new Map<string, number>(), new Set<number>()]
  for await (const records of recordsIn(client, topic)) {
    for (const record of records) {
      const { key, value, partition, offset } = record
      cipher.next(record)
      if (value !== null && keyring.isOutdated(value)) {
        current.set(`${key}`, offset)
        partitions.add(partition)
      } else current.delete(`${key}`)
    }
  }
  cipher.requireReadable()
  return { current, partitions }
}

/** Rewrites the outdated records, except for keys that have changed since `findOutdated`. */
export function reencrypt(
  client: KafkaClient,
  { topic, transactionalId }: EncryptedTopic,
  { current }: Outdated,
): Promise<void> {
  const isDue = ({ key, offset }: ReceivedRecord) => current.get(`${key}`) === offset
  return transactionalId === null
    ? byConditionalAppends(client, topic, isDue)
    : inTransactions(client, topic, transactionalId, isDue)
}

type IsDue = (record: ReceivedRecord) => boolean

/** Rewrites records with the service's transactional id, so that no concurrent change is undone. */
async function inTransactions(
  client: KafkaClient,
  topic: string,
  transactionalId: string,
  isDue: IsDue,
): Promise<void> {
  const due = new Map<string, KeyAndValue>()
  const apply = (record: KeyAndValue, stored: ReceivedRecord) =>
    isDue(stored) ? due.set(record.key, record) : due.delete(record.key)
  const state = { apply, clear: () => due.clear() }
  const log = new StateTopic({ client, topic, transactionalId, state })
  const decide = () => ({ records: [...due.values()].slice(0, RECORDS_PER_CHANGE), result: null })
  do await log.change(decide)
  while (due.size > 0)
}

async function byConditionalAppends(client: KafkaClient, topic: string, isDue: IsDue) {
  // Without the key index, nothing would check the conditions.
  await correctSettings(client, topic)
  const [cipher, publisher] = [new TopicCipher(client, topic), new Publisher(client)]
  const rewritten = (record: ReceivedRecord) => {
    const { key, value, partition, offset } = cipher.decrypt(record)
    const headers = [expectedOffsetHeader(offset), { key: REWRITTEN, value: null }]
    return cipher.encrypt({ key, value, partition, headers })
  }
  try {
    for await (const records of recordsIn(client, topic)) {
      const due = records.filter(isDue).map(rewritten)
      if (due.length === 0) continue
      for (const outcome of await publisher.publish(topic, due, { mayCreate: () => false })) {
        if (outcome instanceof Error && !(outcome instanceof ConflictError)) throw outcome
      }
    }
  } finally {
    publisher.close()
  }
}

async function* recordsIn(client: KafkaClient, topic: string) {
  const found = await findTopic(client, topic)
  for (const partition of found?.leaders.keys() ?? []) {
    yield* readState(client, topic, {
      partition,
      ...(await partitionRange(client, { topic, partition })),
    })
  }
}
