import { expect, onTestFinished } from 'vitest'
import { alterConfigs, ResourceType } from '../../../../../src/client/configs.ts'
import type { KafkaClient } from '../../../../../src/client/kafka-client.ts'
import { Producer, type RecordToSend } from '../../../../../src/client/producer.ts'
import type { ReceivedRecord } from '../../../../../src/client/received-records.ts'
import { deleteRecords } from '../../../../../src/client/records-deletion.ts'
import { deleteTopics } from '../../../../../src/client/topics.ts'
import { startBroker } from '../../../../../src/embed/index.ts'
import {
  type QueryStatus,
  type RunOptions,
  resourcesOf,
} from '../../../../../src/services/sql/continuous/contract.ts'
import { Batch } from '../../../../../src/services/sql/continuous/input/batch.ts'
import { Feed } from '../../../../../src/services/sql/continuous/input/feed.ts'
import { untilEnd } from '../../../../../src/services/sql/continuous/input/fetcher.ts'
import {
  offsetsAt,
  topicMetadata,
} from '../../../../../src/services/sql/continuous/input/topic-offsets.ts'
import { runScript } from '../../../../../src/services/sql/continuous/runtime/run.ts'
import { rangeOf } from '../../../../../src/services/state/read-state.ts'
import { clientOf } from '../../../client/with-client.ts'

export const BOUNDED = "WITH ('scan.bounded.mode' = 'latest-offset')"
export const SKIPPING = "SET 'ottla.unreadable.topic' = 'unreadable';"

/** `topics` are names with their numbers of partitions. */
export async function clusterWith(topics: Record<string, number>): Promise<KafkaClient> {
  const wanted = Object.entries(topics).map(([name, partitions]) => ({ name, partitions }))
  return clientOf(await startBroker({ topics: wanted }))
}

/** A cluster with the topic `events`, and these records as the state of the query `test`. */
export async function clusterWithState(
  state: Record<string, string>,
  events: readonly unknown[],
  stamp = {},
) {
  const { stateTopic } = resourcesOf('test')
  const client = await clusterWith({ events: 1, [stateTopic]: 1 })
  await store(
    client,
    events.map((event) => ({ ...recordOf('events', event), ...stamp })),
  )
  const { topicId = '' } = (await topicMetadata(client, 'events')) ?? {}
  const records = Object.entries(state).map(([key, value]) =>
    recordOf(stateTopic, value.replace(/(?<="topicId":")[^"]*/, topicId), 0, key),
  )
  await store(client, records)
  return client
}

/** A text or a buffer is the value as it is, and another object its JSON. */
export function recordOf(topic: string, value: unknown, partition = 0, key?: string): RecordToSend {
  const text = typeof value === 'string' || Buffer.isBuffer(value) ? value : JSON.stringify(value)
  const bytes = value === null ? null : Buffer.from(text)
  return { topic, partition, key: key === undefined ? null : Buffer.from(key), value: bytes }
}

export async function store(client: KafkaClient, records: readonly RecordToSend[]): Promise<void> {
  await (await new Producer(client).sendAll(records)).delivery
}

export function send(
  client: KafkaClient,
  topic: string,
  values: readonly unknown[],
  partition = 0,
) {
  return store(
    client,
    values.map((value) => recordOf(topic, value, partition)),
  )
}

/** The committed records, once no transaction is open. */
export async function recordsIn(client: KafkaClient, topic: string): Promise<ReceivedRecord[]> {
  const { partitionCount = 0 } = (await topicMetadata(client, topic)) ?? {}
  const ends = await offsetsAt(client, topic, partitionCount, { mode: 'latest-offset' })
  const feeds = ends.map((end, partition) => new Feed({ topic, partition }, 0, end))
  const records: ReceivedRecord[] = []
  for await (const _ of untilEnd(client, feeds, { maxBytes: 2 ** 20 })) {
    records.push(...new Batch(feeds, 2 ** 20, true).records)
  }
  return records
}

/** Deletes from the state of the query `test` the records before an offset, or the whole topic. */
export async function deleteState(client: KafkaClient, what: 'records' | 'topic', offset = -1) {
  const topic = resourcesOf('test').stateTopic
  if (what === 'topic') return deleteTopics(client, [topic])
  const policy = { name: 'cleanup.policy', operation: 'set', value: 'compact,delete' } as const
  await alterConfigs(client, { type: ResourceType.topic, name: topic }, [policy])
  await deleteRecords(client, [{ topic, partition: 0, offset }])
  expect((await rangeOf(client, topic)).start).toBeGreaterThan(0)
}

export async function rowsIn(client: KafkaClient, topic: string): Promise<unknown[]> {
  return (await recordsIn(client, topic)).map(({ value }) => JSON.parse(String(value)))
}

/** Runs a script with a bounded input, and returns what it prints. */
export async function printed(
  client: KafkaClient,
  script: string,
  options: Partial<RunOptions> = {},
) {
  const lines: string[] = []
  const onRows = (rows: readonly string[]) => void lines.push(...rows)
  const status = await runScript(script, { client, name: 'test', onRows, ...options })
  return { lines, rows: lines.map((line): unknown => JSON.parse(line)), status }
}

/** Starts a script. It is stopped at the end of the test. */
export function started(client: KafkaClient, script: string, options: Partial<RunOptions> = {}) {
  const stopping = new AbortController()
  let latest: QueryStatus | undefined
  let wake = () => {}
  const onStatus = (status: QueryStatus) => {
    latest = status
    wake()
  }
  const done = runScript(script, {
    client,
    name: 'test',
    signal: stopping.signal,
    onStatus,
    ...options,
  })
  const settled = Promise.allSettled([done])
  onTestFinished(async () => {
    stopping.abort()
    await settled
  })
  return {
    done,
    stop(): Promise<QueryStatus> {
      stopping.abort()
      return done
    },
    /** Rejects if the query fails. */
    async until(isReached: (status: QueryStatus) => boolean): Promise<QueryStatus> {
      while (latest === undefined || latest.phase === 'restoring' || !isReached(latest)) {
        const changed = new Promise<void>((resolve) => {
          wake = resolve
        })
        if (await Promise.race([changed, done])) throw new Error('the query has ended')
      }
      return latest
    },
  }
}
