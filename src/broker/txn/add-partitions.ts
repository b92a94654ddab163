import type { ErrorCode } from '#protocol'
import type { ProducerIdentity } from './epochs.ts'
import type { MarkedPartition } from './markers.ts'

/**
 * The request that a partition leader sends to the transaction coordinator before it accepts the
 * first write of a transaction to these partitions.
 */
export interface JoinRequest extends ProducerIdentity {
  readonly transactionalId: string
  /**
   * True if the client has already added the partitions, which the coordinator then confirms. False
   * if the write itself adds the partitions to the transaction (KIP-890).
   */
  readonly verifyOnly: boolean
  readonly partitions: readonly MarkedPartition[]
}

export interface Coordinators {
  /** Returns one code per partition, in order. Never rejects. */
  join(request: JoinRequest): Promise<readonly ErrorCode[]>
}
