import { describeConfigs, ResourceType } from '../../client/configs.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { OffsetTime } from '../../client/offsets.ts'
import { knownOffsets } from '../../client/partial-reads.ts'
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
  const ranges = await committedRanges(client, led)
  const answered = new Set(ranges.map(({ partition }) => partition))
  const readable = led.filter(({ partition }) => answered.has(partition))
  const leftOut = all.map(({ partition }) => partition).filter((each) => !answered.has(each))
  const [bytes, isCompacted] = await Promise.all([
    options.maySeeSizes ? leaderBytesOf(client, readable) : undefined,
    hasCompaction(client, topic),
  ])
  const { sample, measured } = await measureSample(client, topic, ranges, options)
  const offsets = offsetsIn(ranges)
  const figures = {
    topic,
    sample: {
      ...sample,
      isWhole: sample.isWhole && leftOut.length === 0,
      partitionsWithoutLeader: leftOut,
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

/** Leaves out the partitions whose leader does not tell their offsets. */
async function committedRanges(client: KafkaClient, partitions: readonly LedPartition[]) {
  const at = (time: number) =>
    knownOffsets(client, partitions, time, { isolation: 'read_committed' })
  const borders = await Promise.all([at(OffsetTime.earliest), at(OffsetTime.latest)])
  return partitions.flatMap((each): OffsetRange[] => {
    const [start, end] = borders.map(({ offsets }) => offsets.get(partitionKey(each)))
    if (start === undefined || end === undefined) return []
    return [{ partition: each.partition, start, end: Math.max(start, end) }]
  })
}

async function hasCompaction(client: KafkaClient, name: string): Promise<boolean> {
  const resource = { type: ResourceType.topic, name }
  const [configs = []] = (await ifAllowed(describeConfigs(client, [resource]))) ?? []
  return configs.some((each) => each.name === 'cleanup.policy' && each.value?.includes('compact'))
}
