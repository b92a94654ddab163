import { Fetcher } from '../../client/fetcher.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import { Measures, type ToJson } from './measures.ts'
import { type OffsetRange, offsetsIn, runsOf, strataOf } from './strata.ts'
import { type Amount, StratumReader } from './stratum-reader.ts'

export interface SampleOptions {
  readonly limits: Amount
  /** The fields of larger values are not measured, since parsing a value blocks the event loop. */
  readonly maxValueBytes: number
  readonly toJson: ToJson
  /** Called with what has been read since the last call. May throw, which ends the analysis. */
  readonly onRead: (read: Amount, expectedRecords: number) => void
}

const STRATA = 64
/** The fewest records in a sampled slice. Fewer would tell nothing about batches and keys. */
const MIN_STRATUM_RECORDS = 100
const FETCH_BYTES = 256 * 1024

/** Measures records from all over the ranges, or all of them if they are within the limits. */
export async function measureSample(
  client: KafkaClient,
  topic: string,
  ranges: readonly OffsetRange[],
  options: SampleOptions,
) {
  const { limits } = options
  const expected = Math.min(limits.records, offsetsIn(ranges))
  const count = Math.min(STRATA, Math.ceil(expected / MIN_STRATUM_RECORDS))
  const cut = strataOf(ranges, count)
  const hasManyPartitions = ranges.filter(({ start, end }) => start < end).length > count / 2
  const strata = hasManyPartitions ? cut.flatMap(runsOf) : cut
  const spread = await measureStrata(client, topic, strata, expected, options)
  const { isWhole, records, bytes, estimatedRecordsOfTopic: all } = spread.sample
  if (isWhole || all > limits.records || bytes * all > limits.bytes * records) return spread
  // The topic fits the limits, but compaction has left it uneven. So it is read again as a whole.
  const whole = await measureStrata(client, topic, [ranges], records + all, options)
  return whole.sample.isWhole ? whole : spread
}

async function measureStrata(
  client: KafkaClient,
  topic: string,
  strata: readonly (readonly OffsetRange[])[],
  expectedRecords: number,
  { limits, toJson, maxValueBytes, onRead }: SampleOptions,
) {
  const budget = new TimeBudget(client.world.clock)
  const measures = new Measures(budget, toJson, maxValueBytes)
  const fetcher = new Fetcher(client, [topic], 'read_committed', FETCH_BYTES)
  const ranges = strata.flat()
  const visited = new Set<number | undefined>()
  let offsetsLeft = offsetsIn(ranges)
  let [records, bytes, estimate, unreadableBatches, isWhole] = [0, 0, 0, 0, true]
  for (const [index, stratum] of strata.entries()) {
    const offsets = offsetsIn(stratum)
    // What one stratum does not need is left to the later ones.
    const quota = {
      records: Math.ceil(((limits.records - records) * offsets) / offsetsLeft),
      bytes: Math.ceil(((limits.bytes - bytes) * offsets) / offsetsLeft),
    }
    const reader = new StratumReader(fetcher, topic, quota, budget)
    for await (const batch of reader.batchesIn(stratum)) {
      if (batch !== undefined) await measures.add(batch, index)
      visited.add(batch?.records[0]?.partition)
      const read = { records: batch?.records.length ?? 0, bytes: batch?.batch.length ?? 0 }
      onRead(read, expectedRecords)
    }
    await measures.endStratum()
    records += reader.records
    bytes += reader.bytes
    unreadableBatches += reader.unreadableBatches
    isWhole &&= reader.offsets === offsets
    estimate += reader.offsets === 0 ? offsets : (reader.records * offsets) / reader.offsets
    offsetsLeft -= offsets
  }
  const estimatedRecordsOfTopic = Math.round(estimate)
  const ofVisited = offsetsIn(ranges.filter(({ partition }) => visited.has(partition)))
  return {
    sample: { records, bytes, isWhole, estimatedRecordsOfTopic, unreadableBatches },
    measured: await measures.result(
      isWhole ? 1 : Math.min(1, (records * offsetsIn(ranges)) / (estimate * ofVisited)),
    ),
  }
}
