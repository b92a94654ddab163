import type { ReleaseFacts } from '../../config/like/facts.ts'

export interface NewTopic {
  readonly name: string
  /** The number of partitions, or -1 for `num.partitions`. */
  readonly partitionCount: number
  /** The number of replicas, or -1 for `default.replication.factor`. */
  readonly replicationFactor: number
  /** Manual replica assignments. If empty, the controller places the replicas. */
  readonly assignments: readonly {
    readonly partitionIndex: number
    readonly brokerIds: readonly number[]
  }[]
  readonly configs: readonly { readonly name: string; readonly value: string | null }[]
  /** The release of Kafka that must know the configs (`ottla.like`). */
  readonly release?: ReleaseFacts | undefined
}
