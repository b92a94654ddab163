/**
 * | state          | meaning                                                                      |
 * | -------------- | ---------------------------------------------------------------------------- |
 * | Empty          | a producer has its id and epoch, but has not begun a transaction             |
 * | Ongoing        | partitions belong to the transaction, and more may be added                  |
 * | PrepareCommit  | decided: every partition will get a commit marker                            |
 * | PrepareAbort   | decided: every partition will get an abort marker                            |
 * | CompleteCommit | all commit markers are written                                               |
 * | CompleteAbort  | all abort markers are written                                                |
 *
 * Kafka's Dead and PrepareEpochFence exist only in the memory of its coordinator. Their names are
 * accepted in filters.
 */
export type TransactionState =
  'Empty' | 'Ongoing' | 'PrepareCommit' | 'PrepareAbort' | 'CompleteCommit' | 'CompleteAbort'

/** Names of all states that clients may filter by. */
export const STATE_NAMES: ReadonlySet<string> = new Set([
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
  'Dead',
  'PrepareEpochFence',
])

/** Partition indexes by topic name. */
export type TopicPartitions = ReadonlyMap<string, ReadonlySet<number>>

export const NO_PARTITIONS: TopicPartitions = new Map()
export const NO_PRODUCER_ID = -1
export const NO_PRODUCER_EPOCH = -1
/** The highest epoch. No producer gets it, so that one with epoch 32766 can still be fenced. */
export const LAST_EPOCH = 32_767

/**
 * Version of the transaction protocol that a client uses. In version 2 EndTxn bumps the epoch
 * (KIP-890).
 */
export type ClientVersion = 0 | 2

/** The stored state of a transactional id. Immutable: each change creates a new object. */
export interface Transaction {
  readonly transactionalId: string
  readonly state: TransactionState
  readonly producerId: number
  readonly producerEpoch: number
  /**
   * The epoch that the producer had before it got `producerEpoch`, or -1. A request with this epoch
   * is a retry (KIP-360).
   */
  readonly lastProducerEpoch: number
  /**
   * Producer id before the last change. It differs from `producerId` if the epochs of that id were
   * used up.
   */
  readonly previousProducerId: number
  /**
   * Producer id that takes effect when the current transaction is complete, because the epochs of
   * `producerId` are used up; -1 if there is none.
   */
  readonly nextProducerId: number
  readonly timeoutMs: number
  readonly clientVersion: ClientVersion
  /** The partitions of a transaction that is ongoing or being completed; otherwise empty. */
  readonly partitions: TopicPartitions
  /** The wall-clock time at which the latest transaction began, or -1 before the first. */
  readonly startMs: number
  readonly lastUpdateMs: number
}

export function isPrepared({ state }: Transaction): boolean {
  return state === 'PrepareCommit' || state === 'PrepareAbort'
}

export function isIdle(transaction: Transaction): boolean {
  return transaction.state !== 'Ongoing' && !isPrepared(transaction)
}

export function isEpochUsedUp(epoch: number): boolean {
  return epoch >= LAST_EPOCH - 1
}

export function holds(partitions: TopicPartitions, topic: string, index: number): boolean {
  return partitions.get(topic)?.has(index) ?? false
}

/** Returns the union of both arguments, or undefined if `more` adds no partition. */
export function withPartitions(
  partitions: TopicPartitions,
  more: TopicPartitions,
): TopicPartitions | undefined {
  let grown: Map<string, ReadonlySet<number>> | undefined
  for (const [topic, indexes] of more) {
    const known = partitions.get(topic)
    if (known !== undefined && isSubset(indexes, known)) continue
    grown ??= new Map(partitions)
    grown.set(topic, new Set([...(known ?? []), ...indexes]))
  }
  return grown
}

function isSubset(part: ReadonlySet<number>, whole: ReadonlySet<number>): boolean {
  for (const index of part) if (!whole.has(index)) return false
  return true
}
