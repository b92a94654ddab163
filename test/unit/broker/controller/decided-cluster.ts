import { type MetadataRecord, ZERO_UUID } from '#protocol'
import {
  fenceRecords,
  roomRecords,
  unfenceRecords,
} from '../../../../src/broker/controller/broker-changes.ts'
import type { Decision } from '../../../../src/broker/controller/decision.ts'
import { decideRegistration } from '../../../../src/broker/controller/registration.ts'
import type { PartitionImage } from '../../../../src/broker/metadata/image.ts'
import { emptyImage, type MetadataImage } from '../../../../src/broker/metadata/metadata-image.ts'
import { applyRecords } from '../../../../src/broker/metadata/metadata-store.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { registration } from './fixtures.ts'

export const TOPIC = Buffer.alloc(16, 77).toString('base64url')

/**
 * Applies decisions to an image one after the other, like a controller, but without metadata log
 * and clock.
 */
export class DecidedCluster {
  readonly config: BrokerConfig
  image: MetadataImage = emptyImage(ZERO_UUID)

  constructor(settings: Record<string, string> = {}) {
    this.config = BrokerConfig.of({ 'min.insync.replicas': '2', ...settings })
  }

  apply<Response>({ records, response }: Decision<Response>): Response {
    if (records.length > 0) this.image = applyRecords(this.image, records, this.image.offset).image
    return response
  }

  write(...records: MetadataRecord[]): void {
    this.apply({ records, response: undefined })
  }

  /** Registers brokers and takes them into service. */
  withBrokers(...brokerIds: number[]): this {
    for (const brokerId of brokerIds) {
      this.apply(decideRegistration(this.image, this.config, registration(brokerId), false))
      this.unfence(brokerId)
    }
    return this
  }

  /**
   * Creates one topic with one partition. By default all replicas are in sync, and the first one is
   * the leader.
   */
  withPartition(replicas: readonly number[], change: Partial<PartitionImage> = {}): this {
    const { recovering = false, ...fields } = change
    this.write(
      { type: 'TopicRecord', name: 'a', topicId: TOPIC },
      {
        type: 'PartitionRecord',
        topicId: TOPIC,
        partitionIndex: 0,
        replicas,
        inSyncReplicas: replicas,
        leaderId: replicas[0]!,
        leaderEpoch: 5,
        partitionEpoch: 9,
        leaderRecoveryState: recovering ? 1 : 0,
        ...fields,
      },
    )
    return this
  }

  get partition(): PartitionImage {
    return this.image.topicsById.get(TOPIC)!.partitions[0]!
  }

  epochOf(brokerId: number): number {
    return this.image.brokers.get(brokerId)!.brokerEpoch
  }

  fence(...brokerIds: number[]): void {
    for (const brokerId of brokerIds) {
      this.write(...fenceRecords(this.image, this.config, this.image.brokers.get(brokerId)!))
    }
  }

  /** Toggles whether the brokers lack disk space. */
  changeRoom(...brokerIds: number[]): void {
    for (const brokerId of brokerIds) {
      this.write(...roomRecords(this.image, this.config, this.image.brokers.get(brokerId)!))
    }
  }

  unfence(...brokerIds: number[]): void {
    for (const brokerId of brokerIds) {
      this.write(...unfenceRecords(this.image, this.config, this.image.brokers.get(brokerId)!))
    }
  }
}
