import { ErrorCode } from '#protocol'
import type { MemberProfile } from '../member.ts'
import { NO_BYTES } from '../member.ts'

export interface JoinResponse {
  readonly errorCode: ErrorCode
  readonly memberId: string
  /** The generation that the member has joined, or -1 on error. */
  readonly generation: number
  readonly protocolType: string | null
  readonly protocolName: string | null
  readonly leaderId: string
  readonly skipAssignment: boolean
  /** All members of the group in the leader's response. Other members get an empty list. */
  readonly members: readonly JoinedMember[]
}

export interface JoinedMember {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly metadata: Buffer
}

export interface SyncResponse {
  readonly errorCode: ErrorCode
  readonly protocolType: string | null
  readonly protocolName: string | null
  readonly assignment: Buffer
}

/** The parts of a classic group that responses are built from. */
interface Generation {
  readonly generation: number
  readonly protocolType: string | null
  readonly protocolName: string | null
  readonly leaderId: string | null
  membersForLeader(): readonly JoinedMember[]
}

export function joinResponseFor(group: Generation, member: MemberProfile): JoinResponse {
  return {
    errorCode: ErrorCode.NONE,
    memberId: member.memberId,
    generation: group.generation,
    protocolType: group.protocolType,
    protocolName: group.protocolName,
    leaderId: group.leaderId ?? '',
    skipAssignment: false,
    members: group.leaderId === member.memberId ? group.membersForLeader() : [],
  }
}

/**
 * Returns the response for a static member that rejoins a stable group. If told that it is the
 * leader, it would assign partitions for a generation that is already complete. Before JoinGroup
 * v9, which can tell it to skip that, the response therefore contains the previous leader id.
 */
export function rejoinResponseFor(
  group: Generation,
  member: MemberProfile,
  leaderIdBefore: string | null,
  canSkipAssignment: boolean,
): JoinResponse {
  const response = joinResponseFor(group, member)
  if (canSkipAssignment) return { ...response, skipAssignment: group.leaderId === member.memberId }
  return { ...response, leaderId: leaderIdBefore ?? '', members: [] }
}

export function syncResponseFor(group: Generation, assignment: Buffer): SyncResponse {
  const { protocolType, protocolName } = group
  return { errorCode: ErrorCode.NONE, protocolType, protocolName, assignment }
}

export function refusedJoin(memberId: string, errorCode: ErrorCode): JoinResponse {
  return {
    errorCode,
    memberId,
    generation: -1,
    protocolType: null,
    protocolName: null,
    leaderId: '',
    skipAssignment: false,
    members: [],
  }
}

export function refusedSync(errorCode: ErrorCode): SyncResponse {
  return { errorCode, protocolType: null, protocolName: null, assignment: NO_BYTES }
}
