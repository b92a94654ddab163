import { type RecordToBuild, recordBytes } from '../../records/build.ts'
import type { Position } from '../topic-partition.ts'

export interface RecordToPublish extends RecordToBuild {
  /** If the partition is undefined, the publisher chooses it by the key. */
  readonly partition?: number | undefined
  /**
   * True for a record read from a topic. If its partition does not exist, another is chosen. If its
   * key belongs in another one, the whole call is refused.
   */
  readonly isCopy?: boolean
  /** Called before each attempt. If it returns false, the record fails and is not sent again. */
  readonly isWanted?: (() => boolean) | undefined
}

/** The position of a record that all in-sync replicas have stored, or else an error. */
export type Published = Position | Error

/** The record was sent and not acknowledged. It may be stored, now or later, but at most once. */
export class UnknownOutcome extends Error {
  override readonly name = 'UnknownOutcome'

  constructor(cause: Error) {
    super(`it is unknown whether the record was stored: ${cause.message}`, { cause })
  }
}

export interface PublishOptions {
  /** Called if the topic is missing. Returns whether the cluster may create it. Default: yes. */
  readonly mayCreate?: () => boolean
  /** The timestamp of records that have none. Default: now, by the clock of the client. */
  readonly timestampMs?: number
  /** Gets each outcome as soon as it is known, since one partition may take longer than another. */
  readonly onOutcome?: (index: number, outcome: Published) => void
  /** Stores all records or none, one after another. They must fit in a batch of one partition. */
  readonly asBatch?: { readonly partition?: number; readonly isCompressed?: boolean }
}

/** A record from the time of its call until it has an outcome. */
export interface PendingRecord extends RecordToBuild {
  readonly timestampMs: number
  readonly partition: number | undefined
  readonly isCopy: boolean
  readonly isWanted: RecordToPublish['isWanted']
  readonly sizeBytes: number
  readonly publication: Publication
  readonly index: number
  /** True after an attempt whose outcome is unknown. */
  mayBeStored: boolean
  /** The records of the same call that are stored all or none with this one, if there are any. */
  group: readonly PendingRecord[] | undefined
}

/** These two sizes estimate the memory of the objects for a call and for each record. */
const CALL_BYTES = 1_024
const ENTRY_BYTES = 256
const NO_HEADERS: NonNullable<RecordToBuild['headers']> = []

/** The records of one call of `Publisher.publish`, and their outcomes. */
export class Publication {
  readonly entries: readonly PendingRecord[]
  /** The size of the records in a batch. */
  readonly sizeBytes: number
  readonly deadlineMs: number
  readonly mayCreate: PublishOptions['mayCreate']
  readonly asBatch: PublishOptions['asBatch']
  readonly #onOutcome: PublishOptions['onOutcome']
  readonly #outcomes: Published[]
  readonly #ended: (result: readonly Published[] | Error) => void
  #left: number

  constructor(
    records: readonly RecordToPublish[],
    terms: {
      mayCreate: PublishOptions['mayCreate']
      onOutcome?: PublishOptions['onOutcome']
      asBatch?: PublishOptions['asBatch']
      timestampMs: number
      deadlineMs: number
    },
    ended: (result: readonly Published[] | Error) => void,
  ) {
    this.entries = records.map((record, index) => ({
      key: record.key,
      value: record.value,
      headers: record.headers ?? NO_HEADERS,
      timestampMs: record.timestampMs ?? terms.timestampMs,
      partition: terms.asBatch?.partition ?? record.partition,
      isCopy: record.isCopy === true,
      isWanted: record.isWanted,
      sizeBytes: recordBytes(record, 0, 0),
      publication: this,
      index,
      mayBeStored: false,
      group: undefined,
    }))
    this.sizeBytes = this.entries.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
    this.deadlineMs = terms.deadlineMs
    this.mayCreate = terms.mayCreate
    this.asBatch = terms.asBatch
    this.#onOutcome = terms.onOutcome
    this.#outcomes = new Array<Published>(records.length)
    this.#ended = ended
    this.#left = records.length
  }

  /** The memory that the call holds until its last record has an outcome. */
  get heldBytes(): number {
    return CALL_BYTES + this.sizeBytes + this.entries.length * ENTRY_BYTES
  }

  /** Sets the outcome of a record. It must be called once for each record. */
  settle(index: number, outcome: Published): void {
    this.#outcomes[index] = outcome
    this.#onOutcome?.(index, outcome)
    if (--this.#left === 0) this.#ended(this.#outcomes)
  }

  /** Ends the call without sending a record: with an error, or because it has no records. */
  end(error?: Error): void {
    this.#ended(error ?? this.#outcomes)
  }
}

/** Fails records with `error`, and those that may be stored with `UnknownOutcome`. */
export function failAll(entries: readonly PendingRecord[], error: Error): void {
  let unknown: UnknownOutcome | undefined
  for (const { publication, index, mayBeStored } of entries) {
    if (mayBeStored) unknown ??= new UnknownOutcome(error)
    publication.settle(index, (mayBeStored && unknown) || error)
  }
}
