import type { Assignment } from '../assignment.ts'
import type { ShareMemberFacts, StatefulTopic } from './share-records.ts'

/** A ShareGroupHeartbeat request. Member epoch 0 joins, -1 leaves. */
export interface ShareHeartbeatRequest {
  /** True if one of Ottla's own clients sent it, which some rules exempt. */
  readonly isOwn?: boolean
  readonly groupId: string
  readonly memberId: string
  readonly memberEpoch: number
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** The subscribed topics, or null if they have not changed since the previous heartbeat. */
  readonly subscribedTopicNames: readonly string[] | null
}

export interface ShareHeartbeatResponse {
  readonly memberId: string
  readonly memberEpoch: number
  readonly heartbeatIntervalMs: number
  /** The member's assignment, or undefined if the member already knows it. */
  readonly assignment: Assignment | undefined
}

export interface ShareGroupDescription {
  readonly groupId: string
  readonly state: 'Empty' | 'Stable'
  readonly epoch: number
  readonly assignmentEpoch: number
  readonly members: readonly ShareMemberDescription[]
}

export interface ShareMemberDescription extends ShareMemberFacts {
  readonly memberId: string
  readonly memberEpoch: number
  readonly assigned: Assignment
}

export interface SharePartitionKey {
  readonly groupId: string
  readonly topicId: string
  readonly partition: number
}

/** The position of a share group in a partition. */
export interface ShareProgress {
  readonly leaderEpoch: number
  /** The first offset that is not done yet, or -1 if the group has not read the partition. */
  readonly startOffset: number
  /** Number of records after the start offset that are already done. */
  readonly completeCount: number
}

/** Stores the delivery state of share groups, per partition. Methods reject with `KafkaError`. */
export interface SharePersister {
  /**
   * Creates the state, or resets it if the epoch is higher than the
   * current one. Start offset -1 stands for the group's configuration.
   */
  initialize(key: SharePartitionKey, stateEpoch: number, startOffset: number): Promise<void>
  /** Reads the position. `leaderEpoch` -1 leaves the stored leader epoch unchanged. */
  read(key: SharePartitionKey, leaderEpoch: -1): Promise<ShareProgress>
  delete(key: SharePartitionKey): Promise<void>
}

/** A new start offset for one partition, set by an administrator. */
export interface ShareStart {
  readonly topicId: string
  readonly topicName: string
  readonly partition: number
  readonly startOffset: number
}

/** Partitions of a topic whose state has to be created. */
export interface StartingTopic extends StatefulTopic {
  /** The offset at which to start, or -1 to let the group's configuration decide. */
  readonly startOffset: number
}

export function* partitionsIn(
  topics: readonly StatefulTopic[],
): Generator<{ readonly topicId: string; readonly partition: number }> {
  for (const { topicId, partitions } of topics) {
    for (const partition of partitions) yield { topicId, partition }
  }
}
