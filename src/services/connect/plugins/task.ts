/** The interfaces between a connector's process and its plugins. Errors are in ../errors.ts. */

import type { JsonObject } from '../../../base/json/json.ts'
import type { Position, TopicPartition } from '../../../client/topic-partition.ts'
import type { Clock, Http, Logger } from '../../../env/env.ts'
import type { OpenObjectStore } from '../../../env/object-store.ts'
import type { ConnectRecord, SinkRecord } from '../data/record.ts'
import type { Data, Schema, Value } from '../data/schema.ts'
import type { DataError } from '../errors.ts'
import type { Config } from './definition.ts'

export interface TaskContext {
  readonly name: string
  readonly clusterId: string
  /** The validated config, with defaults and with `${env:…}` and `${file:…}` resolved. */
  readonly config: Config
  /** The keys whose values come from such references. No command may have those values. */
  readonly referredKeys?: readonly string[]
  /** The columns of unwrapped change events that the connector's transforms are to hide. */
  readonly hiddenColumns?: readonly string[]
  /** Whether an error may show a record, since no transform and no list of fields hides a part. */
  readonly showsRecords?: boolean
  readonly clock: Clock
  readonly logger: Logger
  /**
   * Aborted when the task must end, which is after its last commit unless that takes seconds. After
   * a failure, the signal's `reason` is that error.
   */
  readonly signal: AbortSignal
  /** Returns why an IP address must not be dialled. Plugins call it for each connection. */
  refuseAddress(host: string, address: string): string | undefined
  /** Opens an object store, but only on hosts and in folders that the operator allows. */
  readonly openStore: OpenObjectStore
  /** Replaces what the status and the metrics show of the task, such as a snapshot's rows. */
  report(progress: JsonObject): void
  /** Says why a running task makes no progress, or with null that it does again. */
  heldUp?(reason: string | null): void
}

/** A source's position, in the form of Connect's REST API. */
export interface SourceOffset {
  readonly partition: JsonObject
  readonly offset: JsonObject
}

/** What a source remembers of its input, such as a table's columns. A reset of offsets keeps it. */
export interface HistoryEntry {
  readonly id: JsonObject
  /** Null removes the entry. */
  readonly value: JsonObject | null
}

export interface SourceBatch {
  /** The plugin limits the records in number and bytes. An empty batch only moves the offset. */
  readonly records: readonly ConnectRecord[]
  /**
   * The offset from which a new task would send exactly the records after these. Records without
   * one are committed with the next batch that has one, which must come within about a minute.
   */
  readonly offset: SourceOffset | undefined
  /** True if the records are rows of a table that this task sends from its first row to its last. */
  readonly isSnapshot?: boolean
  /** These entries are stored with the offset, so a batch without one must have none. */
  readonly history?: readonly HistoryEntry[]
}

export interface SourceTask {
  /**
   * Resolves to the next batch, or to undefined once the source has ended or `signal` is aborted.
   * It may be called again before the previous batch is committed.
   */
  poll(): Promise<SourceBatch | undefined>
  /** Called when the batches up to this offset have been committed together with it. */
  committed(offset: SourceOffset): Promise<void>
  /** True if a topic stands for a table, so that a new reader needs it from its start. */
  isTableTopic?(topic: string): boolean
  /** The topics of the tables whose changes are sent, as named before any transform. */
  tables?(): readonly { readonly topic: string; readonly hasKey: boolean }[]
  /** Tells the source of each table's topic whether it is compacted, also when that may change. */
  noteTopics?(compacted: ReadonlyMap<string, boolean>): void
  close(): Promise<void>
}

/**
 * Why a topic cannot be made equal to its table.
 *
 *     transformed  a transform may drop or change records
 *     denied       the connector's owner may not read the topic
 *     foreign      another producer has written to it
 *     mixed        it has rows of another table
 *     rekeyed      a key is missing or unreadable, or would now get other bytes
 *     moved        a key would now get another partition
 *     cut          it has lost its start, so its readers may have rows that it lacks
 */
export type TopicObstacle =
  'transformed' | 'denied' | 'foreign' | 'mixed' | 'rekeyed' | 'moved' | 'cut'

/** A table whose topic is searched for stale keys: those of rows that the table no longer has. */
export interface KeySearch {
  readonly topic: string
  readonly keySchema: Schema
  /** Yields all keys that the table has. */
  keys(): AsyncIterable<readonly Value[]>
  /** Tells what a value in the topic is. */
  classify(value: Data): 'row' | 'delete' | 'truncate' | 'foreign' | 'mixed'
  /** Gets the share of the topic that has been read, from 0 to 1. */
  onProgress(share: number): void
}

