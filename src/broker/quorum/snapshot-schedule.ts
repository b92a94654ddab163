import { KafkaError } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Logger } from '../../env/env.ts'
import { isRetriable } from '../log/disk-errors.ts'
import type { MetadataListener } from './metadata-log.ts'
import type { MetadataStorage } from './metadata-storage.ts'
import type { Raft } from './raft.ts'

/**
 * Writes a snapshot whenever enough metadata has been committed, and drops the part of the log that
 * it replaces.
 */
export class SnapshotSchedule {
  /** Bytes committed since the last snapshot. */
  newBytes = 0
  readonly #config: BrokerConfig
  readonly #logger: Logger
  readonly #storage: MetadataStorage
  #writing: Promise<void> | undefined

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
    const dueBytes = this.#config.get('metadata.log.max.record.bytes.between.snapshots')
    if (this.newBytes < dueBytes || this.#writing !== undefined) return
    this.newBytes = 0
    this.#writing = this.#write(raft, listener)
      .catch(failed)
      .finally(() => {
        this.#writing = undefined
      })
  }

  /** Resolves when no snapshot is being written. */
  async idle(): Promise<void> {
    await this.#writing
  }

  async #write(raft: Raft, listener: MetadataListener): Promise<void> {
    const { records, endOffset } = listener.snapshot()
    // There are only control records since the last snapshot.
    if (endOffset <= (raft.log.snapshot?.endOffset ?? 0)) return
    const id = { endOffset, epoch: raft.log.epochAt(endOffset - 1) }
    const { log, origin, snapshots } = this.#storage
    try {
      // The others may have committed records that are not on this disk yet, and a log that ends
      // before its snapshot counts as damaged.
      if (log.recoveryPoint < endOffset) await log.flush()
      // No later start reads the first batch.
      await origin.commit()
      await snapshots.write(id, records, raft.voterHistory.below(endOffset))
    } catch (error) {
      // A log that has failed for good reports that itself.
      if (!(error instanceof KafkaError) && !isRetriable(error)) throw error
      this.#logger.warn(
        { err: error },
        'no disk space for a snapshot; the metadata log keeps growing',
      )
      return
    }
    raft.log.snapshot = id
    const start = await this.#storage.dropPrefix()
    if (start !== undefined) {
      raft.log.trimmed(start)
      raft.voterHistory.forget(start.endOffset)
    }
    const { logStartOffset } = this.#storage.log
    this.#logger.info({ endOffset, logStartOffset }, 'snapshot written')
  }
}
