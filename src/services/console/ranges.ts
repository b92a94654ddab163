import type { KafkaClient } from '../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../client/offsets.ts'
import { bordersOf } from '../../client/partition-sizes.ts'
import { partitionKey, type TopicPartition } from '../../client/topic-partition.ts'
import { HttpError } from '../../http/http-error.ts'
import type { OffsetRange } from '../analysis/strata.ts'
import type { Cursor } from './record-data.ts'
import { numberIn } from './request.ts'
import { allChosen } from './topics.ts'

/** The parameter `from` of a query, such as `offset:17`. */
export interface Start {
  readonly from: string
  readonly at: string
  /** The offsets of a cursor, by partition. */
  readonly given: ReadonlyMap<number, number>
}

const CURSORS: ReadonlySet<string> = new Set(['before', 'after', 'since'])

export function startIn(query: URLSearchParams): Start {
  const [, from = 'newest', at = ''] = /^(\w+)\b:?(.*)$/.exec(query.get('from') ?? 'newest') ?? []
  return { from, at, given: offsetsOf(CURSORS.has(from) ? at : '') }
}

async function wholeRanges(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
): Promise<readonly OffsetRange[]> {
  const borders = await bordersOf(client, partitions)
  return partitions.map((each) => {
    const { startOffset = 0, endOffset = 0 } = borders.get(partitionKey(each)) ?? {}
    return { partition: each.partition, start: startOffset, end: endOffset }
  })
}

export async function rangesFrom(
  client: KafkaClient,
  topic: string,
  whole: readonly OffsetRange[],
  { from, at, given }: Start,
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
      return endingAt(whole, given)
  }
  throw new HttpError(400, `cannot read from "${from}"`)
}

/**
 * Returns the offset ranges that a query selects with `partition`, `from` and the cursor `until`.
 * They end at the last stable offset.
 */
export async function committedRanges(
  client: KafkaClient,
  topic: string,
  query: URLSearchParams,
): Promise<readonly OffsetRange[]> {
  const partitions = await allChosen(client, topic, query.get('partition'))
  const questions = partitions.map((each) => ({ time: OffsetTime.latest, ...each }))
  const stable = await listOffsets(client, questions, 'read_committed')
  const ends = new Map(stable.map(({ partition, offset }) => [partition, offset]))
  const whole = endingAt(await wholeRanges(client, partitions), ends)
  const until = query.get('until')
  const ranges = await rangesFrom(client, topic, whole, startIn(query))
  return until === null ? ranges : endingAt(ranges, offsetsOf(until))
}

/** Cuts the ranges off at `ends`. The range of a partition that `ends` lacks becomes empty. */
function endingAt(ranges: readonly OffsetRange[], ends: ReadonlyMap<number, number>) {
  return ranges.map((range) => {
    return { ...range, end: Math.min(range.end, ends.get(range.partition) ?? range.start) }
  })
}

/** Builds a cursor from one side of the ranges. Other partitions keep their previous offset. */
export function cursorAt(
  ranges: readonly OffsetRange[],
  side: 'start' | 'end',
  previous: ReadonlyMap<number, number> = new Map(),
): Cursor {
  const offsets = new Map([
    ...previous,
    ...ranges.map((range) => [range.partition, range[side]] as const),
  ])
  return [...offsets].map(([partition, offset]) => `${partition}:${offset}`).join(',')
}

function offsetsOf(cursor: Cursor): ReadonlyMap<number, number> {
  const entries = cursor.split(',').filter((each) => each !== '')
  return new Map(
    entries.map((each) => {
      const [partition = '', offset = ''] = each.split(':')
      return [numberIn(partition), numberIn(offset)]
    }),
  )
}
