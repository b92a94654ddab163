import type { GroupListing } from '../group-listing.ts'
import type { MemberProfile } from '../member.ts'

export interface JoinRequest extends MemberProfile {
  readonly groupId: string
  readonly protocolType: string
  /**
   * KIP-394 (JoinGroup v4): a new member first receives a member id, and joins with it in a second
   * request.
   */
  readonly requireKnownMemberId: boolean
  /**
   * KIP-814 (JoinGroup v9): a leader that returns to a stable group can be told to skip the
   * assignment.
   */
  readonly canSkipAssignment: boolean
}

export interface SyncRequest {
  readonly groupId: string
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly generation: number
  /** Null if the request version has no such field. */
  readonly protocolType: string | null
  readonly protocolName: string | null
  readonly assignments: readonly { readonly memberId: string; readonly assignment: Buffer }[]
}

export interface LeavingMember {
  readonly memberId: string
  readonly groupInstanceId: string | null
}

export interface GroupDescription extends GroupListing {
  /** '' unless the group is stable. */
  readonly protocolName: string
  readonly members: readonly MemberDescription[]
}

export interface MemberDescription {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** Empty unless the group is stable. */
  readonly metadata: Buffer
  /** During a rebalance, the assignment of the previous generation. */
  readonly assignment: Buffer
}
