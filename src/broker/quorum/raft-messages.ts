import type { ErrorCode } from '#protocol'
import type { IdentifiedEpoch } from '../log/checkpoints/epoch-ids.ts'
import type { OffsetAndEpoch, SnapshotId } from './log-shape.ts'
import type { NodeEndpoint, ReplicaKey } from './voter-set.ts'

/** The leader as known to the sender; part of every response. */
export interface LeaderHint {
  readonly epoch: number
  /** The id of the leader, or -1 if it is unknown. */
  readonly leaderId: number
  readonly endpoint: NodeEndpoint | undefined
}

export interface VoteRequest {
  readonly type: 'vote'
  /** The epoch to be won, or with `preVote` the current epoch of the candidate. */
  readonly epoch: number
  readonly candidate: ReplicaKey
  /** The replica that the candidate expects to receive this. */
  readonly voter: ReplicaKey
  readonly lastEpoch: number
  readonly endOffset: number
  readonly preVote: boolean
  /** The last epochs of the candidate's log. */
  readonly epochs?: readonly IdentifiedEpoch[]
}

export interface BeginEpochRequest {
  readonly type: 'beginEpoch'
  readonly epoch: number
  readonly leaderId: number
  readonly endpoint: NodeEndpoint
  readonly voter: ReplicaKey
}

export interface EndEpochRequest {
  readonly type: 'endEpoch'
  readonly epoch: number
  readonly leaderId: number
  /** Preferred successors, best first. */
  readonly preferred: readonly ReplicaKey[]
}

export interface FetchRequest {
  readonly type: 'fetch'
  readonly replica: ReplicaKey
  readonly epoch: number
  readonly offset: number
  readonly lastEpoch: number
  /** Missing or 0 if it is unknown. */
  readonly lastEpochId?: number | undefined
  /**
   * High watermark known to the replica. A higher one is reported at once, without waiting for
   * records.
   */
  readonly highWatermark: number
  /** Address of the replica, if it is a voter. */
  readonly endpoint?: NodeEndpoint | undefined
  /** `sentAtMs` of the last response that the replica has accepted; 0 or absent for none. */
  readonly followedAtMs?: number
}

/** Stands in for the fetches of a voter while a large response is arriving there. */
export interface ReceivingRequest extends Pick<FetchRequest, 'replica' | 'epoch'> {
  readonly type: 'receiving'
  readonly followedAtMs: number
}

export type RaftRequest =
  VoteRequest | BeginEpochRequest | EndEpochRequest | FetchRequest | ReceivingRequest

export interface VoteResponse {
  readonly type: 'vote'
  readonly error: ErrorCode
  readonly leader: LeaderHint
  readonly granted: boolean
  /** The voter's `ElectionWait.ownMs`. */
  readonly waitMs?: number
}

export interface EpochResponse {
  readonly type: 'beginEpoch' | 'endEpoch'
  readonly error: ErrorCode
  readonly leader: LeaderHint
}

/** The parts of a fetched batch that Raft needs. */
export interface BatchShape {
  readonly baseOffset: number
  /** The offset after the batch's last record. */
  readonly endOffset: number
  readonly epoch: number
  /** The id of the epoch, if the batch begins it. */
  readonly epochId?: number | undefined
  /** Voter set in the batch, and the offset of its record. */
  readonly voters?: { readonly offset: number; readonly set: VoterSetContent } | undefined
  readonly bytes: Buffer
}

export type VoterSetContent = readonly (ReplicaKey & { readonly endpoint: NodeEndpoint })[]

export interface FetchResponse {
  readonly type: 'fetch'
  readonly error: ErrorCode
  readonly leader: LeaderHint
  /** The leader's high watermark, or -1 until it has committed a record of its epoch. */
  readonly highWatermark: number
  readonly diverging?: OffsetAndEpoch | undefined
  readonly snapshot?: SnapshotId | undefined
  readonly batches: readonly BatchShape[]
  /** When the leader sent this response, by its own clock. */
  readonly sentAtMs?: number | undefined
}

export type RaftResponse = VoteResponse | EpochResponse | FetchResponse
