import { SerialQueue } from '../../base/serial-queue.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { MIB } from '../../config/keys/row.ts'
import type { Clock } from '../../env/env.ts'
import type { ClusterImage, TopicImage } from '../metadata/image.ts'
import type { MetadataStore } from '../metadata/metadata-store.ts'
import type { Partition } from '../replica/partition.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import { formerEpoch, knowsEndWithoutLeader, lastLedEpoch } from '../tiered/last-leader.ts'
import { generationOf } from '../tiered/owner.ts'
import { brokerPart } from './broker-part.ts'
import type { Content } from './format.ts'
import { BackupKeys } from './keys.ts'
import { isInBackup, LogPart } from './log-part.ts'
import { metadataPart } from './metadata-part.ts'
import { Upload } from './upload.ts'

export interface BackupUploadsOptions {
  /** The clock for intervals and deadlines. */
  readonly clock: Clock
  /** The clock for the times that are stored. */
  readonly wallClock: Clock
  readonly brokerId: number
  readonly config: BrokerConfig
  readonly metadata: MetadataStore
  readonly replicas: ReplicaManager
  /** False while this broker may have been fenced without its knowledge. */
  readonly isInTouch: () => boolean
}

/** The most memory that the records of all logs may take between their uploads. */
const MAX_KEPT_BYTES = 128 * MIB

/**
 * The parts of the backup that this broker uploads: its own, the logs that it leads, and the
 * metadata if it has the lowest id in service. So nodes that are only controllers need no bucket.
 */
export class BackupUploads {
  readonly keys: BackupKeys
  /** True once the broker stops. It then also uploads former parts that the bucket lacks. */
  isStopping = false
  readonly #options: BackupUploadsOptions
  readonly #ofBroker: Upload
  readonly #turns = new SerialQueue()
  #ofMetadata: Upload | undefined
  #ofLogs = new Map<string, Upload<LogPart>>()
  #image: ClusterImage | undefined
  #topics: readonly TopicImage[] = []

  constructor(options: BackupUploadsOptions) {
    const { clusterId, offset } = options.metadata.current
    this.#options = options
    this.keys = new BackupKeys(clusterId, generationOf(offset))
    const part = brokerPart(this.keys.broker(options.brokerId), options, (partition) =>
      this.#knowsEnd(partition),
    )
    this.#ofBroker = new Upload(part, options.clock)
  }

  /** True if this broker uploads the metadata, as of the last call of `current`. */
  get hasMetadata(): boolean {
    return this.#ofMetadata !== undefined
  }

  /** The logs that this broker uploads, as of the last call of `current`. */
  get logs(): LogPart[] {
    return [...this.#ofLogs.values()].map(({ part }) => part)
  }

  /** True if a transaction holds back a log that no other broker has led since this one. */
  get hasOpenTransaction(): boolean {
    return this.logs.some(({ partition }) => {
      const { lastStableOffset, highWatermark } = partition
      return lastStableOffset < highWatermark && this.#epochOf(partition) !== undefined
    })
  }

  current(): Upload[] {
    const { clock, metadata } = this.#options
    if (!this.#isFirstBroker()) this.#ofMetadata = undefined
    else this.#ofMetadata ??= new Upload(metadataPart(this.keys.metadata, metadata), clock)
    this.#followLeadership()
    const first = this.#ofMetadata === undefined ? [] : [this.#ofMetadata]
    return [...first, ...this.#ofLogs.values(), this.#ofBroker]
  }

  #isFirstBroker(): boolean {
    const { brokerId, metadata, isInTouch } = this.#options
    const inService = [...metadata.current.brokers.values()].filter(
      ({ fenced, inControlledShutdown }) => !fenced && !(this.isStopping && inControlledShutdown),
    )
    const firstId = Math.min(...inService.map((broker) => broker.brokerId))
    if (this.isStopping) return firstId === brokerId || inService.length === 0
    return isInTouch() && firstId === brokerId
  }

  /** Returns the leader epoch under which this broker backs up the partition, or undefined. */
  #epochOf(partition: Partition): number | undefined {
    const { metadata, brokerId } = this.#options
    if (partition.isComparing) return undefined
    if (this.isStopping) return lastLedEpoch(partition, metadata.current, brokerId)
    return partition.isLeader ? partition.leaderEpoch : undefined
  }

  #knowsEnd(partition: Partition): boolean {
    const { metadata, brokerId } = this.#options
    if (this.#epochOf(partition) !== undefined) return true
    if (!this.isStopping || partition.isComparing) return false
    return knowsEndWithoutLeader(partition, metadata.current, brokerId)
  }

  #followLeadership(): void {
    const { clock, wallClock, config, metadata, replicas } = this.#options
    if (this.#image !== metadata.current) {
      this.#image = metadata.current
      this.#topics = [...this.#image.topicsById.values()].filter((each) => isInBackup(each, config))
    }
    const shared = {
      metadata,
      clock: wallClock,
      turns: this.#turns,
      isStopping: () => this.isStopping,
    }
    let keptBytes = 0
    const before = this.#ofLogs
    this.#ofLogs = new Map()
    for (const { topicId, partitions } of this.#topics) {
      for (const index of partitions.keys()) {
        const partition = replicas.find(topicId, true, index)
        if (partition === undefined) continue
        const lastEpoch = this.#epochOf(partition)
        const epoch = lastEpoch ?? (this.isStopping ? formerEpoch(partition) : undefined)
        if (epoch === undefined) continue
        const key = this.keys.log(topicId, index)
        const known = before.get(key)
        const upload = known?.part.isOf(partition, epoch)
          ? known
          : new Upload(new LogPart(key, partition, epoch, shared), clock)
        if (this.isStopping) {
          upload.isCoveredBy = (stored) =>
            lastEpoch === undefined && stored.epoch > epoch
              ? stored.offset >= partition.lastStableOffset
              : isFurtherInLog(stored, partition)
        }
        this.#ofLogs.set(key, upload)
        if (keptBytes + upload.part.keptBytes > MAX_KEPT_BYTES) upload.part.forget()
        keptBytes += upload.part.keptBytes
      }
    }
  }
}

/** Reports whether an earlier leader knew more of this log to be committed than this replica does. */
function isFurtherInLog(
  { epoch, offset }: Pick<Content, 'epoch' | 'offset'>,
  { log, lastStableOffset }: Partition,
): boolean {
  return offset > lastStableOffset && offset <= log.logEndOffset && log.epochAt(offset - 1) <= epoch
}
