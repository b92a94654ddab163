import type { KafkaClient } from '../../../../client/kafka-client.ts'
import type { RecordToSend } from '../../../../client/producer.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import type { TopicPartition } from '../../../../client/topic-partition.ts'
import { Batch, missingRecord } from '../input/batch.ts'
import { Feed } from '../input/feed.ts'
import { untilEnd } from '../input/fetcher.ts'

/** The prefix of the headers, as for share groups (KIP-1191), so that the console can show them. */
const HEADER = '__dlq.errors.'
const FETCH_BYTES = 1024 * 1024

/** Copies a late or unreadable record, with headers that say where it was, and why it is here. */
export function deadLetter(topic: string, record: ReceivedRecord, message: string): RecordToSend {
  const { partition, offset, timestampMs: timestamp, key, value } = record
  const own = Object.entries({ topic: record.topic, partition, offset, timestamp, message }).map(
    ([name, text]) => ({ key: HEADER + name, value: Buffer.from(String(text)) }),
  )
  const others = record.headers.filter((header) => !header.key.startsWith(HEADER))
  return { topic, key, value, headers: [...others, ...own] }
}

/** Reads records again. One that retention has removed comes back with only its position. */
export async function recordsAt(
  client: KafkaClient,
  { topic, partition }: TopicPartition,
  offsets: readonly number[],
): Promise<ReceivedRecord[]> {
  const sorted = offsets.toSorted((left, right) => left - right)
  const found = new Map(sorted.map((offset) => [offset, missingRecord(topic, partition, offset)]))
  const feeds = [new Feed({ topic, partition }, sorted[0] ?? 0, (sorted.at(-1) ?? -1) + 1)]
  for await (const _ of untilEnd(client, feeds, { maxBytes: FETCH_BYTES })) {
    for (const record of new Batch(feeds, FETCH_BYTES, true).records) {
      if (found.has(record.offset)) found.set(record.offset, record)
    }
  }
  return [...found.values()]
}
