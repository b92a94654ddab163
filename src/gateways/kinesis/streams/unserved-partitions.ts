import type { KafkaClient } from '../../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../../client/offsets.ts'
import { within } from '../../../env/pause.ts'
import { Plan } from './plan.ts'
import type { Planner } from './resharder.ts'
import { partitionCountOf, type StoredStream } from './stream.ts'
import type { Topic } from './topics.ts'

/** How long to wait for the ends of partitions without a shard, lest they stall the stream. */
const MAX_WAIT_MS = 500

/**
 * Kafka's tools add partitions, and its producers write to those that a merge has left. Resolves to
 * the planner of the splits that give such partitions a shard, or to undefined if there are none.
 */
export async function plannerForUnserved(
  client: KafkaClient,
  stream: StoredStream,
  { name, leaders }: Topic,
): Promise<Planner | undefined> {
  const questions = stream.spare
    .filter(({ partition }) => leaders[partition] !== -1)
    .map(({ partition }) => ({ topic: name, partition, time: OffsetTime.latest }))
  const ends = new Map<number, number>()
  if (questions.length > 0) {
    const asked = listOffsets(client, questions).catch(() => [])
    const answers = await within(client.world.clock, MAX_WAIT_MS, asked, () => [])
    for (const { partition, offset } of answers) ends.set(partition, offset)
  }
  const unservedIn = (latest: StoredStream) => {
    const known = partitionCountOf(latest)
    const written = latest.spare
      .filter(({ partition, offset }) => (ends.get(partition) ?? 0) > offset)
      .map(({ partition }) => partition)
    const added = Array.from({ length: leaders.length - known }, (_, index) => known + index)
    return [...written, ...added]
  }
  if (unservedIn(stream).length === 0) return undefined
  return (latest) => {
    const plan = new Plan(latest)
    plan.serve(unservedIn(latest))
    return plan.children()
  }
}
