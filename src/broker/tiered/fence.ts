import type { Clock, Logger } from '../../env/env.ts'
import { dateAt } from '../../env/node/date-at.ts'
import { type ObjectStore, ObjectStoreError } from '../../env/object-store.ts'
import { MISSING_REMOTE_PART } from '../log/remote-part.ts'
import type { MetadataView } from '../metadata/image.ts'
import { listTopicIds } from './object-keys.ts'
import {
  decodeOwner,
  encodeOwner,
  generationOf,
  type Owner,
  ownerKey,
  UnreadableObject,
} from './owner.ts'
import type { TieredPartition } from './remote-segments.ts'

export interface FenceOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly metadata: MetadataView
  readonly replicas: { partitions(): Iterable<TieredPartition> }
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
      await this.#requireNoOther(store)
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

  /**
   * An empty bucket is the wrong one for a node that has left records to a bucket. Other partitions
   * must not begin to do so here, or no bucket would have all.
   */
  async #requireNoOther(store: ObjectStore): Promise<void> {
    const { metadata, replicas } = this.#options
    const tiered = [...replicas.partitions()].find(
      ({ log }) => log.remotePart !== undefined && log.remotePart !== MISSING_REMOTE_PART,
    )
    if (tiered === undefined) return
    if ((await listTopicIds(store, metadata.current.clusterId)).length > 0) return
    const { topic, index, log } = tiered
    throw new ObjectStoreError(
      'settings',
      `${store.url} has nothing of this cluster, so it lacks the offsets ${log.logStartOffset} to ${log.localLogStartOffset - 1} of ${topic}-${index}, which are not on this disk. Is it the right bucket?`,
    )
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
