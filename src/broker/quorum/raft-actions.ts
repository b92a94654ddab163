import type { SnapshotId } from './log-shape.ts'
import type { BatchShape, FetchRequest, RaftRequest, RaftResponse } from './raft-messages.ts'
import type { NodeEndpoint, ReplicaKey, VoterSet } from './voter-set.ts'

/** The state of a voter that must survive a restart. */
export interface DurableVote {
  readonly epoch: number
  /** The id of the leader in this epoch, or -1 if it is unknown. */
  readonly leaderId: number
  readonly voted: ReplicaKey | undefined
}

export interface Destination {
  /** The node's id, or -1 for an address from the configuration, whose node is unknown. */
  readonly id: number
  readonly endpoint: NodeEndpoint
}

/** Control records written by a new leader or by a change of voters. */
export interface ControlRecords {
  readonly leaderChange?: {
    readonly leaderId: number
    readonly granting: readonly number[]
    readonly epochId: number
  }
  readonly voters?: VoterSet
}

/**
 * Instructions for the driver, to be carried out strictly in order: everything before a message
 * must be on disk when it is sent.
 */
export type RaftAction =
  | { readonly type: 'persist'; readonly state: DurableVote }
  | { readonly type: 'send'; readonly to: Destination; readonly request: RaftRequest }
  | { readonly type: 'respond'; readonly token: number; readonly response: RaftResponse }
  /**
   * Answer with records and the high watermark as soon as there is news, or when the wait is over.
   */
  | { readonly type: 'serve'; readonly token: number; readonly request: FetchRequest }
  | {
      readonly type: 'appendControl'
      readonly baseOffset: number
      readonly epoch: number
      readonly records: ControlRecords
    }
  | { readonly type: 'append'; readonly batches: readonly BatchShape[] }
  /** `committed` says whether any of the records were, as far as this node knows. */
  | {
      readonly type: 'truncate'
      readonly endOffset: number
      readonly committed: 'yes' | 'no' | 'unknown'
    }
  /** A candidate was refused because it lacks records that this node has seen committed. */
  | { readonly type: 'otherHistory'; readonly nodeId: number }
  | { readonly type: 'fetchSnapshot'; readonly id: SnapshotId; readonly from: Destination }
  | { readonly type: 'commit'; readonly highWatermark: number }
  /** The role, leader or epoch has changed. Uncommitted appends of the previous one fail. */
  | { readonly type: 'changed'; readonly epoch: number; readonly leaderId: number }
  /** The log contradicts what was committed, so the node must stop. */
  | { readonly type: 'fatal'; readonly reason: string; readonly isInSnapshot: boolean }
