import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../config/internal-topics.ts'
import { LocalMarkers } from './api/local-markers.ts'
import { GroupCoordinator } from './group/group-coordinator.ts'
import type { makeNode } from './node.ts'
import type { BrokerOptions } from './options.ts'
import { BrokerPeers } from './peer/broker-peers.ts'
import { InternalTopicStore } from './replica/internal-topic-store.ts'
import { PartitionLeaders } from './replica/partition-leaders.ts'
import { DeadLetters } from './share/dead-letters.ts'
import { LeaseManager } from './share/lease-manager.ts'
import { ShareCoordinator } from './share/share-coordinator.ts'
import { SharePartitionManager } from './share/share-partition-manager.ts'
import { SharePartitions } from './share/share-partitions.ts'
import { ClusterCoordinators } from './txn/cluster-coordinators.ts'
import { ClusterMarkers } from './txn/cluster-markers.ts'
import { OtherBrokers } from './txn/other-brokers.ts'
import { TransactionCoordinator } from './txn/transaction-coordinator.ts'

/** Creates the services for clients: groups, transactions and share groups. */
export function makeCoordinators(
  options: BrokerOptions,
  { brokerId, metadata, brokerAt, replicas, controller, clocks }: ReturnType<typeof makeNode>,
) {
  const { env, config, connectionClock = env.clock, clusterClock = env.clock } = options
  const { clock, random, logger } = env
  const expiryTimeMs = () => clocks.expiryTimeOf(brokerId)
  // Separate connections, so that requests that wait for replicas do not delay the others.
  const persisters = new BrokerPeers(brokerAt)
  const leaders = new BrokerPeers(brokerAt)
  const coordinators = new BrokerPeers(brokerAt)
  const internalTopics = controller.topics
  const ofCoordinators = {
    clock,
    retryClock: clusterClock,
    config,
    metadata,
    brokerId,
    internalTopics,
  }
  const shareCoordinator = new ShareCoordinator({
    ...ofCoordinators,
    logger: logger.child({ room: 'share' }),
    store: new InternalTopicStore(SHARE_STATE_TOPIC, replicas, clock),
    persister: (id) => persisters.to(id),
  })
  const groups = new GroupCoordinator({
    ...ofCoordinators,
    random,
    logger: logger.child({ room: 'group' }),
    store: new InternalTopicStore(OFFSETS_TOPIC, replicas, clock),
    shareCoordinator,
    expiryTimeMs,
  })
  const partitionLeaders = new PartitionLeaders({
    clock: clusterClock,
    brokerId,
    metadata,
    replicas,
    peer: (id) => leaders.to(id),
  })
  const partitions = new SharePartitions({
    clock,
    connectionClock,
    logger: logger.child({ room: 'share' }),
    config,
    metadata,
    logs: replicas,
    states: shareCoordinator,
    deadLetters: new DeadLetters({
      clock,
      config,
      topics: controller.topics,
      metadata,
      sink: partitionLeaders,
    }),
  })
  const ofReaders = { clock, connectionClock, metadata, memory: replicas.fetchMemory, partitions }
  const sharePartitionManager = new SharePartitionManager({ config, ...ofReaders })
  const localMarkers = new LocalMarkers(replicas, groups, clock)
  const others = new OtherBrokers(
    (id) => {
      const peer = brokerAt(id)
      return { control: async (body, timeoutMs) => peer.current.control(body, timeoutMs) }
    },
    () => metadata.current.brokers.get(brokerId)?.brokerEpoch ?? -1,
  )
  const transactions = new TransactionCoordinator({
    ...ofCoordinators,
    expiryTimeMs,
    logger: logger.child({ room: 'txn' }),
    store: new InternalTopicStore(TRANSACTIONS_TOPIC, replicas, clock),
    producerIds: controller,
    destination: new ClusterMarkers({ brokerId, metadata, local: localMarkers, others }),
    transactionVersion: () => controller.finalizedFeatures().levels.get('transaction.version') ?? 0,
  })
  return {
    groups,
    transactions,
    coordinators: new ClusterCoordinators({ clock: clusterClock, brokerId, transactions, others }),
    localMarkers,
    sharePartitionManager,
    leaseManager: new LeaseManager({ random, ...ofReaders }),
    shareCoordinator,
    partitionLeaders,
    coordinatorAt: (id: number) => coordinators.to(id),
  }
}
