import type { ReplicaRules } from '../../config/like/rules/replicas.ts'
import type { Clock, Logger, Random } from '../../env/env.ts'
import type { TruncatedRecords } from '../log/deletion/truncated-records.ts'
import type { IsrChanges } from './leader/isr-changes.ts'
import type { UnreportedCommits } from './leader/unreported-commits.ts'
import type { PartitionEvents } from './partition-events.ts'

/** The follower that sends a fetch. */
export interface FollowerIdentity {
  readonly brokerId: number
  /** The follower's broker epoch, so that fetches from before a restart do not count (KIP-903). */
  readonly brokerEpoch: number
  /**
   * When the fetch before this one was read from the same connection, if there was one. This fetch
   * was sent later, however long it has waited in the network or in a socket.
   */
  readonly sentAfterMs?: number | undefined
}

/** The wall clocks of the nodes; see `ClockComparison`. */
export interface NodeClocks {
  expiryTimeOf(nodeId: number): number
  readonly majorityMs: number
}

/** What partitions with several replicas need from the broker. */
export interface Replication {
  readonly brokerId: number
  readonly clock: Clock
  /** Without them, all nodes are taken to have this one's clock. */
  readonly clocks: NodeClocks | undefined
  readonly logger: Logger
  readonly events: PartitionEvents
  /** Returns the value of `replica.lag.time.max.ms`. */
  readonly lagTimeMaxMs: () => number
  readonly rules: ReplicaRules
  /**
   * Returns the epoch of a broker that may join the ISR; undefined if it is unknown, fenced,
   * shutting down, or short of disk space. That does not count for a broker that `isNeeded` to
   * reach `min.insync.replicas`: only committed records can be deleted.
   */
  readonly eligibleEpoch: (brokerId: number, isNeeded?: boolean) => number | undefined
  /** Reports whether this broker stops. It then answers acks=1 only when the ISR has the batch. */
  readonly isDraining: () => boolean
  readonly unreported: UnreportedCommits
  readonly isrChanges: IsrChanges
  /** Reports whether no other broker can have replaced this one as a leader unnoticed. */
  readonly isInTouch: () => boolean
  /**
   * Reports whether this broker has asked for its leaderships to be moved and does not know the
   * result yet.
   */
  readonly hasYielded: () => boolean
  /** How long a fenced leader of the partition may still serve clients; see `FencedLeaders`. */
  readonly formerLeaderMs?: (partition: object) => number
  /** While requests should wait for the lease, returns a promise after which to ask again. */
  readonly whenLeaseRenewed: () => Promise<void> | undefined
  /** A working follower fetches at least once in this time. */
  readonly longestFetchPauseMs: () => number
  /** Returns when this machine last woke from sleep. Earlier monotonic times may be of any age. */
  readonly wokeAtMs: () => number
  /** Returns until when, after its start, this broker waits for replicas that are down. */
  readonly othersDueMs: () => number
  /** Returns how long a leader waits for a running follower, to compare their logs. */
  readonly comparisonTimeoutMs: () => number
  readonly truncated: TruncatedRecords
  readonly random: Random
  /** A broker that is alone keeps its epochs through a clean stop, and needs no ids for them. */
  readonly isAlone: boolean
}
