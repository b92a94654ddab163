import { ErrorCode } from '#protocol'
import type { MetadataView } from '../metadata/image.ts'
import type { MarkedPartition, MarkerDestination, MarkersToWrite } from './markers.ts'
import type { OtherBrokers } from './other-brokers.ts'

export interface ClusterMarkersOptions {
  readonly brokerId: number
  readonly metadata: MetadataView
  /** Writes to the partitions that this broker leads. */
  readonly local: MarkerDestination
  readonly others: OtherBrokers
}

/** Sends markers to the leaders of the partitions, according to the latest metadata. */
export class ClusterMarkers implements MarkerDestination {
  readonly #options: ClusterMarkersOptions

  constructor(options: ClusterMarkersOptions) {
    this.#options = options
  }

  async write(markers: MarkersToWrite): Promise<readonly ErrorCode[]> {
    const byLeader = Map.groupBy(markers.partitions, (partition) => this.#leaderOf(partition))
    const codes = new Map<MarkedPartition, ErrorCode>()
    const parts = [...byLeader].map(async ([leaderId, partitions]) => {
      const responses = await this.#writeTo(leaderId, { ...markers, partitions })
      for (const [index, partition] of partitions.entries()) codes.set(partition, responses[index]!)
    })
    await Promise.all(parts)
    return markers.partitions.map((partition) => codes.get(partition)!)
  }

  #leaderOf({ topic, partition }: MarkedPartition): number {
    const { topicsByName } = this.#options.metadata.current
    return topicsByName.get(topic)?.partitions[partition]?.leaderId ?? -1
  }

  async #writeTo(leaderId: number, markers: MarkersToWrite): Promise<readonly ErrorCode[]> {
    const { brokerId, local, others } = this.#options
    if (leaderId === brokerId) return local.write(markers)
    if (leaderId === -1) return markers.partitions.map(() => ErrorCode.NOT_LEADER_OR_FOLLOWER)
    return others.writeMarkers(leaderId, markers)
  }
}
