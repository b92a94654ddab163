import { ErrorCode, KafkaError } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { isInternalTopic } from '../../config/internal-topics.ts'
import { isStorableText } from '../coordinator/storable-text.ts'
import { refuseTopicName } from '../metadata/topic-name.ts'
import {
  type ConsumerHeartbeatRequest,
  LEAVES,
  STATIC_MEMBER_AWAY,
} from './consumer/consumer-requests.ts'
import { MAX_INSTANCE_ID_BYTES, MAX_SUBSCRIPTION_LENGTH } from './limits.ts'
import type { ShareHeartbeatRequest } from './share/share-requests.ts'
import type { StreamsHeartbeatRequest } from './streams/streams-requests.ts'
import { topicsOf } from './streams/streams-topics.ts'

// Each function throws `KafkaError` if the heartbeat is invalid, whatever the state of its group.

export function requireValidConsumerHeartbeat(
  request: ConsumerHeartbeatRequest,
  config: BrokerConfig,
): void {
  if (!config.get('group.coordinator.rebalance.protocols').includes('consumer')) {
    throw new KafkaError(
      ErrorCode.UNSUPPORTED_VERSION,
      'The consumer group protocol is not enabled (group.coordinator.rebalance.protocols).',
    )
  }
  const { groupId, memberId, memberEpoch, instanceId, rackId, serverAssignor } = request
  demand(groupId !== '', "GroupId can't be empty.")
  demand(isStorableText(groupId), 'GroupId is too long.')
  demand(memberId !== '', "MemberId can't be empty.")
  demand(isStorableText(memberId), 'MemberId is too long.')
  demand(instanceId !== '', "InstanceId can't be empty.")
  demand(
    instanceId === null || Buffer.byteLength(instanceId) <= MAX_INSTANCE_ID_BYTES,
    'InstanceId is too long.',
  )
  demand(rackId !== '', "RackId can't be empty.")
  demand(memberEpoch >= STATIC_MEMBER_AWAY, 'MemberEpoch is invalid.')
  demand(
    memberEpoch !== STATIC_MEMBER_AWAY || instanceId !== null,
    "InstanceId can't be null when a static member leaves for a while.",
  )
  requireShortSubscription(request.subscribedTopicNames)
  if (memberEpoch === 0) requireValidConsumerJoin(request)
  demand(request.rebalanceTimeoutMs >= -1, 'RebalanceTimeoutMs is invalid.')
  const offered: readonly string[] = config.get('group.consumer.assignors')
  if (serverAssignor !== null && !offered.includes(serverAssignor)) {
    throw new KafkaError(
      ErrorCode.UNSUPPORTED_ASSIGNOR,
      `ServerAssignor ${serverAssignor} is not supported. Supported assignors: ${offered.join(', ')}.`,
    )
  }
}

function requireValidConsumerJoin(request: ConsumerHeartbeatRequest): void {
  const { rebalanceTimeoutMs, owned, subscribedTopicNames, subscribedTopicRegex } = request
  demand(rebalanceTimeoutMs !== -1, 'RebalanceTimeoutMs must be provided in first request.')
  demand(owned?.size === 0, 'TopicPartitions must be empty when (re-)joining.')
  demand(
    subscribedTopicNames !== null || subscribedTopicRegex !== null,
    'Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.',
  )
}

export function requireValidShareHeartbeat(request: ShareHeartbeatRequest): void {
  const { groupId, memberId, memberEpoch, rackId, subscribedTopicNames } = request
  demand(groupId !== '' && isStorableText(groupId), 'GroupId is empty or too long.')
  demand(memberId !== '' && isStorableText(memberId), 'MemberId is empty or too long.')
  demand(rackId !== '' && isStorableText(rackId ?? ''), 'RackId is empty or too long.')
  demand(isStorableText(request.clientId), 'ClientId is too long.')
  demand(memberEpoch >= LEAVES, 'MemberEpoch is invalid.')
  demand(
    memberEpoch !== 0 || (subscribedTopicNames?.length ?? 0) > 0,
    'SubscribedTopicNames must be set in first request.',
  )
  requireShortSubscription(subscribedTopicNames)
}

function requireShortSubscription(names: readonly string[] | null): void {
  const length = names?.reduce((sum, name) => sum + name.length, 0) ?? 0
  demand(length <= MAX_SUBSCRIPTION_LENGTH, 'SubscribedTopicNames is too long.')
}

export function requireValidStreamsHeartbeat(request: StreamsHeartbeatRequest): void {
  const { groupId, memberId, memberEpoch, instanceId, rackId, processId, userEndpoint } = request
  const texts = { groupId, memberId, rackId, processId, host: userEndpoint?.host ?? null }
  demand(groupId !== '', "GroupId can't be empty.")
  demand(memberId !== '', "MemberId can't be empty.")
  demand(instanceId !== '', "InstanceId can't be empty.")
  demand(Buffer.byteLength(instanceId ?? '') <= MAX_INSTANCE_ID_BYTES, 'InstanceId is too long.')
  demand(rackId !== '', "RackId can't be empty.")
  for (const [name, text] of Object.entries({ ...texts, clientId: request.clientId })) {
    demand(text === null || isStorableText(text), `${name} is too long.`)
  }
  demand(memberEpoch >= STATIC_MEMBER_AWAY, 'MemberEpoch is invalid.')
  demand(memberEpoch !== STATIC_MEMBER_AWAY || instanceId !== null, "InstanceId can't be null.")
  if (memberEpoch === 0) requireValidStreamsJoin(request)
  else demand(request.topology === null, 'Topology can only be provided when (re-)joining.')
}

function requireValidStreamsJoin({
  rebalanceTimeoutMs,
  owned,
  topology,
}: StreamsHeartbeatRequest): void {
  demand(rebalanceTimeoutMs >= 0, 'RebalanceTimeoutMs must be provided in first request.')
  demand(owned?.size === 0, 'Tasks must be empty when (re-)joining.')
  demand(topology !== null, 'Topology must be non-null when (re-)joining.')
  for (const subtopology of topology?.subtopologies ?? []) {
    const { sourceTopicRegex, stateChangelogTopics } = subtopology
    for (const name of topicsOf(subtopology)) requireUsableTopic(name)
    // Patterns are refused, as in Kafka 4.3. Kafka Streams resolves them itself.
    demand(
      sourceTopicRegex.length === 0,
      'Regular expressions for source topics are not supported.',
    )
    const fixed = stateChangelogTopics.find(({ partitions }) => partitions !== 0)
    if (fixed === undefined) continue
    throw new KafkaError(
      ErrorCode.STREAMS_INVALID_TOPOLOGY,
      `Changelog topic ${fixed.name} must have an undefined partition count, but it is set to ${fixed.partitions}.`,
    )
  }
}

function requireUsableTopic(name: string): void {
  const reason = isInternalTopic(name) ? 'it is internal to the broker' : refuseTopicName(name)
  if (reason === undefined) return
  throw new KafkaError(
    ErrorCode.STREAMS_INVALID_TOPOLOGY,
    `Topic ${name} cannot be used: ${reason}.`,
  )
}

function demand(isFulfilled: boolean, message: string): void {
  if (!isFulfilled) throw new KafkaError(ErrorCode.INVALID_REQUEST, message)
}
