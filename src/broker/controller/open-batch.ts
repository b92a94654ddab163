import { encodeMetadataRecord, type MetadataRecord } from '#protocol'
import type { Clock } from '../../env/env.ts'
import { endOfTurn } from '../../env/pause.ts'
import { type MetadataAppend, type MetadataLog, notController } from '../quorum/metadata-log.ts'

/**
 * Collects the records of several operations, which become one atomic batch of the metadata log.
 */
export class OpenBatch {
  /**
   * Resolves when the batch is closed or discarded, to a function that returns when its records are
   * committed.
   */
  readonly closed: Promise<() => Promise<void>>
  /** True if the metadata log has refused the records, so that nothing of them is left. */
  isRefused = false
  readonly #clock: Clock
  readonly #metadataLog: Pick<MetadataLog, 'append' | 'endOffset'>
  readonly #baseOffset: number
  readonly #records: MetadataRecord[] = []
  readonly #encoded: Buffer[] = []
  #lastResponse: Promise<void> | undefined
  #settle: (whenCommitted: () => Promise<void>) => void = () => undefined

  constructor(clock: Clock, metadataLog: Pick<MetadataLog, 'append' | 'endOffset'>) {
    this.#clock = clock
    this.#metadataLog = metadataLog
    this.#baseOffset = metadataLog.endOffset
    this.closed = new Promise((resolve) => {
      this.#settle = resolve
    })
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
   * Each operation is answered in a turn of its own, since its results may take as long as the
   * decision.
   */
  async #committed(responseBefore: Promise<void> | undefined): Promise<void> {
    const whenCommitted = await this.closed
    await whenCommitted()
    if (responseBefore === undefined) return
    await responseBefore
    await endOfTurn(this.#clock)
  }

  /**
   * The epoch of a broker is the offset of its registration, unless that says otherwise. It must
   * not change if the quorum appends a record of its own before this batch, which nothing else
   * depends on.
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
      this.#settle(() => committed)
    } catch (error) {
      this.isRefused = true
      this.#settle(() => Promise.reject(error))
    }
  }

  /** Fails the operations, because another node leads. */
  discard(): void {
    this.#settle(() => Promise.reject(notController()))
  }
}
