import { ErrorCode, KafkaError, type MetadataRecord } from '#protocol'
import type { PartitionImage, TopicImage } from '../../../../src/broker/metadata/image.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import type {
  PartitionAlteration,
  PartitionAltered,
} from '../../../../src/broker/metadata/partition-alteration.ts'
import { topicRecords } from '../../topic-records.ts'
import { topicIdOf } from './world.ts'

export interface CommittedBatch {
  readonly records: readonly MetadataRecord[]
  readonly baseOffset: number
}

/**
 * A controller that never fails. Its decisions are committed at once, and the test determines when
 * brokers learn of them. It follows the rules of the real one, but elects no replica from the ELR:
 * the last in-sync replica stays in the ISR.
 */
export class ScriptedController {
  readonly store = new MetadataStore('cluster')
  readonly batches: CommittedBatch[] = []
  onCommit: () => void = () => undefined
  /** Default of `min.insync.replicas` in its own configuration. */
  minInSync = 1
  #nextOffset = 0
  #nextTopic = 1

  constructor() {
    this.store.announce()
  }

  commit(...records: MetadataRecord[]): void {
    if (records.length === 0) return
    this.batches.push({ records, baseOffset: this.#nextOffset })
    this.store.committed(records, this.#nextOffset)
    this.#nextOffset += records.length
    this.onCommit()
  }

  topic(name: string): TopicImage {
    const topic = this.store.current.topicsByName.get(name)
    if (topic === undefined) throw new Error(`no topic ${name}`)
    return topic
  }

  partition(name: string, index = 0): PartitionImage {
    return this.topic(name).partitions[index]!
  }

  /** `replicas` lists the replicas of each partition, the leader first. */
  create(name: string, replicas: readonly number[][], configs: Record<string, string> = {}): void {
    const topicId = topicIdOf(this.#nextTopic++)
    const records = topicRecords(name, topicId, replicas, { configs })
    this.commit(...records)
  }

  delete(name: string): void {
    this.commit({ type: 'RemoveTopicRecord', topicId: this.topic(name).topicId })
  }

  change(name: string, index: number, change: Partial<PartitionImage>): void {
    const { topicId } = this.topic(name)
    const { leaderId, inSyncReplicas, replicas, addingReplicas, elr, recovering } = change
    this.commit({
      type: 'PartitionChangeRecord',
      topicId,
      partitionIndex: index,
      ...(leaderId === undefined ? {} : { leaderId }),
      ...(inSyncReplicas === undefined ? {} : { inSyncReplicas: [...inSyncReplicas] }),
      ...(replicas === undefined ? {} : { replicas: [...replicas] }),
      ...(addingReplicas === undefined ? {} : { addingReplicas: [...addingReplicas] }),
      ...(elr === undefined ? {} : { elr: [...elr] }),
      ...(recovering === undefined ? {} : { leaderRecoveryState: recovering ? 1 : 0 }),
    })
  }

  /**
   * Registers a broker that has (re)started. If `unclean` is true it may have lost records, so it
   * leaves every ISR of which it is not the last member.
   */
  register(brokerId: number, { unclean }: { readonly unclean: boolean }): void {
    const known = this.store.current.brokers.has(brokerId)
    if (unclean && known) this.fence(brokerId)
    this.commit(registration(brokerId, false))
    this.#elect()
  }

  /** Called when the session of the broker has ended. */
  fence(brokerId: number): void {
    const broker = this.store.current.brokers.get(brokerId)
    if (broker === undefined) return
    this.commit({ ...registration(brokerId, true), brokerEpoch: broker.brokerEpoch })
    this.#elect()
  }

  isUp(brokerId: number): boolean {
    return this.store.current.brokers.get(brokerId)?.fenced === false
  }

  /** Elects the first in-sync replica that is up. */
  #elect(): void {
    for (const topic of this.store.current.topicsById.values()) {
      for (const [index, partition] of topic.partitions.entries()) {
        const { replicas, inSyncReplicas, leaderId } = partition
        const living = inSyncReplicas.filter((member) => this.isUp(member))
        const staying = living.length === 0 ? inSyncReplicas.slice(0, 1) : living
        const leader = replicas.find((replica) => living.includes(replica)) ?? -1
        const isSame = leader === leaderId || living.includes(leaderId)
        if (isSame && staying.length === inSyncReplicas.length) continue
        this.change(topic.name, index, {
          inSyncReplicas: staying,
          ...(isSame ? {} : { leaderId: leader }),
        })
      }
    }
  }

  alterPartition(
    brokerId: number,
    brokerEpoch: number,
    partitions: readonly PartitionAlteration[],
  ): PartitionAltered[] {
    if (this.store.current.brokers.get(brokerId)?.brokerEpoch !== brokerEpoch) {
      throw new KafkaError(ErrorCode.STALE_BROKER_EPOCH)
    }
    return partitions.map((alteration) => this.#alter(brokerId, alteration))
  }

  #alter(brokerId: number, alteration: PartitionAlteration): PartitionAltered {
    const topic = this.store.current.topicsById.get(alteration.topicId)
    const before = topic?.partitions[alteration.index]
    if (topic === undefined || before === undefined) return refused(ErrorCode.UNKNOWN_TOPIC_ID)
    const errorCode = this.#refusal(brokerId, before, alteration)
    if (errorCode !== ErrorCode.NONE) return refused(errorCode)
    const inSyncReplicas = alteration.newIsr.map((member) => member.brokerId)
    const { lacking } = alteration
    const minInSync = Number(topic.configs.get('min.insync.replicas') ?? this.minInSync)
    const isEnough = inSyncReplicas.length >= minInSync
    const left = isEnough ? [] : [...new Set([...before.elr, ...before.inSyncReplicas])]
    this.change(topic.name, alteration.index, {
      inSyncReplicas,
      elr: left.filter((id) => id !== lacking && !inSyncReplicas.includes(id)),
      ...(lacking === brokerId ? { leaderId: inSyncReplicas[0] ?? -1 } : {}),
    })
    const { leaderId, leaderEpoch, partitionEpoch } = this.partition(topic.name, alteration.index)
    return { errorCode, leaderId, leaderEpoch, partitionEpoch, inSyncReplicas }
  }

  #refusal(brokerId: number, before: PartitionImage, alteration: PartitionAlteration): ErrorCode {
    if (alteration.leaderEpoch < before.leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH
    if (brokerId !== before.leaderId) return ErrorCode.INVALID_REQUEST
    if (alteration.partitionEpoch < before.partitionEpoch) return ErrorCode.INVALID_UPDATE_VERSION
    for (const { brokerId: member, brokerEpoch } of alteration.newIsr) {
      const broker = this.store.current.brokers.get(member)
      const isStale = brokerEpoch !== -1 && brokerEpoch !== broker?.brokerEpoch
      if (broker === undefined || broker.fenced || isStale) return ErrorCode.INELIGIBLE_REPLICA
    }
    return ErrorCode.NONE
  }
}

function registration(brokerId: number, fenced: boolean) {
  const incarnationId = topicIdOf(200 + brokerId)
  const type = 'RegisterBrokerRecord'
  return {
    type,
    brokerId,
    brokerEpoch: undefined,
    incarnationId,
    rack: `rack-${brokerId}`,
    fenced,
  } as const
}

function refused(errorCode: ErrorCode): PartitionAltered {
  return { errorCode, leaderId: -1, leaderEpoch: -1, partitionEpoch: -1, inSyncReplicas: [] }
}
