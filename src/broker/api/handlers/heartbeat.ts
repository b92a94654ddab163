import { KafkaError } from '#protocol'
import type { Handler } from '../request-context.ts'

// Heartbeat v0–4
// Keeps a member's session alive, and returns whether its generation is still current. The most
// frequent request of all, so it is answered synchronously unless a change to the group is being
// stored.
// v3: static members (KIP-345). v4: flexible (KIP-482).
export const heartbeat: Handler<'Heartbeat'> = (context, request) => {
  const { groupId, memberId, groupInstanceId, generationId } = request
  try {
    const code = context.broker.groups.heartbeat(groupId, memberId, groupInstanceId, generationId)
    if (!(code instanceof Promise)) return { throttleTimeMs: 0, errorCode: code }
    return code.then((errorCode) => ({ throttleTimeMs: 0, errorCode }), refused)
  } catch (error) {
    return refused(error)
  }
}

function refused(error: unknown) {
  if (error instanceof KafkaError) return { throttleTimeMs: 0, errorCode: error.code }
  throw error
}
