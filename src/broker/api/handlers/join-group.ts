import { ErrorCode, type JoinGroupResponseDraft, KafkaError } from '#protocol'
import type { JoinResponse } from '../../group/classic/classic-responses.ts'
import { clientHostOf } from '../client-host.ts'
import { departsFor } from '../departs-for.ts'
import { leaveOnDisconnect } from '../leave-on-disconnect.ts'
import { noteSessionTimeout } from '../release-refusals.ts'
import type { Handler, RequestContext } from '../request-context.ts'

// JoinGroup v0–9
// Joins or rejoins a group. The response is sent when the join phase ends; the leader also gets the
// metadata of all members.
// v1: rebalance timeout (v0: the session timeout). v4: a new member first gets its member id
// (KIP-394). v5: static members (KIP-345). v6: flexible (KIP-482). v7: protocol type, protocol name
// nullable. v8: reason. v9: a returning static leader may be told to skip the assignment (KIP-814).
export const joinGroup: Handler<'JoinGroup'> = (context, request) => {
  const { apiVersion, clientId, caller } = context
  const { groupId, memberId, groupInstanceId, sessionTimeoutMs, rebalanceTimeoutMs } = request
  noteSessionTimeout(context, sessionTimeoutMs)
  const join = {
    groupId,
    memberId,
    groupInstanceId,
    clientId: clientId ?? '',
    clientHost: clientHostOf(caller),
    sessionTimeoutMs,
    // kafkajs sends 0 if the application sets no timeout, which would leave members no time to
    // rejoin or sync.
    rebalanceTimeoutMs:
      rebalanceTimeoutMs <= 0 && (apiVersion === 0 || departsFor(context, 'rebalance timeout of 0'))
        ? sessionTimeoutMs
        : rebalanceTimeoutMs,
    protocolType: request.protocolType,
    protocols: request.protocols,
    requireKnownMemberId: apiVersion >= 4,
    canSkipAssignment: apiVersion >= 9,
  }
  const waits = () => departsFor(context, 'coordinator look-up waits')
  const joining = context.broker.groups.join(join, waits)
  return responseTo(context, { groupId, memberId, isStatic: groupInstanceId !== null }, joining)
}

interface JoiningMember {
  readonly groupId: string
  readonly memberId: string
  readonly isStatic: boolean
}

/**
 * Awaits the join, and builds the response. This is not part of the handler, because a waiting
 * async function keeps its parameters alive, and the request with its frame is large.
 */
async function responseTo(
  context: RequestContext,
  { groupId, memberId, isStatic }: JoiningMember,
  joining: Promise<JoinResponse>,
): Promise<JoinGroupResponseDraft> {
  const withoutProtocol = context.apiVersion < 7 ? '' : null
  try {
    const response = await joining
    // The group also waits for a client that has only been given a member id so far.
    const isExpected =
      response.errorCode === ErrorCode.NONE || response.errorCode === ErrorCode.MEMBER_ID_REQUIRED
    if (isExpected && !isStatic) leaveOnDisconnect(context, groupId, response.memberId)
    return {
      throttleTimeMs: 0,
      errorCode: response.errorCode,
      generationId: response.generation,
      protocolType: response.protocolType,
      protocolName: response.protocolName ?? withoutProtocol,
      leader: response.leaderId,
      skipAssignment: response.skipAssignment,
      memberId: response.memberId,
      members: response.members,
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
