import { ErrorCode, type JoinGroupResponseDraft, KafkaError } from '#protocol'
import type { JoinAnswer } from '../../group/classic/classic-responses.ts'
import { clientHostOf } from '../client-host.ts'
import { leaveOnDisconnect } from '../leave-on-disconnect.ts'
import type { Call, Handler } from '../request-context.ts'

// JoinGroup v0–9
// Joins or rejoins a group. The answer is sent when the join phase ends; the leader also gets the metadata of all
// members.
// v1: rebalance timeout (v0: the session timeout). v4: a new member first gets its member id (KIP-394). v5: static
// members (KIP-345). v6: flexible (KIP-482). v7: protocol type, protocol name nullable. v8: reason. v9: a returning
// static leader may be told to skip the assignment (KIP-814).
export const joinGroup: Handler<'JoinGroup'> = (call, request) => {
  const { apiVersion, clientId, caller } = call
  const { groupId, memberId, groupInstanceId, sessionTimeoutMs, rebalanceTimeoutMs } = request
  const joining = call.rooms.groups.join({
    groupId,
    memberId,
    groupInstanceId,
    clientId: clientId ?? '',
    clientHost: clientHostOf(caller),
    sessionTimeoutMs,
    // kafkajs sends 0 if the application sets no timeout, which would leave members no time to rejoin or sync.
    rebalanceTimeoutMs: rebalanceTimeoutMs <= 0 ? sessionTimeoutMs : rebalanceTimeoutMs,
    protocolType: request.protocolType,
    protocols: request.protocols,
    requireKnownMemberId: apiVersion >= 4,
    canSkipAssignment: apiVersion >= 9,
  })
  return answerTo(call, { groupId, memberId, isStatic: groupInstanceId !== null }, joining)
}

interface Joiner {
  readonly groupId: string
  readonly memberId: string
  readonly isStatic: boolean
}

/**
 * Separate from the handler, because a waiting async function keeps its parameters alive, and the request with its
 * frame is large.
 */
async function answerTo(
  call: Call,
  { groupId, memberId, isStatic }: Joiner,
  joining: Promise<JoinAnswer>,
): Promise<JoinGroupResponseDraft> {
  const withoutProtocol = call.apiVersion < 7 ? '' : null
  try {
    const answer = await joining
    // The group also waits for a client that has only been given a member id so far.
    const isExpected =
      answer.errorCode === ErrorCode.NONE || answer.errorCode === ErrorCode.MEMBER_ID_REQUIRED
    if (isExpected && !isStatic) leaveOnDisconnect(call, groupId, answer.memberId)
    return {
      throttleTimeMs: 0,
      errorCode: answer.errorCode,
      generationId: answer.generation,
      protocolType: answer.protocolType,
      protocolName: answer.protocolName ?? withoutProtocol,
      leader: answer.leaderId,
      skipAssignment: answer.skipAssignment,
      memberId: answer.memberId,
      members: answer.members,
    }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return {
      throttleTimeMs: 0,
      errorCode: error.code,
      protocolName: withoutProtocol,
      leader: '',
      memberId,
      members: [],
    }
  }
}
