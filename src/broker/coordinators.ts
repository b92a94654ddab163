import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../config/internal-topics.ts'
import { LocalMarkers } from './api/local-markers.ts'
import { Groups } from './group/group-coordinator.ts'
import type { makeNode } from './node.ts'
import type { BrokerOptions } from './options.ts'
import { BrokerPeers } from './peer/broker-peers.ts'
import { InternalTopicStore } from './replica/internal-topic-store.ts'
import { PartitionLeaders } from './replica/partition-leaders.ts'
import { DeadLetters } from './share/dead-letters.ts'
import { ShareStates } from './share/share-coordinator.ts'
import { ShareReads } from './share/share-partition-manager.ts'
import { SharePartitions } from './share/share-partitions.ts'
import { ClusterCoordinators } from './txn/cluster-coordinators.ts'
import { ClusterMarkers } from './txn/cluster-markers.ts'
import { OtherBrokers } from './txn/other-brokers.ts'
import { Transactions } from './txn/transaction-coordinator.ts'

/** Creates the services for clients: groups, transactions and share groups. */
export function makeServices(
  options: BrokerOptions,
  { brokerId, metadata, brokerAt, replicas, controller }: ReturnType<typeof makeNode>,
) {
  const { env, config, connectionClock = env.clock } = options
  const { clock, random, logger } = env
  // Separate connections, so that requests that wait for replicas do not delay the others.
  const keepers = new BrokerPeers(brokerAt)
  const leaders = new BrokerPeers(brokerAt)
  const coordinators = new BrokerPeers(brokerAt)
  const shareStates = new ShareStates({
    clock,
    logger: logger.child({ room: 'share' }),
    config,
    metadata,
    store: new InternalTopicStore(SHARE_STATE_TOPIC, replicas, clock),
    brokerId,
    internalTopics: controller.topics,
    keeper: (id) => keepers.to(id),
  })
  const groups = new Groups({
    clock,
    random,
    logger: logger.child({ room: 'group' }),
    config,
    metadata,
    store: new InternalTopicStore(OFFSETS_TOPIC, replicas, clock),
    brokerId,
    internalTopics: controller.topics,
    shareStates,
  })
  const partitionLeaders = new PartitionLeaders({
    clock,
    brokerId,
    metadata,
    replicas,
    peer: (id) => leaders.to(id),
  })
  const shareReads = new ShareReads({
    clock,
    connectionClock,
    config,
    metadata,
    memory: replicas.fetchMemory,
    partitions: new SharePartitions({
      clock,
      logger: logger.child({ room: 'share' }),
      config,
      metadata,
      logs: replicas,
      states: shareStates,
      deadLetters: new DeadLetters({
        clock,
        config,
        topics: controller.topics,
        logger: logger.child({ room: 'share' }),
        metadata,
        sink: partitionLeaders,
      }),
    }),
  })
  const localMarkers = new LocalMarkers(replicas, groups, clock)
  const others = new OtherBrokers(
    (id) => {
      const peer = brokerAt(id)
      return { control: async (body, timeoutMs) => peer.current.control(body, timeoutMs) }
    },
    () => metadata.current.brokers.get(brokerId)?.brokerEpoch ?? -1,
  )
  const transactions = new Transactions({
    clock,
    logger: logger.child({ room: 'txn' }),
    config,
    metadata,
    store: new InternalTopicStore(TRANSACTIONS_TOPIC, replicas, clock),
    brokerId,
    internalTopics: controller.topics,
    producerIds: controller,
    destination: new ClusterMarkers({ brokerId, metadata, local: localMarkers, others }),
    transactionVersion: () => controller.finalizedFeatures().levels.get('transaction.version') ?? 0,
  })
  return {
    groups,
    transactions,
    coordinators: new ClusterCoordinators({ clock, brokerId, transactions, others }),
    localMarkers,
    shareReads,
    shareStates,
    partitionLeaders,
    coordinatorAt: (id: number) => coordinators.to(id),
  }
}
