import { ErrorCode, KafkaError } from '#protocol'
import type { GroupRules } from '../../config/like/rules/groups.ts'
import type { ShardHost } from '../coordinator/coordinator-shard.ts'
import { type Assignment, difference, isEmpty } from './assignment.ts'
import type { CurrentAssignment } from './consumer/reconciliation.ts'
import type { GroupRecord } from './group-records.ts'

/** The epoch of members that join before their group's first assignment. 0 would mean "join". */
export const FIRST_EPOCH = 1

/** Returns the group epoch after this one. As in Kafka, that of a new group is 2. */
export function epochAfter(epoch: number): number {
  return Math.max(epoch, FIRST_EPOCH) + 1
}

/**
 * Checks the epoch of a heartbeat. The previous epoch is accepted from a member that reports
 * nothing beyond its assignment, since the response with the new epoch may have been lost. Kafka
 * demands a report, but librdkafka sends none after a timeout.
 */
export function requireEpoch(
  { memberId, current }: { readonly memberId: string; readonly current: CurrentAssignment },
  { memberEpoch, owned }: { readonly memberEpoch: number; readonly owned: Assignment | undefined },
  rules: GroupRules,
): void {
  if (memberEpoch === current.memberEpoch) return
  const knewPrevious =
    memberEpoch === current.previousMemberEpoch && memberEpoch < current.memberEpoch
  const ownsNoMore =
    owned === undefined
      ? rules.takesPreviousEpochWithoutReport
      : isEmpty(difference(owned, current.assigned))
  if (knewPrevious && ownsNoMore) return
  throw new KafkaError(
    ErrorCode.FENCED_MEMBER_EPOCH,
    `Member ${memberId} has epoch ${current.memberEpoch}, not ${memberEpoch}; it must give up its partitions and rejoin.`,
  )
}

/** KIP-345: throws unless the member currently owns the instance id. */
export function requireInstance(
  holder: { readonly memberId: string } | undefined,
  memberId: string,
  instanceId: string,
): void {
  if (holder === undefined) {
    throw new KafkaError(ErrorCode.UNKNOWN_MEMBER_ID, `Instance id ${instanceId} is unknown.`)
  }
  if (holder.memberId === memberId) return
  throw new KafkaError(
    ErrorCode.FENCED_INSTANCE_ID,
    `Static member ${memberId} with instance id ${instanceId} was fenced by member ${holder.memberId}.`,
  )
}

/** The error for a member that joins with the instance id of a static member that has not left. */
export function unreleasedInstance(
  holder: { readonly memberId: string; readonly facts: { readonly instanceId: string | null } },
  memberId: string,
): KafkaError {
  return new KafkaError(
    ErrorCode.UNRELEASED_INSTANCE_ID,
    `Static member ${memberId} with instance id ${holder.facts.instanceId} cannot join: the instance id is held by member ${holder.memberId}.`,
  )
}

/**
 * The error for a member of a group that does not exist, after which it rejoins. Kafka returns
 * GROUP_ID_NOT_FOUND, which terminates Java consumers, and which librdkafka before 2.14.3 retries
 * forever.
 */
export function missingGroup(rules: GroupRules, groupId: string, memberId: string): KafkaError {
  if (rules.asksToRejoinMissingGroup) return unknownMember(groupId, memberId)
  return new KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} not found.`)
}

export function unknownMember(groupId: string, memberId: string): KafkaError {
  return new KafkaError(
    ErrorCode.UNKNOWN_MEMBER_ID,
    `Member ${memberId} is not a member of group ${groupId}.`,
  )
}

export function requirePlace(
  { type, members }: { readonly type: string; readonly members: ReadonlyMap<string, unknown> },
  maxSize: number,
): void {
  if (members.size < maxSize) return
  throw new KafkaError(
    ErrorCode.GROUP_MAX_SIZE_REACHED,
    `The ${type} group has reached its maximum capacity of ${maxSize} members.`,
  )
}

/**
 * Throws if a record does not fit into a batch. `what` names the part of the request that makes
 * records large.
 */
export function requireStorable(
  host: ShardHost<GroupRecord>,
  records: readonly GroupRecord[],
  what: string,
): void {
  if (records.every((record) => host.fits([record]))) return
  throw new KafkaError(ErrorCode.INVALID_REQUEST, `${what} is too large to be stored`)
}
