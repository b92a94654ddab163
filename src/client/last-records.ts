import { sideBySide } from '../base/side-by-side.ts'
import { Fetcher } from './fetcher.ts'
import type { KafkaClient } from './kafka-client.ts'
import type { IsolationLevel } from './offsets.ts'
import { recordsFrom } from './received-records.ts'
import type { TopicPartition } from './topic-partition.ts'

export interface LogRange extends TopicPartition {
  readonly startOffset: number
  readonly endOffset: number
}

const AT_ONCE = 16
const FETCH_BYTES = 1024 * 1024
/** The most offsets that one step back covers, unless more records are wanted. */
const MAX_STEP = 100_000

/**
 * Returns for each range the offset from which it has `count` records, or its start if it has
 * fewer. They are counted, since markers, aborted records and compaction take up offsets.
 */
export async function startsOfLast(
  client: KafkaClient,
  ranges: readonly LogRange[],
  count: number,
  isolation: IsolationLevel,
): Promise<number[]> {
  const starts = ranges.map(({ startOffset }) => startOffset)
  await sideBySide([...ranges.entries()], AT_ONCE, async ([at, range]) => {
    const fetcher = new Fetcher(client, [range.topic], isolation, FETCH_BYTES)
    let missing = count
    let step = count
    for (let { endOffset } = range; endOffset - range.startOffset > missing;) {
      const startOffset = Math.max(range.startOffset, endOffset - step)
      const offsets = await offsetsIn(fetcher, { ...range, startOffset, endOffset })
      if (offsets.length >= missing) {
        starts[at] = offsets[offsets.length - missing] ?? startOffset
        return
      }
      missing -= offsets.length
      endOffset = startOffset
      step = Math.max(missing, Math.min(4 * step, MAX_STEP))
    }
  })
  return starts
}

async function offsetsIn(fetcher: Fetcher, range: LogRange): Promise<number[]> {
  const { topic, partition, startOffset, endOffset } = range
  const offsets: number[] = []
  const note = (offset: number) => {
    if (offset < endOffset) offsets.push(offset)
    return false
  }
  // The reader of the records reports a batch that cannot be read.
  const ignore = () => undefined
  for (let offset = startOffset; offset < endOffset;) {
    const [moved] = await fetcher.next(
      [{ topic, partition, offset }],
      (data, from) => recordsFrom(topic, data, from.offset, ignore, note).nextOffset,
    )
    offset = moved?.offset ?? offset
  }
  return offsets
}
