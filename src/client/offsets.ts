import { ErrorCode } from '#protocol'
import { refusalOfLeader } from './broker-error.ts'
import type { Cluster } from './kafka-client.ts'
import { Leaders } from './leaders.ts'
import { byTopic, partitionKey, type TopicPartition } from './topic-partition.ts'

/** Special values that ListOffsets accepts in place of a timestamp. */
export const OffsetTime = {
  latest: -1,
  earliest: -2,
  maxTimestamp: -3,
  earliestLocal: -4,
  latestTiered: -5,
} as const

export interface OffsetQuestion extends TopicPartition {
  /** Finds the first record with this timestamp or a later one. Or one of `OffsetTime`. */
  readonly time: number
}

export interface OffsetAnswer extends TopicPartition {
  /** -1 if there is no such record. */
  readonly offset: number
  readonly timestampMs: number
}

export type IsolationLevel = 'read_uncommitted' | 'read_committed'

/** Returns the answers in the order of the questions. */
export async function listOffsets(
  cluster: Cluster,
  questions: readonly OffsetQuestion[],
  isolation: IsolationLevel = 'read_uncommitted',
): Promise<OffsetAnswer[]> {
  if (questions.length === 0) return []
  return cluster.patiently(async () => {
    const topics = questions.map(({ topic }) => topic)
    const leaders = await Leaders.of(cluster, topics)
    const answers = new Map<string, OffsetAnswer>()
    const ask = async (leader: number, asked: readonly OffsetQuestion[]): Promise<void> => {
      const response = await cluster.askBroker(leader, 'ListOffsets', {
        replicaId: -1,
        isolationLevel: isolation === 'read_committed' ? 1 : 0,
        topics: byTopic(asked).map(([name, own]) => ({
          name,
          partitions: own.map(({ partition, time }) => ({
            partitionIndex: partition,
            timestamp: time,
          })),
        })),
      })
      for (const { name: topic, partitions } of response.topics) {
        for (const { partitionIndex: partition, errorCode, offset, timestamp } of partitions) {
          if (errorCode !== ErrorCode.NONE) throw refusalOfLeader(errorCode)
          const answer = { topic, partition, offset, timestampMs: timestamp }
          answers.set(partitionKey(answer), answer)
        }
      }
    }
    const byLeader = leaders.byLeader(questions)
    await Promise.all([...byLeader].map(([leader, asked]) => ask(leader, asked)))
    return questions.map(({ topic, partition }) => {
      const unanswered = { topic, partition, offset: -1, timestampMs: -1 }
      return answers.get(partitionKey(unanswered)) ?? unanswered
    })
  })
}
