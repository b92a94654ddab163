import type { ErrorCode } from '#protocol'
import type { DecompressionLimits } from '../../../records/codecs/codec.ts'
import type { Handovers } from '../handovers.ts'
import type { Partition } from '../partition.ts'
import type { FollowerIdentity } from '../replication.ts'
import type { ReplicationThrottle } from '../replication-throttle.ts'
import type { FetchMemory } from './fetch-memory.ts'
import type { PartitionFetch } from './partition-fetch.ts'

/** Finds the partitions of a fetch, and holds what all fetches share. */
export interface PartitionDirectory {
  find(topic: string, byId: boolean, index: number): Partition | undefined
  /** Returns the reason why `find` returned undefined. */
  absence(topic: string, byId: boolean, index: number): ErrorCode
  /** Returns the broker from which a consumer in that rack should read, or `HERE`. */
  readReplicaFor(partition: Partition, fetchOffset: number, rackId: string): number
  /** True if followers may learn of a new high watermark a moment later, with the next records. */
  readonly delaysHighWatermarks: boolean
  readonly throttle: ReplicationThrottle
  readonly fetchMemory: FetchMemory
  readonly handovers: Pick<Handovers, 'whenTakenOver'>
}

/** The fetch that is answering the last request of a session. */
export interface SessionFetch {
  /** Takes in a partition that was idle, and has changed. */
  add(target: PartitionFetch): void
  expire(): void
}

export interface FetchOptions {
  /** True if the connection has taken many responses, which one that never reads cannot. */
  readonly isKnownReader?: boolean
  /** True if the connection has not fetched before, so nothing shows that its client reads. */
  readonly isFirstFetch?: boolean
  /** True if the client simply asks again after a response that lacks the records it could have. */
  readonly mayBeEmpty?: boolean
  /**
   * True if the consumer has been told of a damaged batch, so that another such error does not end
   * the wait. On Kafka it would have the batch, and Java's consumer would not ask again.
   */
  readonly knowsOfDamage?: boolean
  readonly maxWaitMs: number
  readonly minBytes: number
  readonly maxBytes: number
  readonly readCommitted: boolean
  /** The follower that fetches, if any. Its fetch offsets acknowledge what it has stored. */
  readonly follower?: FollowerIdentity | undefined
  /**
   * Rack that a consumer has named, or empty. Such a consumer may be sent to a follower, or have
   * been sent here (KIP-392).
   */
  readonly rackId: string
  /** True if the response omits unchanged partitions (incremental fetch sessions, KIP-227). */
  readonly onlyNews: boolean
  /** The session of an incremental fetch. Its idle partitions are not among the targets. */
  readonly session?: { fetch: SessionFetch | undefined } | undefined
  /** Whether the connection can send records from the files of the log. */
  readonly sendsFiles: boolean
  /** True if the start of the next batch fills the room after the last whole one, as in Kafka. */
  readonly cutsLastBatch?: boolean
  /** The message format to convert to, for old clients that do not know record batches. */
  readonly messages?: MessageFormat | undefined
  /** Returns a further reason not to serve a consumer, or NONE. */
  readonly refusal?: ((partition: Partition, target: PartitionFetch) => ErrorCode) | undefined
}

/** How records are converted for old clients. */
export interface MessageFormat {
  readonly magic: 0 | 1
  /**
   * True for versions 0 to 2: a partition's records are cut at its byte limit, even if that is in
   * the middle of the first message. Otherwise the first message of the response is always
   * complete, and only complete ones follow it.
   */
  readonly cuts: boolean
  /** True if the conversion ends before a batch with zstd, as it does in Kafka 3. */
  readonly refusesZstd: boolean
  readonly limits: DecompressionLimits
  /** Counts the converted records. */
  readonly conversions: { fetched: number }
}
