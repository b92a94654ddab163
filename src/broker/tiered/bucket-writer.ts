import { inChunks } from '../../base/in-chunks.ts'
import { Slots } from '../../base/slots.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { NO_LIMIT } from '../../config/keys/row.ts'
import type { Logger, Random } from '../../env/env.ts'
import { endOfTurn } from '../../env/pause.ts'
import { Throttler } from '../log/throttler.ts'
import type { Fence } from './fence.ts'
import { requireConditions } from './probe.ts'
import type { Bucket } from './remote-segments.ts'

/** Partitions that read or write manifests, or delete objects, at the same time. */
const MAX_CHORES = 16
const KEYS_PER_DELETE = 1_000

export interface BucketWriterOptions {
  readonly bucket: Bucket
  readonly config: BrokerConfig
  readonly logger: Logger
  readonly random: Random
  readonly fence: Fence
}

/** What all changes of the bucket have in common: permission, limits and counts. */
export class BucketWriter {
  readonly bucket: Bucket
  readonly logger: Logger
  readonly random: Random
  /** For uploads of segments. */
  readonly copies: Slots
  /** For everything else, so that it does not wait for uploads. */
  readonly chores = new Slots(() => MAX_CHORES)
  readonly totals = { copies: 0, copiedBytes: 0, copyErrors: 0, deletes: 0, deleteErrors: 0 }
  readonly #config: BrokerConfig
  readonly #fence: Fence
  readonly #throttler: Throttler
  /** In progress, or passed. */
  #probe: Promise<void> | undefined

  constructor({ bucket, config, logger, random, fence }: BucketWriterOptions) {
    this.bucket = bucket
    this.logger = logger
    this.random = random
    this.#config = config
    this.#fence = fence
    this.copies = new Slots(() => config.get('remote.log.manager.copier.thread.pool.size'))
    this.#throttler = new Throttler(bucket.clock, () => this.#bytesPerSecond)
  }

  get #bytesPerSecond(): number {
    return this.#config.get('remote.log.manager.copy.max.bytes.per.second')
  }

  /**
   * Must be called before anything in the bucket changes, and before anything is deleted because
   * the bucket has it. Rejects with `ObjectStoreError`.
   */
  async requireWritable(): Promise<void> {
    const { store, metadata } = this.bucket
    await this.#fence.require(store)
    const key = `${metadata.current.clusterId}/probe-${this.#config.get('node.id')}`
    const unique = () => this.random.bytes(8).toString('hex')
    this.#probe ??= requireConditions(store, key, unique()).catch((error: unknown) => {
      this.#probe = undefined
      throw error
    })
    await this.#probe
  }

  /** Lets others run between the steps of an upload, and keeps to the quota. */
  async pace(sizeBytes: number): Promise<void> {
    if (this.#bytesPerSecond < NO_LIMIT) await this.#throttler.pause(sizeBytes)
    await endOfTurn(this.bucket.clock)
  }

  async delete(keys: readonly string[]): Promise<void> {
    for (const some of inChunks(keys, KEYS_PER_DELETE)) {
      try {
        await this.requireWritable()
        this.totals.deletes++
        await this.bucket.store.delete(some)
      } catch (error) {
        this.totals.deleteErrors++
        throw error
      }
    }
  }
}
