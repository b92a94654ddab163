import type { KafkaClient } from '../../client/kafka-client.ts'
import { OffsetTime, offsetsAt } from '../../client/offsets.ts'
import { Reader } from '../../client/reader.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import { partitionKey } from '../../client/topic-partition.ts'
import type { RecordData } from './record-data.ts'

type Transaction = NonNullable<RecordData['transaction']>

/** The fetch size per partition, which covers most pages. Larger ones take further fetches. */
const FETCHED_BYTES = 64 * 1024
const WAIT_MS = 20

/**
 * Finds the records whose transactions were aborted or are still open, which are the ones that
 * read_committed consumers do not get.
 */
export async function findUncommitted(
  client: KafkaClient,
  records: readonly ReceivedRecord[],
): Promise<ReadonlyMap<ReceivedRecord, Transaction>> {
  const found = new Map<ReceivedRecord, Transaction>()
  const ofTransactions = records.filter(({ isTransactional }) => isTransactional)
  if (ofTransactions.length === 0) return found
  const partitions = new Map(ofTransactions.map((record) => [partitionKey(record), record]))
  const stable = await offsetsAt(
    client,
    [...partitions.values()],
    OffsetTime.latest,
    'read_committed',
  )
  const isStable = (record: ReceivedRecord) =>
    record.offset < (stable.get(partitionKey(record)) ?? 0)
  for (const record of ofTransactions) if (!isStable(record)) found.set(record, 'open')
  let unknown = ofTransactions.filter(isStable).sort((one, other) => one.offset - other.offset)
  while (unknown.length > 0) {
    const firsts = [...Map.groupBy(unknown, partitionKey).values()].flatMap((own) =>
      own.slice(0, 1),
    )
    const { committed, next } = await readFrom(client, firsts)
    const isRead = (record: ReceivedRecord) => record.offset < (next.get(partitionKey(record)) ?? 0)
    for (const record of unknown) {
      if (isRead(record) && !committed.has(nameOf(record))) found.set(record, 'aborted')
    }
    unknown = unknown.filter((record) => !isRead(record))
  }
  return found
}

/**
 * Reads at least these records. Returns the committed ones, and for each partition the offset up to
 * which it was read.
 */
async function readFrom(client: KafkaClient, records: readonly ReceivedRecord[]) {
  const reader = new Reader(client, {
    isolation: 'read_committed',
    reset: 'earliest',
    maxWaitMs: 0,
    partitionMaxBytes: FETCHED_BYTES,
    // Unreadable batches are ignored here, since the page of records reports those in its range.
    onUnreadable: () => undefined,
  })
  reader.assign(records.map(({ topic, partition, offset }) => ({ topic, partition, offset })))
  const committed = new Set<string>()
  const offsets = () => new Map(reader.undelivered.map((at) => [partitionKey(at), at.offset]))
  let next = offsets()
  while (records.some((record) => (next.get(partitionKey(record)) ?? 0) <= record.offset)) {
    for (const record of await reader.next(WAIT_MS)) committed.add(nameOf(record))
    next = offsets()
  }
  return { committed, next }
}

function nameOf({ partition, offset }: ReceivedRecord): string {
  return `${partition}:${offset}`
}
