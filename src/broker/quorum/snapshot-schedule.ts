import { KafkaError } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { MIB } from '../../config/keys/row.ts'
import type { Logger } from '../../env/env.ts'
import { isRetriable } from '../log/disk-errors.ts'
import type { MetadataListener } from './metadata-log.ts'
import type { MetadataStorage } from './metadata-storage.ts'
import type { Raft } from './raft.ts'

const BETWEEN_SNAPSHOTS = 'metadata.log.max.record.bytes.between.snapshots'
const MIN_DUE_BYTES = MIB

/**
 * Writes a snapshot whenever enough metadata has been committed, and drops the part of the log that
 * it replaces. That also heals a damaged log, since the metadata in memory is whole.
 */
export class SnapshotSchedule {
  /** Bytes committed since the last snapshot. */
  newBytes = 0
  readonly #config: BrokerConfig
  readonly #logger: Logger
  readonly #storage: MetadataStorage
  #writing: Promise<void> | undefined
  /** The end of the last snapshot that was meant to replace a damaged log. */
  #healedOffset = -1

  constructor(config: BrokerConfig, logger: Logger, storage: MetadataStorage) {
    this.#config = config
    this.#logger = logger
    this.#storage = storage
  }

  /**
   * Starts a snapshot if one is due. `failed` is called if the metadata log cannot be used any
   * more.
   */
  writeWhenDue(raft: Raft, listener: MetadataListener, failed: (error: unknown) => void): void {
    if (this.#writing !== undefined) return
    const heals = this.#canHeal(listener)
    if (this.newBytes < this.#dueBytes && !heals) return
    this.newBytes = 0
    this.#writing = this.#write(raft, listener, heals)
      .catch(failed)
      .finally(() => {
        this.#writing = undefined
      })
  }

  async idle(): Promise<void> {
    await this.#writing
  }

  /**
   * Takes back the early snapshots of a node that is stopping, so that its next start can truncate
   * their records. Resolves to false if there are none.
   */
  async removeEarly(): Promise<boolean> {
    this.newBytes = 0
    await this.idle()
    const { log, snapshots } = this.#storage
    if (this.#config.isSet(BETWEEN_SNAPSHOTS) || log.damage.length > 0) return false
    return snapshots.removeRedundant(log.logStartOffset)
  }

  /** By default, a snapshot is due once a start would read more of the log than of the last one. */
  get #dueBytes(): number {
    const maxBytes = this.#config.get(BETWEEN_SNAPSHOTS)
    if (this.#config.isSet(BETWEEN_SNAPSHOTS)) return maxBytes
    return Math.min(maxBytes, Math.max(MIN_DUE_BYTES, this.#storage.snapshots.latestBytes))
  }

  /**
   * Returns the offset from which the log stays in spite of such early snapshots. Only the log tells
   * a node that was away which topics were deleted, and whether its own records were lost.
   */
  #keptFrom(): number | undefined {
    if (this.#config.isSet(BETWEEN_SNAPSHOTS)) return undefined
    const { tiering, logStartOffset } = this.#storage.log
    let bytes = 0
    for (const { baseOffset, sizeBytes } of tiering.segmentsFrom(logStartOffset).reverse()) {
      bytes += sizeBytes
      if (bytes >= this.#config.get(BETWEEN_SNAPSHOTS)) return Math.max(baseOffset, logStartOffset)
    }
    return logStartOffset
  }

  /** Reports whether a snapshot would cover damage in the log, and has not been tried yet. */
  #canHeal(listener: MetadataListener): boolean {
    const [damage] = this.#storage.log.damage
    if (damage === undefined) return false
    const { endOffset } = listener.snapshot()
    return endOffset >= damage.to && endOffset !== this.#healedOffset
  }

  async #write(raft: Raft, listener: MetadataListener, heals: boolean): Promise<void> {
    const { records, endOffset } = listener.snapshot()
    // No snapshot is needed if there are only control records since the last one.
    if (endOffset <= (raft.log.snapshot?.endOffset ?? 0) && !heals) return
    const id = { endOffset, epoch: raft.log.epochAt(endOffset - 1) }
    const { log, origin, snapshots } = this.#storage
    if (heals) this.#healedOffset = endOffset
    try {
      // Later records go to a new segment, so that the damaged one can be deleted.
      if (heals) await log.tiering.seal()
      // The log is synced first: others may have committed records that are not on this disk yet,
      // and a log that ends before its snapshot counts as damaged.
      if (log.recoveryPoint < endOffset) await log.flush()
      // The log's origin is stored now, since no later start reads the first batch, which gives it.
      await origin.commit()
      const epochs = raft.log.history.below(endOffset)
      await snapshots.write(id, records, raft.voterHistory.below(endOffset), epochs)
    } catch (error) {
      // A `KafkaError` is not thrown on, since a log that has failed for good reports that itself.
      if (!(error instanceof KafkaError) && !isRetriable(error)) throw error
      this.#logger.warn(
        { err: error },
        'no disk space for a snapshot; the metadata log keeps growing',
      )
      return
    }
    raft.log.snapshot = id
    const dropping = heals
      ? this.#storage.dropPrefix(endOffset)
      : this.#storage.dropPrefix(0, this.#keptFrom())
    const start = await dropping.catch((error: unknown) => {
      // The next snapshot drops this part of the log too.
      if (!isRetriable(error)) throw error
    })
    if (start !== undefined) {
      raft.log.trimmed(start)
      raft.voterHistory.forget(start.endOffset)
    }
    const { logStartOffset } = this.#storage.log
    const fields = { endOffset, logStartOffset }
    if (heals) this.#logger.warn(fields, 'a snapshot has replaced the damaged metadata log')
    else this.#logger.info(fields, 'snapshot written')
  }
}
