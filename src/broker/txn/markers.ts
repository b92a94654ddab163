import { ErrorCode } from '#protocol'
import { Backoff } from '../../base/backoff.ts'
import type { Clock, Logger } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import type { MarkerToAppend } from '../coordinator/partition-store.ts'
import type { ClusterImage, MetadataView } from '../metadata/image.ts'
import type { Transaction } from './transaction.ts'
import type { PreparedTransaction } from './transaction-coordinator-shard.ts'

export interface MarkedPartition {
  readonly topic: string
  readonly partition: number
}

export function exists({ topicsByName }: ClusterImage, at: MarkedPartition): boolean {
  return topicsByName.get(at.topic)?.partitions[at.partition] !== undefined
}

/** The end of one transaction, for some of its partitions. */
export interface MarkersToWrite extends MarkerToAppend {
  readonly partitions: readonly MarkedPartition[]
}

/** Writes markers to the leaders of the partitions, wherever they are. */
export interface MarkerDestination {
  /**
   * Resolves to one code per partition, in order, once the markers are committed or refused. Never
   * rejects.
   */
  write(markers: MarkersToWrite): Promise<readonly ErrorCode[]>
}

export interface MarkerSenderOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly metadata: MetadataView
  readonly destination: MarkerDestination
}

/** Sends the markers of a decided transaction to all its partitions, for as long as that takes. */
export class MarkerSender {
  readonly #options: MarkerSenderOptions

  constructor(options: MarkerSenderOptions) {
    this.#options = options
  }

  /**
   * Resolves to true when every partition has its marker, and to false when this coordinator is no
   * longer responsible for it.
   */
  async send(prepared: PreparedTransaction): Promise<boolean> {
    const { transaction, isAbandoned } = prepared
    let partitions = partitionsOf(transaction)
    const backoff = new Backoff({ firstMs: 10, longestMs: 1_000 })
    for (;;) {
      // A partition that has been deleted needs no marker.
      partitions = partitions.filter((partition) =>
        exists(this.#options.metadata.current, partition),
      )
      if (partitions.length === 0) return !isAbandoned()
      const codes = await this.#options.destination.write(markersFor(prepared, partitions))
      if (isAbandoned()) return false
      if (codes.includes(ErrorCode.TRANSACTION_COORDINATOR_FENCED)) {
        this.#warn(transaction, 'a newer coordinator has ended the transaction')
        return false
      }
      partitions = partitions.filter((_, index) => !this.#isDone(transaction, codes[index]!))
      if (partitions.length === 0) return true
      await pause(this.#options.clock, backoff.next())
      if (isAbandoned()) return false
    }
  }

  #isDone(transaction: Transaction, code: ErrorCode): boolean {
    // The partition knows a later epoch of the producer, so the transaction has already ended
    // there.
    if (code === ErrorCode.INVALID_PRODUCER_EPOCH) {
      this.#warn(transaction, 'a partition refused the marker of an earlier epoch')
      return true
    }
    return code === ErrorCode.NONE
  }

  #warn({ transactionalId, producerId, producerEpoch }: Transaction, message: string): void {
    this.#options.logger.warn({ transactionalId, producerId, producerEpoch }, message)
  }
}

function partitionsOf({ partitions }: Transaction): MarkedPartition[] {
  return [...partitions].flatMap(([topic, indexes]) =>
    [...indexes].map((partition) => ({ topic, partition })),
  )
}

function markersFor(
  { transaction, coordinatorEpoch }: PreparedTransaction,
  partitions: readonly MarkedPartition[],
): MarkersToWrite {
  return {
    producerId: transaction.producerId,
    producerEpoch: transaction.producerEpoch,
    committed: transaction.state === 'PrepareCommit',
    coordinatorEpoch,
    transactionVersion: transaction.clientVersion,
    partitions,
  }
}
