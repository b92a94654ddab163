import type { ErrorCode } from '#protocol'
import type { TopicConfig } from '../../config/topic-config.ts'
import type { AbortedTransaction, LogSlice, TimestampOffset } from '../log/log.ts'

/** The part of a partition that share groups use. Implemented by `replica`. */
export interface SharedLog {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  readonly leaderEpoch: number
  readonly config: TopicConfig
  readonly log: {
    readonly logStartOffset: number
    read(
      offset: number,
      maxBytes: number,
      upperOffset: number,
      oversizeFirst: boolean,
    ): LogSlice | Promise<LogSlice>
    abortedTransactions(
      fromOffset: number,
      toOffset: number,
    ): readonly AbortedTransaction[] | Promise<readonly AbortedTransaction[]>
    offsetForTimestamp(
      timestampMs: number,
      upperOffset: number,
    ): Promise<TimestampOffset | undefined>
  }
  /** Called when there may be more records, or after a change of leader. */
  readonly watchers: Set<() => void>
  /** For the metrics. */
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
