import {
  type ControlRequestBody,
  type ControlResponse,
  type ControlResponseBody,
  ErrorCode,
  KafkaError,
  type ProduceResponsePartitionProduceResponse,
} from '#protocol'
import { type Clock, NetworkError } from '../../env/env.ts'
import type { MetadataView } from '../metadata/image.ts'
import { NODE_CLIENT_ID, type Peer } from '../peer/peer.ts'
import { LATEST } from './fetch/offset-lookup.ts'
import { ACKS_ALL } from './partition.ts'
import { AppendRequest } from './produce/append-request.ts'
import { senderInProcess } from './produce/checked-batch.ts'
import { appendChecked } from './produce/producer-checks.ts'
import type { ReplicaManager } from './replica-manager.ts'

/** A connection to another broker. */
export type OtherBroker = Pick<Peer, 'request' | 'control'>

export interface PartitionLeadersOptions {
  readonly clock: Clock
  readonly brokerId: number
  readonly metadata: MetadataView
  readonly replicas: ReplicaManager
  /** Returns a connection reserved for these requests, which reject with `NetworkError`. */
  readonly peer: (brokerId: number) => OtherBroker
}

/** A client's batch, with what its request says about it. */
export interface BatchToDeliver {
  readonly topic: string
  readonly index: number
  readonly records: Buffer
  readonly transactionalId: string | null
  readonly acks: number
}

const TIMEOUT_MS = 10_000
/** Produce v9 names topics, as this broker does, and all Ottla brokers support both versions. */
const PRODUCE_VERSION = 9
const LIST_OFFSETS_VERSION = 6
const CONSUMER = -1
const READ_UNCOMMITTED = 0

/** Reports whether a request with this client id comes from another broker. */
export function isSentByNode(clientId: string | null): boolean {
  return clientId?.startsWith(NODE_CLIENT_ID) === true
}

/** Lets the broker itself write to partitions and query them, wherever their leaders are. */
export class PartitionLeaders {
  readonly #options: PartitionLeadersOptions
  readonly #sender = senderInProcess('broker')

  constructor(options: PartitionLeadersOptions) {
    this.#options = options
  }

  /**
   * Resolves when the batch is committed. Rejects with `KafkaError`, or with `NetworkError` if the
   * result is unknown.
   */
  async append(topic: string, index: number, batch: Buffer): Promise<void> {
    const { replicas, brokerId, clock } = this.#options
    if (this.#leaderOf(topic, index) !== brokerId) {
      const sent = { topic, index, records: batch, transactionalId: null, acks: ACKS_ALL }
      throwErrorOf(await this.deliver(sent))
      return
    }
    const request = new AppendRequest(ACKS_ALL, TIMEOUT_MS, clock)
    const leader = replicas.leaderOf(topic, index)
    const append = await appendChecked(request, replicas.checks, leader, batch, this.#sender)
    await request.whenSettled()
    throwErrorOf(append)
  }

  /**
   * Sends a batch to the leader of its partition, over the network even if that is this broker.
   * Resolves to the leader's answer. Rejects with `KafkaError` if no leader is known, and with
   * `NetworkError` if the result is unknown.
   */
  async deliver({
    topic: name,
    index,
    records,
    transactionalId,
    acks,
  }: BatchToDeliver): Promise<ProduceResponsePartitionProduceResponse> {
    const { responses } = await this.#options.peer(this.#leaderOf(name, index)).request(
      'Produce',
      PRODUCE_VERSION,
      {
        transactionalId,
        acks,
        timeoutMs: TIMEOUT_MS,
        topicData: [{ name, partitionData: [{ index, records }] }],
      },
      2 * TIMEOUT_MS,
    )
    const response = responses[0]?.partitionResponses[0]
    if (response === undefined) {
      throw new NetworkError('EPROTO', 'unexpected response from the broker')
    }
    return response
  }

  /** Returns the partition's high watermark, or undefined while its leader cannot be asked. */
  async endOffsetOf(topicId: string, index: number): Promise<number | undefined> {
    const { replicas, brokerId, metadata, peer } = this.#options
    const topic = metadata.current.topicsById.get(topicId)
    const partition = topic?.partitions[index]
    if (topic === undefined || partition === undefined) return undefined
    const { leaderId } = partition
    if (leaderId === brokerId) return replicas.find(topicId, true, index)?.highWatermark
    if (leaderId === -1) return undefined
    try {
      const partitions = [{ partitionIndex: index, currentLeaderEpoch: -1, timestamp: LATEST }]
      const response = await peer(leaderId).request(
        'ListOffsets',
        LIST_OFFSETS_VERSION,
        {
          replicaId: CONSUMER,
          isolationLevel: READ_UNCOMMITTED,
          topics: [{ name: topic.name, partitions }],
        },
        TIMEOUT_MS,
      )
      const endOffset = response.topics[0]?.partitions[0]?.offset ?? -1
      return endOffset === -1 ? undefined : endOffset
    } catch (error) {
      if (error instanceof NetworkError) return undefined
      throw error
    }
  }

  /**
   * Sends a control message to the leader of a partition, or calls `locally` if that is this broker.
   * Resolves to undefined if the leader gives no answer.
   */
  async ask(
    topicId: string,
    index: number,
    request: ControlRequestBody,
    locally: () => Promise<ControlResponseBody>,
  ): Promise<ControlResponse | ControlResponseBody | undefined> {
    const { brokerId, metadata, peer } = this.#options
    const leaderId = metadata.current.topicsById.get(topicId)?.partitions[index]?.leaderId ?? -1
    if (leaderId === -1) return undefined
    try {
      return await (leaderId === brokerId ? locally() : peer(leaderId).control(request, TIMEOUT_MS))
    } catch (error) {
      if (error instanceof NetworkError || error instanceof KafkaError) return undefined
      throw error
    }
  }

  #leaderOf(name: string, index: number): number {
    const partition = this.#options.metadata.current.topicsByName.get(name)?.partitions[index]
    if (partition === undefined) throw new KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    if (partition.leaderId === -1) throw new KafkaError(ErrorCode.LEADER_NOT_AVAILABLE)
    return partition.leaderId
  }
}

function throwErrorOf(response: {
  readonly errorCode: number
  readonly errorMessage: string | null
}): void {
  // The cast is safe, because another broker has the same error codes.
  const errorCode = response.errorCode as ErrorCode
  if (errorCode !== ErrorCode.NONE) {
    throw new KafkaError(errorCode, response.errorMessage ?? undefined)
  }
}
