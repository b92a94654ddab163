import type { TopicConfig } from '../../config/topic-config.ts'
import type { LogHome } from './directories/log-home.ts'
import type { KeySource } from './keys/indexed-log.ts'
import type { LogContext } from './log-context.ts'
import type { LogHints } from './recovery/recovery-options.ts'

export type FlushPolicy = 'sync' | 'os'

/** Only a leader decides what is deleted, and its followers repeat that. */
export interface Deletions {
  /** The time by which records expire: that of the leader's clock, or -Infinity if none may. */
  readonly leaderTimeMs: number
  /** The time on which most nodes agree. */
  readonly majorityTimeMs: number
  /** On any replica but the leader, the offset below which a leader is known to have deleted. */
  readonly leaderStartOffset: number | undefined
  /** True if other replicas must repeat what this one deletes now, also if they lead by then. */
  readonly isBinding: boolean
}

/** What a log needs from the code that is responsible for the partition. */
export interface OwnerOf<Log> {
  readonly config: () => TopicConfig
  readonly flushPolicy: () => FlushPolicy
  /**
   * Called after `writtenOffset` or `durableOffset` has advanced, and when the log has failed;
   * never from inside `append`. All batches of one turn of the event loop share one call.
   */
  readonly onProgress: () => void
  /** Called when damage was found or the cleaned offset has changed, which moves no other offset. */
  readonly onChange?: () => void
  /**
   * Returns the high watermark, above which retention deletes nothing. The default is that of the
   * last checkpoint; for a new log, the written offset with flush policy `os`, else the durable
   * one.
   */
  readonly highWatermark?: () => number
  /**
   * False while a replica is not in sync. Compaction then keeps all tombstones and markers: without
   * them, records that they end would return when that replica becomes leader. Default: true.
   */
  readonly areAllInSync?: () => boolean
  /**
   * The offset below which all replicas have compacted their logs, or -1. Tombstones and markers
   * above it get no delete horizon: a consumer may still read the records that they end on another
   * replica. Default: infinity, as for a partition with one replica.
   */
  readonly cleanedByAll?: () => number
  /** How the partition's leader deletes. The default is a leader that trusts its own clock. */
  readonly deletions?: Deletions | undefined
  /**
   * Called when the log is about to move to another directory. Until `done` resolves, it refuses
   * appends and must not be truncated.
   */
  readonly onPause?: (done: Promise<void>) => void
  /** Called when a move to another directory is complete: `log` replaces this log. */
  readonly onMoved?: (log: Log) => void
  /** What a key index needs from the partition. A log without it has no key index. */
  readonly keySource?: KeySource | undefined
}

export interface LogLocation {
  readonly context: LogContext
  readonly home: LogHome
  /** What the checkpoints of `home` say about the log. */
  readonly hints: LogHints
  readonly directory: string
  readonly topic: string
  readonly partition: number
  /** The topic id, or undefined if the folder has no `partition.metadata`. */
  readonly topicId: string | undefined
}
