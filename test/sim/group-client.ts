import type {
  ConsumerGroupHeartbeatResponse,
  ShareFetchRequestAcknowledgementBatchDraft,
  ShareFetchResponsePartitionData,
} from '#protocol'
import { type Address, Client, only, type Partition } from './client.ts'

const REBALANCE_TIMEOUT_MS = 8_000
/** Member epoch with which a member leaves its group. */
export const LEAVES = -1

/** A member of a group, in which the broker assigns the partitions of one topic. */
export interface Membership {
  readonly group: string
  readonly memberId: string
  readonly epoch: number
  readonly topic: string
  readonly topicId: string
}

export interface Beat {
  readonly errorCode: number
  readonly epoch: number
  /** Undefined if the assignment has not changed. */
  readonly assigned: readonly Partition[] | undefined
}

/**
 * A client with the requests of consumer group members (KIP-848) and share group members (KIP-932).
 */
export class GroupClient extends Client {
  /** Epoch of the next request in each share session, by port of the broker. */
  readonly #sessions = new Map<number, number>()

  /**
   * `owned` is undefined if nothing has changed since the last heartbeat, which is then as short as
   * possible.
   */
  async consumerHeartbeat(
    member: Membership,
    owned: readonly Partition[] | undefined,
  ): Promise<Beat> {
    const { group, memberId, epoch, topic, topicId } = member
    const partitions = owned?.map(({ index }) => index) ?? []
    const news = {
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      subscribedTopicNames: [topic],
      topicPartitions: partitions.length === 0 ? [] : [{ topicId, partitions }],
    }
    const request = {
      groupId: group,
      memberId,
      memberEpoch: epoch,
      ...(owned === undefined ? {} : news),
    }
    const response = await this.send('ConsumerGroupHeartbeat', 1, request, { group })
    return beatOf(response, topic)
  }

  async shareHeartbeat({ group, memberId, epoch, topic }: Membership): Promise<Beat> {
    const subscribedTopicNames = epoch === 0 ? [topic] : null
    const request = { groupId: group, memberId, memberEpoch: epoch, subscribedTopicNames }
    const response = await this.send('ShareGroupHeartbeat', 1, request, { group })
    return beatOf(response, topic)
  }

  /**
   * Acquires records of all partitions in the member's session with the leader of this one. Adds it
   * to the session.
   */
  async shareFetch(
    { group, memberId, topicId }: Membership,
    partition: Partition,
    maxWaitMs: number,
  ): Promise<{ errorCode: number; partitions: readonly ShareFetchResponsePartitionData[] }> {
    const partitions = [{ partitionIndex: partition.index, acknowledgementBatches: [] }]
    const reply = await this.#inSession(partition, (address, shareSessionEpoch) => {
      const request = {
        groupId: group,
        memberId,
        shareSessionEpoch,
        maxWaitMs,
        minBytes: 1,
        maxBytes: 64 * 1024,
        maxRecords: 20,
        batchSize: 20,
        topics: [{ topicId, partitions }],
        forgottenTopicsData: [],
      }
      return this.sendAt(address, 'ShareFetch', 2, request)
    })
    return {
      errorCode: reply.errorCode,
      partitions: reply.responses.flatMap((response) => response.partitions),
    }
  }

  /** Acknowledges records of one partition. */
  async shareAcknowledge(
    { group, memberId, topicId }: Membership,
    partition: Partition,
    acknowledgementBatches: readonly ShareFetchRequestAcknowledgementBatchDraft[],
  ): Promise<number> {
    const partitions = [{ partitionIndex: partition.index, acknowledgementBatches }]
    const response = await this.#inSession(partition, (address, shareSessionEpoch) => {
      const topics = [{ topicId, partitions }]
      const request = { groupId: group, memberId, shareSessionEpoch, topics }
      return this.sendAt(address, 'ShareAcknowledge', 2, request)
    })
    if (response.errorCode !== 0) return response.errorCode
    return only(only(response.responses).partitions).errorCode
  }

  /**
   * Sends the next request of a share session. After an error or a lost answer, a new session
   * begins.
   */
  async #inSession<A extends { readonly errorCode: number }>(
    partition: Partition,
    send: (address: Address, epoch: number) => Promise<A>,
  ): Promise<A> {
    const address = this.options.addressOf({ partition })
    const epoch = this.#sessions.get(address.port) ?? 0
    this.#sessions.delete(address.port)
    const response = await send(address, epoch)
    if (response.errorCode === 0) this.#sessions.set(address.port, epoch + 1)
    return response
  }
}

function beatOf(
  response: Pick<ConsumerGroupHeartbeatResponse, 'errorCode' | 'memberEpoch' | 'assignment'>,
  topic: string,
): Beat {
  const { errorCode, memberEpoch: epoch, assignment } = response
  const assigned = assignment?.topicPartitions.flatMap(({ partitions }) =>
    partitions.map((index) => ({ topic, index })),
  )
  return { errorCode, epoch, assigned }
}
