import { ErrorCode } from '#protocol'
import { assert } from '../../../base/assert.ts'
import { keepNewest } from '../../../base/keep-newest.ts'
import { baseSequenceOf, producerEpochOf, producerIdOf } from '../../../records/batch.ts'

/**
 * A query to the coordinator: does the partition belong to the transaction whose first batch has
 * arrived here (KIP-890)?
 */
export class Verification {
  readonly producerId: number
  readonly producerEpoch: number
  /**
   * True if each transaction has its own epoch (KIP-890), so that its first batch here must have
   * sequence 0.
   */
  readonly beginsAtZero: boolean
  /** True once the coordinator has confirmed that the partition belongs to the transaction. */
  verified = false
  /**
   * True if the partition has had another leader since, which may have written the marker of the
   * transaction.
   */
  outdated = false

  constructor(producerId: number, producerEpoch: number, beginsAtZero: boolean) {
    this.producerId = producerId
    this.producerEpoch = producerEpoch
    this.beginsAtZero = beginsAtZero
  }
}

/** The most producers of a partition whose unverified batch is remembered. */
const MAX_UNVERIFIED = 100

/** A place in the queue of a producer's batches that wait for verification. */
export interface Turn {
  /** Resolves when all earlier batches are done; undefined if there are none. */
  readonly come: Promise<void> | undefined
  done(): void
}

/**
 * Admits transactional batches to a log only while their transaction is open there, or if the
 * coordinator has just confirmed that the partition belongs to it. Each query has its own object,
 * which the marker of its transaction voids: a late response about an earlier transaction admits
 * nothing.
 */
export class Verifications {
  readonly #current = new Map<number, Verification>()
  /** For each producer id, a promise that resolves when its last queued batch is done. */
  readonly #queues = new Map<number, Promise<void>>()
  /** For each producer id, the lowest batch that was not verified. Only `ottla.like` notes it. */
  #unverified: Map<number, { readonly epoch: number; readonly sequence: number }> | undefined

  /** Reports whether batches of the producer are waiting, which later ones must not overtake. */
  isQueued(producerId: number): boolean {
    return this.#queues.size > 0 && this.#queues.has(producerId)
  }

  queue(producerId: number): Turn {
    const come = this.#queues.get(producerId)
    const { promise: last, resolve: done } = Promise.withResolvers<void>()
    this.#queues.set(producerId, last)
    return {
      come,
      done: () => {
        if (this.#queues.get(producerId) === last) this.#queues.delete(producerId)
        done()
      },
    }
  }

  begin(producerId: number, producerEpoch: number, beginsAtZero: boolean): Verification {
    const verification = new Verification(producerId, producerEpoch, beginsAtZero)
    assert(!this.#current.has(producerId), 'one question at a time about a producer')
    this.#current.set(producerId, verification)
    return verification
  }

  end(verification: Verification): void {
    const { producerId } = verification
    if (this.#current.get(producerId) === verification) this.#current.delete(producerId)
  }

  /**
   * Returns the reason to refuse the first batch that a transaction writes here, or NONE.
   * `knownEpoch` is the latest epoch of the producer in the log, or -1.
   */
  refusalOf(batch: Buffer, knownEpoch: number): ErrorCode {
    const producerEpoch = producerEpochOf(batch, 0)
    // The epoch is checked first, since a fenced producer must receive exactly this error.
    if (producerEpoch < knownEpoch) return ErrorCode.INVALID_PRODUCER_EPOCH
    const verification = this.#current.get(producerIdOf(batch, 0))
    if (verification?.outdated) return ErrorCode.NOT_LEADER_OR_FOLLOWER
    if (!verification?.verified || verification.producerEpoch !== producerEpoch) {
      return ErrorCode.INVALID_TXN_STATE
    }
    // The log accepts any sequence from an unknown producer, even if an earlier batch was refused
    // and is still to be retried.
    const isAhead = knownEpoch === -1 && verification.beginsAtZero && baseSequenceOf(batch, 0) > 0
    return isAhead ? ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER : ErrorCode.NONE
  }

  /**
   * Reports whether a verified batch has a higher sequence than one that failed its verification,
   * which Kafka refuses. Must be called with each batch that was to be verified.
   */
  overtakesUnverified(batch: Buffer, isVerified: boolean): boolean {
    const [producerId, epoch] = [producerIdOf(batch, 0), producerEpochOf(batch, 0)]
    const sequence = baseSequenceOf(batch, 0)
    this.#unverified ??= new Map()
    const lowest = this.#unverified.get(producerId)
    const isAhead = lowest !== undefined && epoch <= lowest.epoch && sequence > lowest.sequence
    if (isAhead) return isVerified
    if (isVerified) this.#unverified.delete(producerId)
    else keepNewest(this.#unverified.set(producerId, { epoch, sequence }), MAX_UNVERIFIED)
    return false
  }

  /**
   * Called when a marker of the producer is appended. Verifications of transactions from
   * `nextEpoch` on remain valid.
   */
  void(producerId: number, nextEpoch: number): void {
    this.#unverified?.delete(producerId)
    const verification = this.#current.get(producerId)
    if (verification !== undefined && verification.producerEpoch < nextEpoch) this.end(verification)
  }

  /** Called when this broker stops leading the partition. */
  outdate(): void {
    for (const verification of this.#current.values()) verification.outdated = true
  }
}
