import { BrokerError } from '../../../client/broker-error.ts'
import { describeConfigs, ResourceType } from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { listOffsets, type OffsetQuestion, OffsetTime } from '../../../client/offsets.ts'
import type { Pruning } from './bounds.ts'
import { type Range, scan } from './topic-scan.ts'

type RangeAtTime = Range & OffsetQuestion

/** How far a broker's clock may go back, or be behind that of the leader before it. */
const CLOCK_SKEW_MS = 60_000

/** Cuts the ranges, which are of one topic, down to the offsets that may have wanted records. */
export async function pruneRanges(
  client: KafkaClient,
  ranges: readonly Range[],
  pruning: Pruning,
  signal: AbortSignal | undefined,
): Promise<Range[]> {
  const wanted = ranges.flatMap((range) => {
    const bounds = pruning(range.partition)
    return bounds === undefined ? [] : [{ range, bounds }]
  })
  const firsts = await firstsSince(
    client,
    wanted.flatMap(({ range, bounds: { fromMs } }) =>
      fromMs > 0 ? [{ time: fromMs, ...range }] : [],
    ),
  )
  const ends = await endsAfter(
    client,
    wanted.flatMap(({ range, bounds: { toMs } }) =>
      toMs >= 0 && toMs < Infinity ? [{ time: toMs + 1 + CLOCK_SKEW_MS, ...range }] : [],
    ),
    signal,
  )
  return wanted
    .map(({ range, bounds }) => ({
      ...range,
      offset: Math.max(range.offset, bounds.fromOffset, firsts.get(range.partition) ?? 0),
      endOffset: Math.min(
        range.endOffset,
        bounds.toOffset + 1,
        ends.get(range.partition) ?? Infinity,
      ),
    }))
    .filter(({ offset, endOffset }) => offset < endOffset)
}

/** Resolves to an offset for each partition before which all records are older than the time. */
async function firstsSince(client: KafkaClient, questions: readonly RangeAtTime[]) {
  const found = await listOffsets(client, questions)
  const firsts = new Map(
    found.map(({ partition, offset }) => [partition, offset < 0 ? Infinity : offset]),
  )
  // Kafka searches only one segment, and finds nothing if the matching records there are deleted.
  const unsure = questions.filter(({ offset }, at) => offset > 0 && (found[at]?.offset ?? -1) < 0)
  const newest = await listOffsets(
    client,
    unsure.map((each) => ({ ...each, time: OffsetTime.maxTimestamp })),
  )
  for (const [at, { partition, time }] of unsure.entries()) {
    const { timestampMs = -1 } = newest[at] ?? {}
    if (timestampMs < 0 || timestampMs >= time) firsts.delete(partition)
  }
  return firsts
}

/**
 * Finds for each partition an offset after which no record is much older than the time. Only times
 * that brokers have set are in order. The topic's setting may have changed, so the record at that
 * offset is checked too.
 */
async function endsAfter(
  client: KafkaClient,
  questions: readonly RangeAtTime[],
  signal: AbortSignal | undefined,
) {
  const ends = new Map<number, number>()
  const topic = questions[0]?.topic
  if (topic === undefined || !(await hasLogAppendTime(client, topic))) return ends
  const found = await listOffsets(client, questions)
  const firsts = found.flatMap(({ partition, offset }, at) =>
    offset >= 0 && offset < (questions[at]?.endOffset ?? 0)
      ? [{ topic, partition, offset, endOffset: offset + 1 }]
      : [],
  )
  for await (const [record] of scan(client, firsts, { signal })) {
    if (record?.isLogAppendTime) ends.set(record.partition, record.offset)
  }
  return ends
}

async function hasLogAppendTime(client: KafkaClient, topic: string): Promise<boolean> {
  try {
    const [entries] = await describeConfigs(client, [{ type: ResourceType.topic, name: topic }])
    const type = entries?.find(({ name }) => name === 'message.timestamp.type')
    return type?.value === 'LogAppendTime'
  } catch (error) {
    // Who may read a topic may not be allowed to see its configuration.
    if (error instanceof BrokerError) return false
    throw error
  }
}
