/** A record of an internal topic. A null `value` is a tombstone. */
export interface StoredRecord {
  readonly key: Buffer
  readonly value: Buffer | null
}

/** The producer of a transactional batch. */
export interface TransactionalProducer {
  readonly producerId: number
  readonly producerEpoch: number
}

/** The end of a transaction in one partition (KIP-98). */
export interface TransactionMarker extends TransactionalProducer {
  readonly committed: boolean
  /**
   * Leader epoch of the transaction coordinator's partition. Markers of an older coordinator are
   * refused.
   */
  readonly coordinatorEpoch: number
}

export interface MarkerToAppend extends TransactionMarker {
  /**
   * The version is 2 if the marker's epoch is above that of the transaction's records (KIP-890).
   */
  readonly transactionVersion: number
}

/**
 * Receives a stored record. With `producer`, it takes effect when that transaction commits. Bytes
 * that are kept must be copied, or they would keep all that was read with them in memory.
 */
export type VisitRecord = (
  record: StoredRecord,
  timestampMs: number,
  producer: TransactionalProducer | undefined,
) => void

/**
 * Stores the records of a coordinator in the partitions of one internal topic that this broker
 * leads. Implemented by `replica`. Declared here, since coordinators know nothing of logs.
 */
export interface PartitionStore {
  /**
   * Reports whether this broker leads the partition in this epoch. Also false if it did, but cannot
   * be sure that it still does.
   */
  leads(partition: number, leaderEpoch: number): boolean
  /** Reports whether the ISR has at least `min.insync.replicas` members. If not, appends fail. */
  hasEnoughReplicas(partition: number): boolean
  /**
   * Appends the records as one batch, synchronously and in the order of the calls. Resolves when
   * the batch is below the high watermark; rejects with `KafkaError` (NOT_LEADER_OR_FOLLOWER,
   * NOT_ENOUGH_REPLICAS, KAFKA_STORAGE_ERROR, …) if that cannot be achieved.
   */
  append(partition: number, leaderEpoch: number, records: readonly StoredRecord[]): Promise<void>
  /**
   * Appends the records as part of a producer's transaction. Throws `KafkaError` synchronously,
   * with nothing appended, if the partition cannot accept them or the producer may not write
   * (INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE).
   */
  appendTransactional(
    partition: number,
    leaderEpoch: number,
    producer: TransactionalProducer,
    records: readonly StoredRecord[],
  ): Promise<void>
  /**
   * Ends a transaction in the partition. Throws like `appendTransactional`, and also
   * TRANSACTION_COORDINATOR_FENCED.
   */
  appendMarker(partition: number, leaderEpoch: number, marker: MarkerToAppend): Promise<void>
  /**
   * Calls the visitors with all records and markers of the partition in order, and yields to the
   * event loop now and then. Resolves when all of them are committed.
   */
  load(
    partition: number,
    leaderEpoch: number,
    visit: VisitRecord,
    visitMarker: (marker: TransactionMarker) => void,
  ): Promise<void>
}
