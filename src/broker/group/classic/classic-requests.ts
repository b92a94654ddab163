import type { GroupListing } from '../group-listing.ts'
import type { MemberProfile } from '../member.ts'

export interface JoinRequest extends MemberProfile {
  readonly groupId: string
  readonly protocolType: string
  /** True if a new member must first fetch a member id, then join with it (KIP-394, v4). */
  readonly requireKnownMemberId: boolean
  /** True if a leader that returns to a stable group can be told not to assign (KIP-814, v9). */
  readonly canSkipAssignment: boolean
}

export interface SyncRequest {
  readonly groupId: string
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly generation: number
  /**
   * The protocol type that the member expects, or null if the request version has no such field.
   */
  readonly protocolType: string | null
  readonly protocolName: string | null
  readonly assignments: readonly { readonly memberId: string; readonly assignment: Buffer }[]
}

export interface LeavingMember {
  readonly memberId: string
  readonly groupInstanceId: string | null
}

export interface GroupDescription extends GroupListing {
  /** The selected protocol, or '' unless the group is stable. */
  readonly protocolName: string
  readonly members: readonly MemberDescription[]
}

export interface MemberDescription {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** The member's metadata for the selected protocol. It is empty unless the group is stable. */
  readonly metadata: Buffer
  /** The member's assignment. During a rebalance, it is that of the previous generation. */
  readonly assignment: Buffer
}
