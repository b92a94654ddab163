import { ErrorCode, KafkaError, type MetadataRecord } from '#protocol'

/**
 * The cluster's metadata log as seen by its readers and its only writer: batches of records in an
 * agreed order.
 */
export interface MetadataLog {
  /**
   * The leader's id, or -1 while there is none. This node counts as leader once a record of its own
   * epoch is committed.
   */
  readonly leaderId: number
  /** Address of the leader for other nodes; undefined while there is no leader. */
  readonly leaderEndpoint: { readonly host: string; readonly port: number } | undefined
  readonly leaderEpoch: number
  /** Where the log on disk ended at the start. */
  readonly storedEndOffset: number
  /** Ids of all voters and followers, as far as this node knows. */
  readonly nodeIds: readonly number[]
  /** True if this node leads and the listener has received everything that was committed before. */
  readonly isCaughtUp: boolean
  /** Offset of the next record to be appended. */
  readonly endOffset: number
  /**
   * Passes the snapshot and the log to the listener, and after that every batch as it is committed.
   * Resolves when the listener has received everything committed before the call and this node
   * knows the leader.
   */
  start(listener: MetadataListener): Promise<void>
  /**
   * Appends the records as one atomic batch, synchronously and in the order of the calls. Throws
   * NOT_CONTROLLER if another node leads. If an append fails, all later ones fail, too. `encoded`
   * are the same records as bytes, if the caller has encoded them before: thousands take tenths of
   * a second.
   */
  append(records: readonly MetadataRecord[], encoded?: readonly Buffer[]): MetadataAppend
  /**
   * Resolves when the other nodes have applied everything committed so far. It does not wait for
   * nodes out of contact, waits at most half a second for slow ones, and resolves at once if
   * another node leads.
   */
  appliedEverywhere(): Promise<void>
  /**
   * Throws NOT_CONTROLLER unless this node leads and a majority of the voters has been in touch
   * lately. After this process was suspended, another node may lead without this one knowing.
   */
  requireLeadership(): void
  /** Stops the log. Resolves to true if all is on disk and the next start need not check it. */
  stop(): Promise<boolean>
}

export interface MetadataAppend {
  readonly baseOffset: number
  /**
   * Resolves once the batch is committed and the listener has received it. Rejects if this node can
   * no longer tell whether it will be.
   */
  readonly committed: Promise<void>
}

export function notController(): KafkaError {
  return new KafkaError(ErrorCode.NOT_CONTROLLER, 'this node is not the active controller')
}

/**
 * The owner of the state that the records describe: `MetadataStore`. Called synchronously, in the
 * order of the log.
 */
export interface MetadataListener {
  /** Replaces the whole state with a snapshot of the log up to `endOffset` (exclusive). */
  load(records: Iterable<MetadataRecord>, endOffset: number): void
  committed(records: readonly MetadataRecord[], baseOffset: number): void
  leaderChanged(leaderId: number): void
  /** Returns the state as records, which must not change while the snapshot is written. */
  snapshot(): { records: Iterable<MetadataRecord>; endOffset: number }
}
