import type { KafkaClient } from '../../client/kafka-client.ts'
import { listOffsets } from '../../client/offsets.ts'
import { describeUnreadable, type ReceivedRecord } from '../../client/received-records.ts'
import { partitionKey, type TopicPartition } from '../../client/topic-partition.ts'
import { describeTopics } from '../../client/topics.ts'
import { HttpError } from '../../http/http-error.ts'
import type { Cursor, RecordsData } from './data.ts'
import { recordData, type ToJson } from './fields.ts'
import { isEmpty, type OffsetRange, readPage } from './record-pages.ts'
import { bordersOf } from './topics.ts'
import { unfinished } from './transactions.ts'

const PAGE = 50

const BACKWARDS: ReadonlySet<string> = new Set(['newest', 'before', 'since'])
const CURSORS: ReadonlySet<string> = new Set(['before', 'after', 'since'])

/**
 * Returns a page of records of a topic. Parameters of the query:
 *
 * - `from`: `newest` (the default), `oldest`, `offset:N` or `time:MS`; or `before:CURSOR` or
 *   `after:CURSOR` to go on; or `since:CURSOR` for new records, the newest first.
 * - `partition`: only this one.
 * - `search`: a text in the key, the value or a header, in any case.
 */
export async function recordsData(
  client: KafkaClient,
  topic: string,
  query: URLSearchParams,
  toJson: ToJson,
): Promise<RecordsData> {
  const partitions = await chosenPartitions(client, topic, query.get('partition'))
  const borders = await bordersOf(client, partitions)
  const whole = partitions.map((each) => {
    const { startOffset = 0, endOffset = 0 } = borders.get(partitionKey(each)) ?? {}
    return { partition: each.partition, start: startOffset, end: endOffset }
  })
  const [, from = 'newest', at = ''] = /^(\w+):?(.*)$/.exec(query.get('from') ?? 'newest') ?? []
  const direction = BACKWARDS.has(from) ? 'newest first' : 'oldest first'
  const given = CURSORS.has(from) ? offsetsIn(at) : new Map<number, number>()
  const ranges = await rangesFrom(client, topic, whole, from, at, given)
  const matches = matcherOf(query.get('search') ?? '')
  const page = await readPage(client, { topic, ranges, direction, limit: PAGE, matches })
  const transactions = await unfinished(client, page.records)
  const records = page.records.map(async (record) => {
    const transaction = transactions.get(record)
    const data = await recordData(record, toJson)
    return transaction === undefined ? data : { ...data, transaction }
  })
  return {
    records: await Promise.all(records),
    unreadable: page.unreadable.slice(0, PAGE).map(describeUnreadable),
    position: cursorAt(page.rest, direction === 'newest first' ? 'end' : 'start', given),
    isComplete: page.rest.every(isEmpty),
    scanned: page.scanned,
    left: page.rest.reduce((sum, { start, end }) => sum + Math.max(0, end - start), 0),
    end: cursorAt(whole, 'end', given),
  }
}

async function chosenPartitions(
  client: KafkaClient,
  topic: string,
  only: string | null,
): Promise<TopicPartition[]> {
  const [described] = await describeTopics(client, [topic])
  const chosen = (described?.partitions ?? []).filter(
    ({ partition }) => only === null || partition === numberIn(only),
  )
  if (chosen.length === 0) throw new HttpError(404, `${topic} has no partition ${only}`)
  // A partition without a leader must not hide the others.
  const led = chosen.filter(({ leader }) => leader >= 0)
  if (led.length === 0) throw new HttpError(503, `${topic} has no leader at the moment`)
  return led.map(({ partition }) => ({ topic, partition }))
}

async function rangesFrom(
  client: KafkaClient,
  topic: string,
  whole: readonly OffsetRange[],
  from: string,
  at: string,
  given: ReadonlyMap<number, number>,
): Promise<readonly OffsetRange[]> {
  const startingAt = (offsets: ReadonlyMap<number, number>, side: 'start' | 'end') =>
    whole.map((range) => {
      const offset = offsets.get(range.partition) ?? range[side]
      return { ...range, start: Math.max(range.start, offset) }
    })
  switch (from) {
    case 'newest':
    case 'oldest':
      return whole
    case 'offset':
      return startingAt(new Map(whole.map(({ partition }) => [partition, numberIn(at)])), 'end')
    case 'time': {
      const time = numberIn(at)
      const questions = whole.map(({ partition }) => ({ topic, partition, time }))
      const found = (await listOffsets(client, questions)).filter(({ offset }) => offset >= 0)
      return startingAt(new Map(found.map(({ partition, offset }) => [partition, offset])), 'end')
    }
    case 'after':
    case 'since':
      return startingAt(given, 'start')
    case 'before':
      return whole.map((range) => {
        return { ...range, end: Math.min(range.end, given.get(range.partition) ?? range.start) }
      })
  }
  throw new HttpError(400, `cannot read from "${from}"`)
}

function matcherOf(search: string): (record: ReceivedRecord) => boolean {
  const wanted = search.toLowerCase()
  if (wanted === '') return () => true
  const has = (bytes: Buffer | null) => bytes?.toString('utf8').toLowerCase().includes(wanted)
  return ({ key, value, headers }) =>
    has(value) === true || has(key) === true || headers.some((header) => has(header.value))
}

/** Keeps what the previous cursor says of partitions that have no leader at the moment. */
function cursorAt(
  ranges: readonly OffsetRange[],
  side: 'start' | 'end',
  previous: ReadonlyMap<number, number>,
): Cursor {
  const offsets = new Map([
    ...previous,
    ...ranges.map((range) => [range.partition, range[side]] as const),
  ])
  return [...offsets].map(([partition, offset]) => `${partition}:${offset}`).join(',')
}

function offsetsIn(cursor: Cursor): ReadonlyMap<number, number> {
  const entries = cursor.split(',').filter((each) => each !== '')
  return new Map(
    entries.map((each) => {
      const [partition = '', offset = ''] = each.split(':')
      return [numberIn(partition), numberIn(offset)]
    }),
  )
}

function numberIn(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text)
  throw new HttpError(400, `"${text}" is not a number`)
}
