import { describeConfigs, ResourceType } from '../../client/configs.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { bordersOf, type LedPartition, leaderBytesOf } from '../../client/partition-sizes.ts'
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
  const borders = await bordersOf(client, partitions, 'read_committed')
  return partitions.map(({ topic, partition }): OffsetRange => {
    const { startOffset: start = 0, endOffset = 0 } =
      borders.get(partitionKey({ topic, partition })) ?? {}
    return { partition, start, end: Math.max(start, endOffset) }
  })
}

async function hasCompaction(client: KafkaClient, name: string): Promise<boolean> {
  const resource = { type: ResourceType.topic, name }
  const [configs = []] = (await ifAllowed(describeConfigs(client, [resource]))) ?? []
  return configs.some((each) => each.name === 'cleanup.policy' && each.value?.includes('compact'))
}
