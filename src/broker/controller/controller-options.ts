import type { MetadataRecord } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Clock, Logger, Random } from '../../env/env.ts'
import type { OwnTopic } from '../coordinator/internal-topics.ts'
import type { MetadataStore } from '../metadata/metadata-store.ts'
import type { AdaptiveTimeouts } from '../quorum/adaptive-timeouts.ts'
import type { LastLeader } from '../quorum/last-leader.ts'
import type { MetadataLog } from '../quorum/metadata-log.ts'
import type { BrokerPresence } from './broker-presence.ts'
import type { TopicSize } from './internal-topic-settings.ts'
import type { PartitionsReady } from './partitions-ready.ts'

export interface ControllerOptions {
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly config: BrokerConfig
  readonly brokerId: number
  readonly metadataLog: MetadataLog
  readonly lastLeader?: LastLeader
  readonly timeouts?: AdaptiveTimeouts | undefined
  readonly store: MetadataStore
  readonly partitions: PartitionsReady
  /** The interface to the active controller when it runs on another node. */
  readonly remote?: RemoteController | undefined
  /** Checks whether the processes of other brokers run. A cluster of one broker has none. */
  readonly presence?: BrokerPresence | undefined
  /** True if a disk of this node takes `Orders-0` and `orders-0` for the same folder. */
  readonly ignoresCase?: boolean
  /** Additional records of a new cluster, as written by `kafka-storage format`. */
  readonly firstRecords?: () => readonly MetadataRecord[]
}

/**
 * Sends requests to the active controller on another node. Its methods reject with `KafkaError` or
 * `NetworkError`.
 */
export interface RemoteController {
  /** Resolves to the first id of a block of `PRODUCER_ID_BLOCK_SIZE`. */
  allocateProducerIds(): Promise<number>
  /** Resolves when all attempts have ended, and this broker has applied their results. */
  createTopicsOnDemand(names: readonly string[], size: TopicSize): Promise<void>
  createOwnTopics(topics: readonly OwnTopic[]): Promise<ReadonlyMap<string, string>>
}