/** What a source may ask about its topics, which it names as they are before any transform. */
export interface SourceTopics {
  /** Whether the bytes of a key depend on its schema. */
  readonly hasKeySchemas: boolean
  /** False if transforms drop all records, or make some that are no table, as for an outbox. */
  holdsTable(topic: string): boolean
  /** Whether a transform may drop or change records of the topic. */
  isTransformed(topic: string): boolean
  /** Returns the topics to which its records may have gone. */
  destinationsOf(topic: string): readonly string[]
  /** Resolves to those whose destinations have never had a record. */
  unwritten(topics: readonly string[]): Promise<ReadonlySet<string>>
  /**
   * Yields the stale keys, or one obstacle in their place. Only `cut` may follow keys. The first
   * list is empty, and says that the topic has committed records. It waits for the commit of all
   * earlier batches, so the last of them must have an offset.
   */
  staleKeys(search: KeySearch): AsyncIterable<readonly Value[] | TopicObstacle>
}

/** Starts a source at its stored offsets. It is called once earlier workers are fenced. */
export type StartSource = (
  context: TaskContext,
  offsets: readonly SourceOffset[],
  history: readonly HistoryEntry[],
  topics: SourceTopics,
) => Promise<SourceTask>

export interface SinkContext extends TaskContext {
  /** Reports a bad record. Resolves once it is skipped or a dead letter, or else rejects. */
  reject(record: SinkRecord, error: DataError): Promise<void>
  /** Counts records as soon as the target has them for good. Skipped ones do not count. */
  countWritten(records: number): void
  /**
   * A small state in the cluster, for a sink whose target cannot keep one. It is removed when the
   * `offsetsVersion` changes. `write` rejects with `FencedError` after a takeover.
   */
  readonly state: {
    read(partition: TopicPartition): JsonObject | undefined
    write(entries: readonly (readonly [TopicPartition, JsonObject | null])[]): Promise<void>
  }
}

export interface SinkBatch {
  /** Committed records, in order within each partition. */
  readonly records: readonly SinkRecord[]
  /** The next offset of each partition that has advanced, also over what was skipped. */
  readonly positions: readonly Position[]
}

/**
 * A batch that a sink gets one record at a time. Nobody keeps its converted records, which spares
 * the garbage collector most of its work.
 */
export interface SinkDraft {
  /** Returns false to give the draft up. The task's `put` then gets the whole batch. */
  add(record: SinkRecord): boolean
  /** Takes the place of the task's `put`. `records` converts the added records again. */
  put(
    positions: readonly Position[],
    records: () => Promise<readonly SinkRecord[]>,
  ): Promise<readonly Position[]>
}

export interface OpenedPartition extends TopicPartition {
  /** An id that changes when a user alters the offset, or the topic is created again. */
  readonly offsetsVersion: string
}

export interface SinkTask {
  /** Whether its config makes the target a copy of each topic's table, whatever the records are. */
  readonly readsTables?: boolean
  /** Whether it skips tombstones, and so misses a delete as soon as compaction removes its event. */
  readonly skipsTombstones?: boolean
  /**
   * Called before the first records of these partitions. `committed` has the group's offsets, or
   * where a new sink begins. Resolves to the positions at which the sink wants to begin instead.
   */
  open(
    partitions: readonly OpenedPartition[],
    committed: readonly Position[],
  ): Promise<readonly Position[]>
  /**
   * Takes a batch, or an empty one about once a second and before a stop. Calls never overlap.
   * Resolves to the positions below which everything is stored, which are then committed.
   */
  put(batch: SinkBatch): Promise<readonly Position[]>
  /**
   * Takes the next records of a batch before its `put`, which gets the others. The sink may store
   * them, since the dead letters of all earlier records are stored.
   */
  putFirst?(records: readonly SinkRecord[]): Promise<void>
  /** Begins the next batch, if the sink can take it one record at a time. */
  draft?(): SinkDraft | undefined
  close(): Promise<void>
}

export type StartSink = (context: SinkContext) => Promise<SinkTask>

/** A converter closes its connections to a registry when `signal` is aborted. */
export interface ConverterContext extends Pick<TaskContext, 'refuseAddress' | 'signal' | 'logger'> {
  readonly isKey: boolean
  readonly http: Pick<Http, 'client'>
  /** With this, a converter watches whether the schemas that it has cached stay valid. */
  readonly clock?: Clock
}

/** Both methods fail with `DataError`, and return a promise only to ask a registry. */
export interface Converter {
  toBytes(topic: string, data: Data): Buffer | null | Promise<Buffer | null>
  fromBytes(topic: string, bytes: Buffer | null): Data | Promise<Data>
}

/** Returns undefined to drop the record. Throws `DataError`. */
export type Transform = <Kind extends ConnectRecord>(record: Kind) => Kind | undefined
