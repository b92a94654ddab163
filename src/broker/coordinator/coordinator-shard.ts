import type { Deadlines } from './deadlines.ts'
import type { Parked } from './parked.ts'
import type { StoredRecord, TransactionalProducer, TransactionMarker } from './partition-store.ts'

/**
 * The state of one partition of a coordinator. It has two parts:
 * - Stored state changes only in `replay`, so that a restart or a failover leads to the same state.
 * - Session state (waiting requests, live members, deadlines) is never stored. Decisions and
 *   deadlines may change it directly: if an append fails, the whole shard is dropped and a new one
 *   replays the log.
 *
 * A decision that throws `KafkaError` must not have changed either part. If a client controls the
 * size of the records, the decision must call `fits` first, because the shard is dropped when its
 * records cannot be stored.
 */
export interface CoordinatorShard<R> {
  /**
   * Called for each record in order, including those of the shard's own decisions, which are not
   * committed yet. If `producer` is set, the record takes effect when that producer's transaction
   * is committed.
   */
  replay(record: R, timestampMs: number, producer?: TransactionalProducer): void
  /** Called for each transaction marker. Only shards with transactional records need this. */
  replayMarker?(marker: TransactionMarker): void
  /** Called when the whole log has been replayed, so that the shard can set up session state. */
  loaded(): void
  /** Called when the shard is dropped for good. Whatever it has started elsewhere must stop. */
  dropped?(): void
}

/** What a shard decides about a request: the records to store, and the response. */
export interface Decision<R, Response> {
  /** The records to store, in this order and as one batch unless `mayBeSplit` is set. */
  readonly records: readonly R[]
  /**
   * True if each record is meaningful without the others, so that they may be split over several
   * batches if one is too small.
   */
  readonly mayBeSplit?: boolean
  /**
   * True if the decision has changed no session state, other than to restart the sender's timeout.
   * With too few in-sync replicas, the request then fails without the shard being dropped.
   */
  readonly canBeRefused?: boolean
  /** True if the response only asks for another attempt, so that it waits for no record. */
  readonly isProvisional?: boolean
  /** The response, which is sent once the records and all earlier ones are committed. */
  readonly response: Response | Parked<Response>
}

/** What the coordinator runtime offers to a shard, the state of one partition. */
export interface ShardHost<R> {
  /** The leader epoch in which this broker leads the partition. */
  readonly leaderEpoch: number
  readonly deadlines: Deadlines<R>
  /**
   * Returns a placeholder for a response that is given later. If the shard is dropped before, the
   * request gets an error.
   */
  park<Response>(): Parked<Response>
  /**
   * Calls `run` when everything stored so far is committed, including the records of the current
   * decision. It is never called if the shard is dropped before.
   */
  whenCommitted(run: () => void): void
  /** Reports whether the records fit into one batch. */
  fits(records: readonly R[]): boolean
}

/** Converts between the typed records of a shard and bytes. */
export interface RecordCodec<R> {
  encode(record: R): StoredRecord
  /**
   * Returns undefined for a type of record that only newer versions know. Throws if the record
   * cannot be read.
   */
  decode(stored: StoredRecord): R | undefined
}
