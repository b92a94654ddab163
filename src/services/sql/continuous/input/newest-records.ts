import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { Batch } from './batch.ts'
import { Feed } from './feed.ts'
import { untilEnd } from './fetcher.ts'
import { offsetsAt } from './topic-offsets.ts'

/** This many offsets are read, since the last ones may be deletes and markers of transactions. */
const OFFSETS = 32

/** Yields the last records of each partition. */
export async function* newestRecords(
  client: KafkaClient,
  topic: string,
  partitionCount: number,
  maxBytes: number,
): AsyncGenerator<Batch> {
  const ends = await offsetsAt(client, topic, partitionCount, { mode: 'latest-offset' })
  const feeds = ends.map(
    (end, partition) => new Feed({ topic, partition }, Math.max(0, end - OFFSETS), end),
  )
  for await (const _ of untilEnd(client, feeds, { maxBytes }))
    yield new Batch(feeds, maxBytes, false)
}
