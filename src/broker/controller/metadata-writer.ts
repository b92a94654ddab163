import { KafkaError, type MetadataRecord } from '#protocol'
import type { Clock } from '../../env/env.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import { applyRecords, type MetadataStore } from '../metadata/metadata-store.ts'
import { RECOVERING } from '../metadata/partition-alteration.ts'
import { type MetadataListener, type MetadataLog, notController } from '../quorum/metadata-log.ts'
import type { Decide } from './decision.ts'
import { OpenBatch } from './open-batch.ts'

export interface MetadataWriterOptions {
  readonly clock: Clock
  readonly metadataLog: MetadataLog
  readonly store: MetadataStore
  readonly nodeId: number
  /** Called when this node has become the active controller and applied all earlier records. */
  readonly activated: () => void
  /** Called when this node is no longer the active controller. */
  readonly deactivated: () => void
}

/**
 * Writes the metadata log: it decides on an operation, appends its records, and responds once they
 * are committed. Only the leader of the quorum can do so, after it has applied everything that was
 * committed before its election. When it loses its leadership, pending operations fail with
 * NOT_CONTROLLER, and the speculative image is discarded.
 */
export class MetadataWriter implements MetadataListener {
  /** The number of unclean elections that this node has committed as the active controller. */
  uncleanElections = 0
  readonly #options: MetadataWriterOptions
  /** The quorum epoch in which this node is the active controller. */
  #activeEpoch: number | undefined
  /** Incremented on each change of leadership. An operation that spans such a change has failed. */
  #term = 0
  /** The committed image with all pending records applied, or undefined if none is pending. */
  #ahead: MetadataImage | undefined
  #lastAppend: Promise<void> = Promise.resolve()
  /** The open batch, while an operation is decided on over several turns of the event loop. */
  #batch: OpenBatch | undefined

  constructor(options: MetadataWriterOptions) {
    this.#options = options
  }

  get isActive(): boolean {
    return this.#activeEpoch !== undefined
  }

  /** The image that results once all pending records are committed. */
  get newest(): MetadataImage {
    return this.#ahead ?? this.#options.store.current
  }

  /**
   * Decides on an operation, and resolves when its result is committed. An operation without
   * records waits for pending ones, too, since its response, even an error, may depend on them.
   * Rejects with NOT_CONTROLLER if another node is the leader, or if this one has lost its
   * leadership before the commit, in which case the operation may or may not have been carried out.
   */
  async write<Response>(decide: Decide<Response>): Promise<Response> {
    if (!this.isActive) throw notController()
    const term = this.#term
    try {
      return await this.#write(decide)
    } catch (error) {
      if (error instanceof KafkaError && term !== this.#term) throw notController()
      throw error
    }
  }

  /**
   * Collects the records of all operations from now on, until the returned function is called. They
   * become one atomic batch. So thousands of changes can be decided on in several turns of the
   * event loop, and still take effect all at once or not at all.
   */
  async openBatch(): Promise<() => void> {
    while (this.#batch !== undefined) await this.#batch.closed
    if (!this.isActive) return () => undefined
    const { clock, metadataLog, store } = this.#options
    const [ahead, lastAppend] = [this.#ahead, this.#lastAppend]
    const batch = new OpenBatch(clock, metadataLog)
    this.#batch = batch
    return () => {
      if (this.#batch !== batch) return
      this.#batch = undefined
      batch.close()
      if (!batch.isRefused) return
      // The log has refused the batch, as when the disk is full. Earlier operations may be pending.
      this.#ahead = ahead !== undefined && ahead.offset > store.current.offset ? ahead : undefined
      this.#lastAppend = lastAppend
    }
  }

  /** Throws unless this node is sure that it still leads the quorum. */
  requireLeadership(): void {
    this.#options.metadataLog.requireLeadership()
  }

  load(records: Iterable<MetadataRecord>, endOffset: number): void {
    this.#options.store.load(records, endOffset)
  }

  committed(records: readonly MetadataRecord[], baseOffset: number): void {
    if (this.isActive) this.uncleanElections += records.filter(isUncleanElection).length
    this.#options.store.committed(records, baseOffset)
  }

  snapshot(): { records: Iterable<MetadataRecord>; endOffset: number } {
    return this.#options.store.snapshot()
  }

  leaderChanged(leaderId: number): void {
    const { metadataLog, nodeId, store } = this.#options
    const leads = leaderId === nodeId
    if (!(leads && this.#activeEpoch === metadataLog.leaderEpoch)) {
      const wasActive = this.isActive
      this.#activeEpoch = undefined
      this.#ahead = undefined
      this.#lastAppend = Promise.resolve()
      this.#batch?.discard()
      this.#batch = undefined
      this.#term++
      if (wasActive) this.#options.deactivated()
      if (leads) this.#takeOver()
    }
    store.leaderChanged(leaderId)
  }

  #takeOver(): void {
    const { metadataLog, store } = this.#options
    const epoch = metadataLog.leaderEpoch
    if (metadataLog.isCaughtUp || store.current.offset === metadataLog.endOffset) {
      this.#activate(epoch)
      return
    }
    const term = this.#term
    void Promise.resolve()
      .then(() => (term === this.#term ? this.#passEverything() : undefined))
      .then(() => {
        if (term === this.#term) this.#activate(epoch)
      })
      .catch((error: unknown) => {
        // Leadership was lost before the takeover was complete. Any other error is a bug.
        if (!(error instanceof KafkaError)) throw error
      })
  }

  /** Appends a no-op record. Once it is committed and applied, so is everything before it. */
  #passEverything(): Promise<void> {
    return this.#options.metadataLog.append([{ type: 'NoOpRecord' }]).committed
  }

  #activate(epoch: number): void {
    this.#activeEpoch = epoch
    this.#options.activated()
  }

  async #write<Response>(decide: Decide<Response>): Promise<Response> {
    const image = this.newest
    let decision: ReturnType<Decide<Response>>
    try {
      decision = decide(image)
    } catch (error) {
      if (error instanceof KafkaError) await this.#lastAppend
      throw error
    }
    const { records, response } = decision
    if (records.length === 0) await this.#lastAppend
    else await this.#append(image, records)
    return response
  }

  #append(image: MetadataImage, records: readonly MetadataRecord[]): Promise<void> {
    const { metadataLog, store } = this.#options
    const batch = this.#batch
    const { baseOffset, committed } = (batch ?? metadataLog).append(records)
    const { image: ahead } = applyRecords(image, records, baseOffset)
    this.#ahead = ahead
    this.#lastAppend = committed.finally(() => {
      if (batch?.isRefused) return
      // If the records are committed, the store contains them. If not, all later appends fail as
      // well, so the store is current.
      if (this.#ahead === ahead || store.current.offset < ahead.offset) this.#ahead = undefined
    })
    return this.#lastAppend
  }
}

function isUncleanElection(record: MetadataRecord): boolean {
  return record.type === 'PartitionChangeRecord' && record.leaderRecoveryState === RECOVERING
}
