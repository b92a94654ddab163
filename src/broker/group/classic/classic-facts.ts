import type { ConsumerProtocolSubscription } from '#protocol'
import type { ClassicFacts, MemberFacts } from '../consumer/consumer-records.ts'
import type { MemberProfile, MemberProtocol } from '../member.ts'

/** Converts the JoinGroup data of a classic consumer to the form that consumer groups store. */
export function classicFacts(
  member: MemberProfile,
  classic: ClassicFacts,
  { topics, rackId }: ConsumerProtocolSubscription,
): MemberFacts {
  return {
    instanceId: member.groupInstanceId,
    rackId,
    clientId: member.clientId,
    clientHost: member.clientHost,
    subscribedTopicNames: [...new Set(topics)].sort(),
    subscribedTopicRegex: '',
    rebalanceTimeoutMs: member.rebalanceTimeoutMs,
    serverAssignor: null,
    classic,
  }
}

/** Returns the protocols that all members support, in the first member's order of preference. */
export function commonProtocols(offers: readonly (readonly MemberProtocol[])[]): string[] {
  const [first = [], ...others] = offers.map((protocols) => protocols.map(({ name }) => name))
  const supported = others.map((names) => new Set(names))
  return first.filter((name) => supported.every((names) => names.has(name)))
}
