import { ErrorCode, KafkaError } from '#protocol'
import {
  isEpochUsedUp,
  LAST_EPOCH,
  NO_PARTITIONS,
  NO_PRODUCER_EPOCH,
  NO_PRODUCER_ID,
  type Transaction,
} from './transaction.ts'

/** The id and epoch of a producer that asks for a new epoch; -1 and -1 if it has none. */
export interface ProducerIdentity {
  readonly producerId: number
  readonly producerEpoch: number
}

type Epochs = Pick<Transaction, 'producerId' | 'producerEpoch' | 'lastProducerEpoch'>

/**
 * Reports whether the producer has used up its epochs and already uses the id that takes effect
 * when its last transaction is complete.
 */
export function isNext({ nextProducerId }: Transaction, { producerId }: ProducerIdentity): boolean {
  return producerId !== NO_PRODUCER_ID && producerId === nextProducerId
}

/** Throws PRODUCER_FENCED if another producer has taken over the transactional id (KIP-360). */
export function requireNotReplaced(current: Transaction, requested: ProducerIdentity): void {
  const { producerId, producerEpoch } = requested
  if (producerId === NO_PRODUCER_ID || producerId === current.producerId) return
  // The producer has used up its epochs, and may not know its new id yet.
  if (producerId === current.previousProducerId && isEpochUsedUp(producerEpoch)) return
  throw new KafkaError(ErrorCode.PRODUCER_FENCED)
}

/** Reports whether the producer needs a new id, because its epochs are used up. */
export function needsNewProducerId(current: Transaction, requested: ProducerIdentity): boolean {
  const { producerEpoch, lastProducerEpoch } = current
  if (!isEpochUsedUp(producerEpoch)) return false
  if (requested.producerId === NO_PRODUCER_ID || requested.producerEpoch === producerEpoch)
    return true
  // A transaction that timed out in the last usable epoch has moved to `LAST_EPOCH`, which no
  // producer may have.
  return producerEpoch === LAST_EPOCH && requested.producerEpoch === lastProducerEpoch
}

/**
 * Returns the next id and epochs. Undefined for the retry of a request whose response was lost,
 * which gets the current ones.
 */
export function nextEpochs(
  current: Transaction,
  requested: ProducerIdentity,
  newProducerId: number | undefined,
): Epochs | undefined {
  const isKnown = requested.producerId !== NO_PRODUCER_ID
  const { producerEpoch, lastProducerEpoch } = current
  if (newProducerId !== undefined) {
    return {
      producerId: newProducerId,
      producerEpoch: 0,
      lastProducerEpoch: isKnown ? requested.producerEpoch : NO_PRODUCER_EPOCH,
    }
  }
  if (!isKnown) return bumped(current, NO_PRODUCER_EPOCH)
  if (requested.producerEpoch === producerEpoch) return bumped(current, producerEpoch)
  if (requested.producerEpoch === lastProducerEpoch) return undefined
  throw new KafkaError(ErrorCode.PRODUCER_FENCED)
}

function bumped({ producerId, producerEpoch }: Transaction, lastProducerEpoch: number): Epochs {
  return { producerId, producerEpoch: producerEpoch + 1, lastProducerEpoch }
}

/** Returns the transaction in the state Empty, with the id and epoch of its next producer. */
export function ready(
  current: Transaction,
  { producerId, producerEpoch, lastProducerEpoch }: Epochs,
  timeoutMs: number,
  nowMs: number,
): Transaction {
  return {
    ...current,
    producerId,
    producerEpoch,
    lastProducerEpoch,
    previousProducerId: current.producerId,
    state: 'Empty',
    timeoutMs,
    partitions: NO_PARTITIONS,
    startMs: -1,
    lastUpdateMs: nowMs,
  }
}

/**
 * Returns the transaction in PrepareAbort, with a higher epoch that fences its producer. Because
 * the epoch is bumped, the transaction ends by version 2 of the protocol, whichever the client
 * uses: the producer can ask for the new epoch and continue (KIP-588).
 */
export function fenceProducer(current: Transaction, nowMs: number): Transaction {
  return {
    ...current,
    state: 'PrepareAbort',
    producerEpoch: Math.min(current.producerEpoch + 1, LAST_EPOCH),
    lastProducerEpoch: current.producerEpoch,
    clientVersion: 2,
    previousProducerId: current.producerId,
    lastUpdateMs: nowMs,
  }
}

/**
 * Returns the transaction after all markers are written. If the epochs of the producer are used up,
 * it continues with its next id.
 */
export function completeTransaction(current: Transaction, nowMs: number): Transaction {
  const moved =
    current.nextProducerId === NO_PRODUCER_ID
      ? {}
      : { producerId: current.nextProducerId, producerEpoch: 0, nextProducerId: NO_PRODUCER_ID }
  return {
    ...current,
    ...moved,
    previousProducerId: current.producerId,
    state: current.state === 'PrepareCommit' ? 'CompleteCommit' : 'CompleteAbort',
    partitions: NO_PARTITIONS,
    lastUpdateMs: nowMs,
  }
}
