import type { Clock, Logger } from '../../env/env.ts'
import { dateAt } from '../../env/node/date-at.ts'
import { type ObjectStore, ObjectStoreError } from '../../env/object-store.ts'
import type { MetadataView } from '../metadata/image.ts'
import {
  decodeOwner,
  encodeOwner,
  generationOf,
  type Owner,
  ownerKey,
  UnreadableObject,
} from './owner.ts'

export interface FenceOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly metadata: MetadataView
  /** Of the metadata log. */
  readonly origin: () => string | undefined
}

/**
 * Keeps a cluster from changing a bucket that belongs to another one with its id: to the cluster
 * that was restored from it, or to the one whose disks this one has lost.
 */
export class Fence {
  readonly #options: FenceOptions
  #reason: string | undefined

  constructor(options: FenceOptions) {
    this.#options = options
  }

  /** As of the last `require`. */
  get isFenced(): boolean {
    return this.#reason !== undefined
  }

  /**
   * Asks the bucket whether this cluster owns it, and claims one without an owner. Must be called
   * before each change. Rejects with `ObjectStoreError`, whose failure is `settings` if the cluster
   * is fenced.
   */
  async require(store: ObjectStore): Promise<void> {
    const reason = this.#objection(await this.#owner(store))
    if (reason !== undefined && reason !== this.#reason) {
      const message = 'this cluster is fenced: it uploads and deletes nothing in the bucket'
      this.#options.logger.error({ url: store.url, reason }, message)
    }
    this.#reason = reason
    if (reason === undefined) return
    throw new ObjectStoreError('settings', `this cluster is fenced: ${reason}`)
  }

  async #owner(store: ObjectStore): Promise<Owner> {
    const { clock, metadata, origin } = this.#options
    const { clusterId, offset } = metadata.current
    const key = ownerKey(clusterId)
    try {
      const stored = await store.read(key)
      if (stored !== undefined) return decodeOwner(key, stored.body)
      const generation = generationOf(offset)
      const own = { generation, origin: origin() ?? null, sinceMs: clock.now() }
      await store.write(key, encodeOwner(own), { ifAbsent: true })
      return own
    } catch (error) {
      if (error instanceof UnreadableObject) throw new ObjectStoreError('settings', error.message)
      if (!(error instanceof ObjectStoreError) || error.failure !== 'condition') throw error
      // Another node was faster.
      const stored = await store.read(key)
      if (stored !== undefined) return this.#owner(store)
      throw new ObjectStoreError('unavailable', `${key} could not be created`, { cause: error })
    }
  }

  #objection(owner: Owner): string | undefined {
    const { clusterId, offset } = this.#options.metadata.current
    const origin = this.#options.origin() ?? owner.origin
    if (owner.generation === generationOf(offset) && (owner.origin ?? origin) === origin) {
      return undefined
    }
    const since = dateAt(owner.sinceMs).toISOString()
    return owner.generation > generationOf(offset)
      ? `ottla restore gave the bucket to another cluster at ${since}`
      : `since ${since} the bucket belongs to another cluster with the id ${clusterId}. If its disks are lost, use ottla restore; for a new cluster, use another prefix or cluster id`
  }
}
