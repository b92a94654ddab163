import { Fetcher, type Take } from '../../client/fetcher.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import type { IsolationLevel } from '../../client/offsets.ts'
import { bordersOf } from '../../client/partition-sizes.ts'
import {
  type ReceivedRecord,
  recordsFrom,
  refuseUnreadable,
  type UnreadableBatch,
} from '../../client/received-records.ts'
import { type Position, partitionKey } from '../../client/topic-partition.ts'
import { othersTurn } from '../../env/pause.ts'
import type { OffsetRange } from '../analysis/strata.ts'
import { isEmpty } from './record-pages.ts'

/** Fetches are small, because each is decompressed in one turn of the event loop. */
const SCAN_BYTES = 256 * 1024
const LOOKUP_BYTES = 32 * 1024
const LOOKUPS_AT_ONCE = 8

export interface Scanned {
  readonly records: readonly ReceivedRecord[]
  /** What is left of the partition's range after these records. */
  readonly rest: OffsetRange
  /** Whether records were deleted before the scan got to them. */
  readonly isGap: boolean
}

/**
 * Yields the committed records in the ranges, one partition after the other and a fetch at a time.
 * Rejects with `BrokerError` at a batch that cannot be read.
 */
export async function* scan(
  client: KafkaClient,
  topic: string,
  ranges: readonly OffsetRange[],
): AsyncGenerator<Scanned> {
  const fetcher = new Fetcher(client, [topic], 'read_committed', SCAN_BYTES)
  for (let rest of ranges) {
    const { partition, end } = rest
    const onUnreadable = (batch: UnreadableBatch) => batch.offset >= end || refuseUnreadable(batch)
    while (!isEmpty(rest)) {
      let records: readonly ReceivedRecord[] | undefined
      const [moved] = await fetcher.next(
        [{ topic, partition, offset: rest.start }],
        (fetched, { offset }) => {
          const read = recordsFrom(topic, fetched, offset, onUnreadable, (each) => each < end)
          if (read.nextOffset > offset) records = read.records
          return read.nextOffset
        },
      )
      rest = { partition, start: Math.min(end, moved?.offset ?? rest.start), end }
      yield { records: records ?? [], rest, isGap: moved !== undefined && records === undefined }
      await othersTurn(client.world.clock)
    }
  }
}

/**
 * Returns for each position the record there, or else the next that can be read in its partition;
 * undefined if there is none.
 */
export async function recordsAt(
  client: KafkaClient,
  positions: readonly Position[],
  isolation: IsolationLevel = 'read_uncommitted',
): Promise<readonly (ReceivedRecord | undefined)[]> {
  // The positions of each partition are sorted downwards, so the last is the next to find.
  const open = Map.groupBy(
    positions.toSorted((one, other) => other.offset - one.offset),
    partitionKey,
  )
  const firsts = [...open.values()].flatMap((own) => own.slice(-1))
  const borders = await bordersOf(client, firsts, isolation)
  const found = new Map<Position, ReceivedRecord>()
  const take: Take = (fetched, position) => {
    const own = open.get(partitionKey(position)) ?? []
    const read = recordsFrom(position.topic, fetched, position.offset, () => undefined)
    for (const record of read.records) {
      for (
        let next = own.at(-1);
        next !== undefined && next.offset <= record.offset;
        next = own.at(-1)
      ) {
        found.set(next, record)
        own.pop()
      }
    }
    return read.nextOffset
  }
  const reading = new Map<string, Position>()
  const goOn = ({ topic, partition, offset: reached }: Position) => {
    const key = partitionKey({ topic, partition })
    const offset = Math.max(reached, open.get(key)?.at(-1)?.offset ?? Infinity)
    if (offset < (borders.get(key)?.endOffset ?? 0)) reading.set(key, { topic, partition, offset })
    else reading.delete(key)
  }
  for (const first of firsts) goOn(first)
  const fetcher = new Fetcher(
    client,
    firsts.map(({ topic }) => topic),
    isolation,
    LOOKUP_BYTES,
  )
  while (reading.size > 0) {
    const some = [...reading.values()].slice(0, LOOKUPS_AT_ONCE)
    for (const moved of await fetcher.next(some, take)) goOn(moved)
    await othersTurn(client.world.clock)
  }
  return positions.map((position) => found.get(position))
}
