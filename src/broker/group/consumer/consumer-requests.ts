import type { Assignment } from '../assignment.ts'

/** A ConsumerGroupHeartbeat request. Null and undefined fields have not changed. */
export interface ConsumerHeartbeatRequest {
  readonly groupId: string
  readonly memberId: string
  /**
   * 0 to join, `LEAVES` or `STATIC_MEMBER_AWAY` to leave, otherwise the member epoch that the
   * client knows.
   */
  readonly memberEpoch: number
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** The rebalance timeout, or -1 if it has not changed since the previous heartbeat. */
  readonly rebalanceTimeoutMs: number
  readonly subscribedTopicNames: readonly string[] | null
  readonly subscribedTopicRegex: string | null
  readonly serverAssignor: string | null
  readonly owned: Assignment | undefined
  /** True if the client waits for a response only as long as its heartbeat interval. */
  readonly timesOutAtInterval?: boolean
  /**
   * Reports whether the client may describe a topic. Also used later, for new topics that match the
   * member's pattern.
   */
  readonly maySee: TopicFilter
}

export type TopicFilter = (topic: string) => boolean

export const LEAVES = -1
/** The member epoch with which a static member leaves, to return within its session timeout. */
export const STATIC_MEMBER_AWAY = -2

export interface ConsumerHeartbeatResponse {
  readonly memberId: string
  readonly memberEpoch: number
  readonly heartbeatIntervalMs: number
  /** The member's assignment, or undefined if the member has reported that it has it. */
  readonly assignment: Assignment | undefined
}

export interface ConsumerGroupDescription {
  readonly groupId: string
  readonly state: ConsumerGroupState
  readonly epoch: number
  readonly assignmentEpoch: number
  readonly assignorName: string
  readonly members: readonly ConsumerMemberDescription[]
}

export interface ConsumerMemberDescription {
  readonly memberId: string
  readonly isClassic: boolean
  readonly memberEpoch: number
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly subscribedTopicNames: readonly string[]
  /** The subscribed regular expression, or '' if there is none. */
  readonly subscribedTopicRegex: string
  /** The member's partitions, including those that it has yet to revoke. */
  readonly assigned: Assignment
  readonly target: Assignment
}

export type ConsumerGroupState = 'Empty' | 'Assigning' | 'Reconciling' | 'Stable'
