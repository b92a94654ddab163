import { describeConfigs, ResourceType } from '../../client/configs.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../client/offsets.ts'
import { type LedPartition, leaderBytesOf } from '../../client/partition-sizes.ts'
import { partitionKey } from '../../client/topic-partition.ts'
import { describeTopics } from '../../client/topics.ts'
import { ifAllowed } from '../refusals.ts'
import { findingsOf } from './findings.ts'
import { shareOf, type TopicAnalysis } from './report.ts'
import { measureSample, type SampleOptions } from './sample.ts'
import { type OffsetRange, offsetsIn } from './strata.ts'

export interface AnalysisOptions extends SampleOptions {
  readonly maySeeSizes: boolean
}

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
  const { sample, measured } = await measureSample(client, topic, ranges, options)
  const offsets = offsetsIn(ranges)
  const figures = {
    topic,
    sample: {
      ...sample,
      partitionsWithoutLeader: all.filter(({ leader }) => leader < 0).map((each) => each.partition),
    },
    ...measured,
    partitions: ranges.map(({ partition, start, end }) => ({
      partition,
      offsets: end - start,
      share: shareOf(end - start, offsets),
      bytes: bytes?.get(partitionKey({ topic, partition })) ?? null,
    })),
  }
  return { ...figures, findings: findingsOf(figures, isCompacted) }
}

async function committedRanges(client: KafkaClient, partitions: readonly LedPartition[]) {
  const at = (time: number) =>
    listOffsets(
      client,
      partitions.map(({ topic, partition }) => ({ topic, partition, time })),
      'read_committed',
    )
  const [starts, ends] = await Promise.all([at(OffsetTime.earliest), at(OffsetTime.latest)])
  return partitions.map(({ partition }, index): OffsetRange => {
    const start = starts[index]?.offset ?? 0
    return { partition, start, end: Math.max(start, ends[index]?.offset ?? 0) }
  })
}

async function hasCompaction(client: KafkaClient, name: string): Promise<boolean> {
  const resource = { type: ResourceType.topic, name }
  const [configs = []] = (await ifAllowed(describeConfigs(client, [resource]))) ?? []
  return configs.some((each) => each.name === 'cleanup.policy' && each.value?.includes('compact'))
}
