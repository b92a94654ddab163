import { getOrMake } from '../../base/get-or-make.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { Reader } from '../../client/reader.ts'
import { type ReceivedRecord, refuseUnreadable } from '../../client/received-records.ts'
import { type Position, partitionKey } from '../../client/topic-partition.ts'
import { othersTurn } from '../../env/pause.ts'
import { isEmpty, type OffsetRange } from './record-pages.ts'
import { bordersOf } from './sizes.ts'

const WAIT_MS = 20
/** What is fetched is decompressed in one turn of the event loop. */
const SCAN_BYTES = 256 * 1024
const LOOKUP_BYTES = 16 * 1024

export interface Scanned {
  /** May be empty. */
  readonly records: readonly ReceivedRecord[]
  /** What is left of their range. */
  readonly rest: OffsetRange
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
  for (let rest of ranges) {
    const { partition, start, end } = rest
    const reader = new Reader(client, {
      isolation: 'read_committed',
      reset: 'earliest',
      maxWaitMs: 0,
      partitionMaxBytes: SCAN_BYTES,
      onUnreadable: (batch) => batch.offset >= end || refuseUnreadable(batch),
    })
    reader.assign([{ topic, partition, offset: start }])
    while (!isEmpty(rest)) {
      const records = (await reader.next(WAIT_MS)).filter(({ offset }) => offset < end)
      rest = { partition, start: Math.min(end, reader.undelivered[0]?.offset ?? end), end }
      yield { records, rest }
      await othersTurn(client.world.clock)
    }
  }
}

/**
 * Returns for each position the record there, or else the next in its partition; undefined if there
 * is none.
 */
export async function recordsAt(
  client: KafkaClient,
  positions: readonly Position[],
): Promise<readonly (ReceivedRecord | undefined)[]> {
  const open = new Map<string, Position[]>()
  for (const position of positions.toSorted((one, other) => one.offset - other.offset)) {
    getOrMake(open, partitionKey(position), () => []).push(position)
  }
  const firsts = () => [...open.values()].flatMap((own) => own.slice(0, 1))
  const borders = await bordersOf(client, firsts())
  const endOf = (position: Position) => borders.get(partitionKey(position))?.endOffset ?? 0
  const found = new Map<Position, ReceivedRecord>()
  for (let next = firsts(); next.length > 0; next = firsts()) {
    for (const position of next) {
      const own = open.get(partitionKey(position)) ?? []
      const records = await firstRecords(client, position, endOf(position))
      if (records.length === 0) own.length = 0
      for (const record of records) {
        while (own[0] !== undefined && own[0].offset <= record.offset) {
          found.set(own[0], record)
          own.shift()
        }
      }
    }
  }
  return positions.map((position) => found.get(position))
}

/** Resolves to one or more records from the position on, or to none if none is before `end`. */
async function firstRecords(
  client: KafkaClient,
  position: Position,
  end: number,
): Promise<readonly ReceivedRecord[]> {
  const reader = new Reader(client, {
    reset: 'earliest',
    maxWaitMs: 0,
    partitionMaxBytes: LOOKUP_BYTES,
    // Whoever needs the very record sees that another one has come.
    onUnreadable: () => undefined,
  })
  reader.assign([position])
  while (reader.undelivered.some(({ offset }) => offset < end)) {
    const records = (await reader.next(WAIT_MS)).filter(({ offset }) => offset >= position.offset)
    if (records.length > 0) return records
  }
  return []
}
