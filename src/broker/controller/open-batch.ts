import { encodeMetadataRecord, type MetadataRecord } from '#protocol'
import type { Clock } from '../../env/env.ts'
import { endOfTurn } from '../../env/pause.ts'
import { type MetadataAppend, type MetadataLog, notController } from '../quorum/metadata-log.ts'

/** Collects the records of several operations into one atomic batch of the metadata log. */
export class OpenBatch {
  readonly #closing = Promise.withResolvers<() => Promise<void>>()
  /** Resolves when the batch is closed or discarded, to a function that waits for its commit. */
  readonly closed = this.#closing.promise
  /** True if the metadata log has refused the records, so that nothing of them is left. */
  isRefused = false
  readonly #clock: Clock
  readonly #metadataLog: Pick<MetadataLog, 'append' | 'endOffset'>
  readonly #baseOffset: number
  readonly #records: MetadataRecord[] = []
  readonly #encoded: Buffer[] = []
  #lastResponse: Promise<void> | undefined

  constructor(clock: Clock, metadataLog: Pick<MetadataLog, 'append' | 'endOffset'>) {
    this.#clock = clock
    this.#metadataLog = metadataLog
    this.#baseOffset = metadataLog.endOffset
  }

  append(records: readonly MetadataRecord[]): MetadataAppend {
    const baseOffset = this.#baseOffset + this.#records.length
    for (const each of records) {
      const record = this.#withBrokerEpoch(each)
      this.#records.push(record)
      this.#encoded.push(encodeMetadataRecord(record))
    }
    this.#lastResponse = this.#committed(this.#lastResponse)
    return { baseOffset, committed: this.#lastResponse }
  }

  /**
   * Waits for the commit. Each operation then resumes in its own turn of the event loop, since
   * handling its result may take as long as its decision.
   */
  async #committed(responseBefore: Promise<void> | undefined): Promise<void> {
    const whenCommitted = await this.closed
    await whenCommitted()
    if (responseBefore === undefined) return
    await responseBefore
    await endOfTurn(this.#clock)
  }

  /**
   * Writes the broker epoch into a registration. By default it is the record's offset, which would
   * change if the quorum appended a record of its own before this batch.
   */
  #withBrokerEpoch(record: MetadataRecord): MetadataRecord {
    if (record.type !== 'RegisterBrokerRecord') return record
    return { ...record, brokerEpoch: this.#baseOffset + this.#records.length }
  }

  /** Appends the records to the metadata log. */
  close(): void {
    try {
      const isEmpty = this.#records.length === 0
      const committed = isEmpty
        ? Promise.resolve()
        : this.#metadataLog.append(this.#records, this.#encoded).committed
      this.#closing.resolve(() => committed)
    } catch (error) {
      this.isRefused = true
      this.#closing.resolve(() => Promise.reject(error))
    }
  }

  /** Fails the operations, because another node leads. */
  discard(): void {
    this.#closing.resolve(() => Promise.reject(notController()))
  }
}
