import { describeConfigs, ResourceType } from '../../client/configs.ts'
import { Fetcher } from '../../client/fetcher.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../client/offsets.ts'
import { type LedPartition, leaderBytesOf } from '../../client/partition-sizes.ts'
import { partitionKey } from '../../client/topic-partition.ts'
import { describeTopics } from '../../client/topics.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import { ifAllowed } from '../refusals.ts'
import { findingsOf } from './findings.ts'
import { Measures, type ToJson } from './measures.ts'
import { shareOf, type TopicAnalysis } from './report.ts'
import { offsetsIn, type Range, strataOf } from './strata.ts'
import { type Amount, StratumReader } from './stratum-reader.ts'

export interface AnalysisOptions {
  /** Of the sample. */
  readonly limits: Amount
  /** Larger values are not looked into: one is parsed without a pause. */
  readonly maxValueBytes: number
  readonly toJson: ToJson
  readonly maySeeSizes: boolean
  /** Called with what has been read since the last call. May throw, which ends the analysis. */
  readonly onRead: (read: Amount, expectedRecords: number) => void
}

const STRATA = 64
/** Shorter runs of records tell nothing about their batches and keys. */
const MIN_STRATUM_RECORDS = 100
const FETCH_BYTES = 256 * 1024

/** Measures the committed records of a topic, or a sample from all over it. Joins no group. */
export async function analyzeTopic(
  client: KafkaClient,
  topic: string,
  options: AnalysisOptions,
): Promise<TopicAnalysis> {
  const [described] = await describeTopics(client, [topic])
  const all = (described?.partitions ?? []).map(({ partition, leader }) => ({
    topic,
    partition,
    leader,
  }))
  const led = all.filter(({ leader }) => leader >= 0)
  const [ranges, bytes, isCompacted] = await Promise.all([
    committedRanges(client, led),
    options.maySeeSizes ? leaderBytesOf(client, led) : undefined,
    hasCompaction(client, topic),
  ])
  const budget = new TimeBudget(client.world.clock)
  const measures = new Measures(budget, options.toJson, options.maxValueBytes)
  const sample = await readSample(client, topic, ranges, { measures, budget, ...options })
  const offsets = offsetsIn(ranges)
  const figures = {
    topic,
    sample: {
      ...sample,
      partitionsWithoutLeader: all.filter(({ leader }) => leader < 0).map((each) => each.partition),
    },
    ...(await measures.result(sample.records / sample.estimatedRecordsOfTopic)),
    partitions: ranges.map(({ partition, start, end }) => ({
      partition,
      offsets: end - start,
      share: shareOf(end - start, offsets),
      bytes: bytes?.get(partitionKey({ topic, partition })) ?? null,
    })),
  }
  return { ...figures, findings: findingsOf(figures, isCompacted) }
}

async function readSample(
  client: KafkaClient,
  topic: string,
  ranges: readonly Range[],
  options: AnalysisOptions & { readonly measures: Measures; readonly budget: TimeBudget },
) {
  const { limits, measures, budget, onRead } = options
  const fetcher = new Fetcher(client, [topic], 'read_committed', FETCH_BYTES)
  let offsetsLeft = offsetsIn(ranges)
  const expected = Math.min(limits.records, offsetsLeft)
  const strata = strataOf(ranges, Math.min(STRATA, Math.ceil(expected / MIN_STRATUM_RECORDS)))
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
      onRead({ records: batch?.records.length ?? 0, bytes: batch?.batch.length ?? 0 }, expected)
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
  return { records, bytes, isWhole, estimatedRecordsOfTopic, unreadableBatches }
}

async function committedRanges(client: KafkaClient, partitions: readonly LedPartition[]) {
  const at = (time: number) =>
    listOffsets(
      client,
      partitions.map(({ topic, partition }) => ({ topic, partition, time })),
      'read_committed',
    )
  const [starts, ends] = await Promise.all([at(OffsetTime.earliest), at(OffsetTime.latest)])
  return partitions.map(({ partition }, index): Range => {
    const start = starts[index]?.offset ?? 0
    return { partition, start, end: Math.max(start, ends[index]?.offset ?? 0) }
  })
}

async function hasCompaction(client: KafkaClient, name: string): Promise<boolean> {
  const resource = { type: ResourceType.topic, name }
  const [configs = []] = (await ifAllowed(describeConfigs(client, [resource]))) ?? []
  return configs.some((each) => each.name === 'cleanup.policy' && each.value?.includes('compact'))
}
