import { ErrorCode, KafkaError } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import {
  isInternalTopic,
  OFFSETS_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
} from '../../config/internal-topics.ts'
import type { NewTopic } from './new-topic.ts'

/** The brokers that could host the replicas. */
export interface ReplicaHolders {
  /** Number of registered brokers that are not cordoned, in service or not. */
  readonly brokerCount: number
  /** True for a single broker that others cannot join. */
  readonly isAlone: boolean
}

/**
 * Returns the settings with which the broker creates an internal topic. By default, the replication
 * factor is reduced to the number of brokers, so that groups work on a single node without
 * configuration. A configured factor is mandatory, as in Kafka: while a cluster is starting and has
 * fewer brokers, no topic is created that could be lost with one of them.
 */
export function internalTopic(
  name: string,
  config: BrokerConfig,
  { brokerCount, isAlone }: ReplicaHolders,
): NewTopic {
  const { partitionsKey, replicationKey } = settingsOf(name, config)
  const wanted = config.get(replicationKey)
  const isMeant = config.isSet(replicationKey) && !isAlone
  return {
    name,
    partitionCount: config.get(partitionsKey),
    replicationFactor: isMeant ? wanted : Math.max(1, Math.min(wanted, brokerCount)),
    assignments: [],
    configs: [],
  }
}

/** The size of topics created on demand. 0 stands for the setting of the controller. */
export interface TopicSize {
  readonly partitionCount: number
  readonly replicationFactor: number
}

/**
 * Returns the size that this node's configuration sets for a topic. A broker passes it to the
 * controller, as in Kafka, because a controller that is not a broker may have a configuration
 * without settings for topics.
 */
export function configuredSize(name: string, config: BrokerConfig): TopicSize {
  const { partitionsKey, replicationKey } = isInternalTopic(name)
    ? settingsOf(name, config)
    : ordinaryTopic
  return {
    partitionCount: config.isSet(partitionsKey) ? config.get(partitionsKey) : 0,
    replicationFactor: config.isSet(replicationKey) ? config.get(replicationKey) : 0,
  }
}

const ordinaryTopic = {
  partitionsKey: 'num.partitions',
  replicationKey: 'default.replication.factor',
} as const

/**
 * Returns the configs that a coordinator requires of its topic. They also apply,
 * unless overridden, when a client creates the topic. Empty for other topics.
 */
export function internalTopicConfigs(
  name: string,
  config: BrokerConfig,
): readonly (readonly [string, string])[] {
  return isInternalTopic(name) ? Object.entries(settingsOf(name, config).configs) : []
}

function settingsOf(name: string, config: BrokerConfig) {
  switch (name) {
    case OFFSETS_TOPIC:
      return {
        partitionsKey: 'offsets.topic.num.partitions' as const,
        replicationKey: 'offsets.topic.replication.factor' as const,
        configs: {
          'cleanup.policy': 'compact',
          'compression.type': 'producer',
          'segment.bytes': String(config.get('offsets.topic.segment.bytes')),
        },
      }
    case TRANSACTIONS_TOPIC:
      return {
        partitionsKey: 'transaction.state.log.num.partitions' as const,
        replicationKey: 'transaction.state.log.replication.factor' as const,
        configs: {
          'cleanup.policy': 'compact',
          'compression.type': 'uncompressed',
          'min.insync.replicas': String(config.get('transaction.state.log.min.isr')),
          'segment.bytes': String(config.get('transaction.state.log.segment.bytes')),
          'unclean.leader.election.enable': 'false',
        },
      }
    case SHARE_STATE_TOPIC:
      return {
        partitionsKey: 'share.coordinator.state.topic.num.partitions' as const,
        replicationKey: 'share.coordinator.state.topic.replication.factor' as const,
        configs: {
          'cleanup.policy': 'compact',
          'compression.type': 'producer',
          'min.insync.replicas': String(config.get('share.coordinator.state.topic.min.isr')),
          'segment.bytes': String(config.get('share.coordinator.state.topic.segment.bytes')),
          'unclean.leader.election.enable': 'false',
        },
      }
    default:
      throw new KafkaError(ErrorCode.INVALID_TOPIC_EXCEPTION, `${name} is not an internal topic`)
  }
}
