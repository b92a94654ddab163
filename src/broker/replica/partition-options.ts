import type { TopicConfig } from '../../config/topic-config.ts'
import type { FlushPolicy, Log } from '../log/log.ts'
import type { MirroredTopicImage } from '../metadata/image.ts'
import type { Replication } from './replication.ts'

export interface PartitionOptions<Partition> {
  readonly topic: string
  readonly index: number
  readonly topicId: string
  readonly internal: boolean
  readonly log: Log
  readonly config: () => TopicConfig
  readonly flushPolicy: () => FlushPolicy
  /** Reports whether all replicas are in the ISR. */
  readonly areAllInSync: () => boolean
  /** Returns the topic's mirror state, or undefined unless it is a copy from another cluster. */
  readonly mirrored?: () => MirroredTopicImage | undefined
  /** Returns the number of partitions of the topic. The default is 1. */
  readonly partitionCount?: () => number
  readonly replication: Replication
  /**
   * Called when the high watermark has advanced, or when parked fetches must check the partition
   * again for another reason.
   */
  readonly onProgress: (partition: Partition, isBehindAcks?: boolean) => void
}
