import { ErrorCode } from '#protocol'
import { getOrMake } from '../../../base/get-or-make.ts'
import { accepted, errorOfLeader } from '../../../client/broker-error.ts'
import { fetchToEnd } from '../../../client/cleaned-tails.ts'
import { fetchedBatches } from '../../../client/fetched-batches.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { connectToLeader, Leaders } from '../../../client/leaders.ts'
import { listOffsets, OffsetTime } from '../../../client/offsets.ts'
import { type ReceivedRecord, recordsFrom } from '../../../client/received-records.ts'
import { topicExists } from '../../../client/topic-existence.ts'
import { isControl, isTransactional, lastOffsetOf, producerIdOf } from '../../../records/batch.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../../records/codecs/codec.ts'
import { recordsOf } from '../../../records/decompress.ts'
import { Entries } from './entries.ts'
import { OFFSETS_TOPIC } from './names.ts'

const PARTITION = { topic: OFFSETS_TOPIC, partition: 0 }
/** The records of one response are applied in one turn of the event loop. */
const MAX_BYTES = 256 * 1024
/** Type of a control record that commits a transaction (KIP-98). */
const COMMIT = 1

/** As `readEntries`, before any connector has run too. */
export async function readEntriesIfAny(client: KafkaClient, connector: string): Promise<Entries> {
  const exists = await topicExists(client, OFFSETS_TOPIC)
  return exists ? readEntries(client, connector) : new Entries(connector)
}

/**
 * Reads the committed entries of a connector. It follows the markers of transactions itself: with
 * read_committed, the open transaction of any connector that has died would hold up all others.
 */
export async function readEntries(client: KafkaClient, connector: string): Promise<Entries> {
  const entries = new Entries(connector)
  const { prefix } = entries
  const isOwn = ({ key }: ReceivedRecord) => key?.subarray(0, prefix.length).equals(prefix)
  /** By producer id. */
  const open = new Map<number, ReceivedRecord[][]>()
  const [start, end] = [await offsetAt(client, 'earliest'), await offsetAt(client, 'latest')]
  for (let offset = start; offset < end; ) {
    const fetched = await client.withRetries(() => fetchFrom(client, offset))
    for (const part of fetchedBatches(fetched)) {
      const [batch] = part.records ?? []
      if (batch === undefined) continue
      const producer = producerIdOf(batch, 0)
      const records = recordsFrom(OFFSETS_TOPIC, part, offset).records.filter(isOwn)
      offset = lastOffsetOf(batch, 0) + 1
      if (isControl(batch, 0)) {
        const committed = isCommit(batch) ? open.get(producer) : undefined
        for (const record of committed?.flat() ?? []) entries.apply(record)
        open.delete(producer)
      } else if (!isTransactional(batch, 0)) for (const record of records) entries.apply(record)
      else if (records.length > 0) getOrMake(open, producer, () => []).push(records)
    }
  }
  return entries
}

async function offsetAt(client: KafkaClient, place: 'earliest' | 'latest'): Promise<number> {
  const [found] = await listOffsets(client, [{ ...PARTITION, time: OffsetTime[place] }])
  if (found !== undefined && found.offset >= 0) return found.offset
  throw errorOfLeader(ErrorCode.OFFSET_NOT_AVAILABLE)
}

async function fetchFrom(client: KafkaClient, fetchOffset: number) {
  const leaders = await Leaders.of(client, [OFFSETS_TOPIC])
  const leader = await connectToLeader(client, leaders.of(PARTITION))
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: MAX_BYTES }]
  const response = await fetchToEnd(leader, {
    maxWaitMs: 100,
    minBytes: 1,
    maxBytes: MAX_BYTES,
    isolationLevel: 0,
    topics: [{ topic: OFFSETS_TOPIC, partitions }],
    forgottenTopicsData: [],
  })
  accepted(response)
  const fetched = response.responses[0]?.partitions[0]
  if (fetched?.errorCode === ErrorCode.NONE) return fetched
  throw errorOfLeader(fetched?.errorCode ?? ErrorCode.NOT_LEADER_OR_FOLLOWER)
}

function isCommit(marker: Buffer): boolean {
  const cursor = recordsOf(marker, 0, DEFAULT_DECOMPRESSION_LIMITS)
  return cursor.next() && cursor.key()?.readInt16BE(2) === COMMIT
}
