import {
  type ControlRequestBody,
  type ControlResponse,
  decodeControlResponse,
  ErrorCode,
  encodeControlRequest,
} from '#protocol'
import { BrokerError, errorOfLeader, throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { connectToLeader } from './leaders.ts'

/** Where the requests for the leases of a topic go. */
export interface LeaseRoutes {
  readonly clusterId: string
  readonly topic: string
  readonly topicId: string
  /** The leader's id by partition, or -1 for a partition without a leader. */
  readonly leaders: ReadonlyMap<number, number>
}

const NO_NODE = -1

/** Looks up the topic's leaders. Rejects with `BrokerError` if the topic does not exist. */
export async function leaseRoutes(client: KafkaClient, topic: string): Promise<LeaseRoutes> {
  const { clusterId, topics } = await client.metadata([topic])
  const [found] = topics
  if (found === undefined || found.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
    throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `there is no topic ${topic}`)
  }
  throwIfError(found)
  const leaders = new Map(found.partitions.map((each) => [each.partitionIndex, each.leaderId]))
  return { clusterId: clusterId ?? '', topic, topicId: found.topicId, leaders }
}

/** Sends a message of control.proto, which ApiVersions does not offer: it is for nodes only. */
export async function sendToLeader(
  client: KafkaClient,
  { clusterId, topic }: Pick<LeaseRoutes, 'clusterId' | 'topic'>,
  leader: number,
  request: ControlRequestBody,
): Promise<ControlResponse> {
  if (leader === NO_NODE) {
    throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, `a partition of ${topic} has no leader`)
  }
  const connection = await connectToLeader(client, leader)
  const message = encodeControlRequest(request, clusterId, NO_NODE)
  const timeoutMs = client.settings.requestTimeoutMs + (request.acquireLeases?.maxWaitMs ?? 0)
  const reply = await connection.requestIn(0, 'OttlaControl', { message }, timeoutMs)
  const response = decodeControlResponse(reply.message)
  if (response.errorCode) throw errorOfLeader(response.errorCode, response.errorMessage)
  return response
}
