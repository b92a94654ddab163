import type { Assignment } from '../assignment.ts'
import type { StreamsGroupState } from './streams-group.ts'
import type { Endpoint, StreamsMemberFacts, Topology } from './streams-records.ts'
import type { StreamsStatus } from './streams-topics.ts'
import type { OffsetReport, ReportedOffsets } from './task-offsets.ts'

/** A StreamsGroupHeartbeat request. Null and undefined fields have not changed. */
export interface StreamsHeartbeatRequest extends OffsetReport {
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
  /** The application's topology, which a member sends only when it joins. */
  readonly topology: Topology | null
  readonly owned: Assignment | undefined
  readonly processId: string | null
  readonly userEndpoint: Endpoint | null
  readonly clientTags: StreamsMemberFacts['clientTags'] | null
  /** Epoch of the latest `endpoints` that the member has received. */
  readonly endpointEpoch: number
  /** Asks all members of the group to shut down. */
  readonly shutdownApplication: boolean
}

export interface StreamsHeartbeatResponse {
  readonly memberId: string
  readonly memberEpoch: number
  readonly heartbeatIntervalMs: number
  readonly status: readonly StreamsStatus[]
  /** The member's tasks, or undefined if the member has reported that it has them. */
  readonly tasks: Assignment | undefined
  readonly endpointEpoch: number
  /** The partitions behind each endpoint, or undefined if the member has the latest list. */
  readonly endpoints: readonly EndpointPartitions[] | undefined
}

/** The partitions that a process serves, for interactive queries. */
export interface EndpointPartitions {
  readonly endpoint: Endpoint
  readonly active: readonly TopicPartitions[]
  readonly standby: readonly TopicPartitions[]
}

export interface TopicPartitions {
  readonly topic: string
  readonly partitions: readonly number[]
}

export interface StreamsGroupDescription {
  readonly groupId: string
  readonly state: StreamsGroupState
  readonly epoch: number
  readonly assignmentEpoch: number
  /** The group's topology, or undefined before the first member has joined. */
  readonly topology: Topology | undefined
  readonly members: readonly StreamsMemberDescription[]
}

export interface StreamsMemberDescription extends StreamsMemberFacts, ReportedOffsets {
  readonly memberId: string
  readonly memberEpoch: number
  readonly assigned: Assignment
  readonly target: Assignment
}
