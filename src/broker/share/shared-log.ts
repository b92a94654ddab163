import type { ErrorCode } from '#protocol'
import type { TopicConfig } from '../../config/topic-config.ts'
import type { WholeLog } from '../tiered/reading/whole-log.ts'

/** The part of a partition that share groups use. Implemented by `replica`. */
export interface SharedLog extends WholeLog {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  readonly leaderEpoch: number
  readonly config: TopicConfig
  /** Called when there may be more records, or after a change of leader. */
  readonly watchers: Set<() => void>
  /** The bytes delivered from this partition, which are counted for the metrics. */
  consumedBytes: number
  /** Returns the error if this broker is not the leader with that epoch, or `NONE`. */
  refusal(leaderEpoch: number): ErrorCode
  readableUpTo(readCommitted: boolean): number
}

export interface SharedLogs {
  find(topicId: string, byId: true, index: number): SharedLog | undefined
  /** Returns the reason why `find` has returned undefined. */
  absence(topicId: string, byId: true, index: number): ErrorCode
}
