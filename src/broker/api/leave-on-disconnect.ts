import { KafkaError } from '#protocol'
import type { Caller, RequestContext } from './request-context.ts'

/** The members that joined over each connection, with a function that cancels their removal. */
const watched = new WeakMap<Caller, Map<string, () => void>>()

/**
 * Removes the member from its group when the connection over which it joined closes. Meant for
 * tests, where a killed consumer should not hold its partitions until its session times out. A
 * client that has only lost its connection rejoins.
 */
export function leaveOnDisconnect(
  context: RequestContext,
  groupId: string,
  memberId: string,
): void {
  const { caller, broker } = context
  if (!broker.config.get('ottla.group.leave.on.disconnect')) return
  const members = watched.getOrInsertComputed(caller, () => new Map())
  // A rebalance must not register the member twice.
  if (members.has(memberId)) return
  const forget = caller.onClose(() => {
    broker.groups.leave(groupId, [{ memberId, groupInstanceId: null }]).catch((error: unknown) => {
      // The coordinator has moved or the broker is stopping; the session will time out.
      if (!(error instanceof KafkaError)) throw error
      broker.logger.debug({ err: error, groupId, memberId }, 'a disconnected member did not leave')
    })
  })
  members.set(memberId, forget)
}

/** Cancels the removal on disconnect of a member that has left by itself. */
export function hasLeft({ caller }: RequestContext, memberId: string): void {
  const members = watched.get(caller)
  members?.get(memberId)?.()
  members?.delete(memberId)
}
