import type { Clock, Logger } from '../../env/env.ts'
import { dateAt } from '../../env/node/date-at.ts'
import {
  compareAndSwap,
  isConflict,
  type ObjectStore,
  ObjectStoreError,
  pagesOf,
} from '../../env/object-store.ts'
import { MISSING_REMOTE_PART } from '../log/remote-part.ts'
import type { MetadataView } from '../metadata/image.ts'
import { requireOwn } from './foreign-objects.ts'
import { decodeLease, leaseKey } from './lease-format.ts'
import { listTopicIds } from './object-keys.ts'
import {
  backupsFolder,
  decodeOwner,
  encodeOwner,
  generationOf,
  isBackupKey,
  type Owner,
  ownerKey,
  UnreadableObject,
} from './owner.ts'
import type { TieredPartition } from './remote-segments.ts'

export interface FenceOptions {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly logger: Logger
  readonly metadata: MetadataView
  readonly replicas: { partitions(): Iterable<TieredPartition> }
  /** Returns the origin of the metadata log, which tells it from one begun anew (`LogOrigin`). */
  readonly origin: () => string | undefined
}

const ADVICE =
  'If its disks are lost, use ottla restore, which fences it for good (docs/operating/backup.md); for a new cluster, use another prefix or cluster id'

/**
 * Keeps a cluster from changing a bucket that belongs to another one with its id: to the cluster
 * that was restored from it, or to the one whose disks this one has lost.
 */
export class Fence {
  readonly #options: FenceOptions
  #reason: string | undefined
  /** The ETag of the owner object, once it names this cluster and the rest of the bucket agrees. */
  #confirmed: string | undefined
  /** The search for other owners that is in progress, which concurrent callers share. */
  #confirming: Promise<string | undefined> | undefined

  constructor(options: FenceOptions) {
    this.#options = options
  }

  /** True if the last call of `require` found that another cluster owns the bucket. */
  get isFenced(): boolean {
    return this.#reason !== undefined
  }

  /**
   * Asks the bucket whether this cluster owns it, and claims one without an owner. Must be called
   * before each change. Rejects with `ObjectStoreError`, whose failure is `settings` if the cluster
   * is fenced.
   */
  async require(): Promise<void> {
    const { store, logger, metadata } = this.#options
    const key = ownerKey(metadata.current.clusterId)
    if (this.#confirmed !== undefined && (await store.read(key))?.etag === this.#confirmed) return
    this.#confirmed = undefined
    this.#confirming ??= this.#objection(key).finally(() => {
      this.#confirming = undefined
    })
    const reason = await this.#confirming
    if (reason !== undefined && reason !== this.#reason) {
      const message = 'this cluster is fenced: it uploads and deletes nothing in the bucket'
      logger.error({ url: store.url, reason }, message)
    }
    this.#reason = reason
    if (reason === undefined) return
    throw new ObjectStoreError('settings', `this cluster is fenced: ${reason}`)
  }

  /**
   * Returns why this cluster must not use the bucket, or else claims it. The owner object may be
   * missing, damaged or outdated, so the backups and the lease are checked too.
   */
  async #objection(key: string, isAgain = false): Promise<string | undefined> {
    const { store, clock, logger, metadata, origin } = this.#options
    const { clusterId, offset } = metadata.current
    const generation = generationOf(offset)
    const stored = await store.read(key)
    const owner = stored && soundOwner(key, stored.body)
    if (owner !== undefined && owner.generation >= generation) {
      const since = dateAt(owner.sinceMs).toISOString()
      if (owner.generation > generation) {
        return `ottla restore gave the bucket to another cluster at ${since}`
      }
      if (!this.#isOwn(owner.origin)) {
        return `since ${since} the bucket belongs to another cluster with the id ${clusterId}. ${ADVICE}`
      }
    }
    const last = await lastGenerationIn(store, clusterId)
    if (last !== undefined && last > generation) {
      return `ottla restore gave the bucket to another cluster, whose backup is in ${backupsFolder(clusterId)}${last}`
    }
    if (owner?.generation === generation) {
      this.#confirmed = stored?.etag
      return undefined
    }
    if ((last ?? owner?.generation ?? generation) < generation) {
      return 'the bucket has no trace of the restore that made this cluster, which was a rehearsal or used another bucket. Use ottla restore again, which fences the original and lacks what was written here (docs/operating/backup.md)'
    }
    const lease = await store.read(leaseKey(clusterId, generation))
    if (!this.#isOwn((lease && decodeLease(lease.body))?.origin ?? null)) {
      return `the lease of the bucket belongs to another cluster with the id ${clusterId}. ${ADVICE}`
    }
    if (stored !== undefined && owner === undefined) requireOwn(store, key, 'owner', stored.body)
    await this.#requireNoOther()
    const own = encodeOwner({ generation, origin: origin() ?? null, sinceMs: clock.now() })
    try {
      this.#confirmed = await compareAndSwap(store, key, own, stored?.etag)
    } catch (error) {
      if (isAgain || !isConflict(error)) throw error
      // Another node has written the owner first, so it is read again.
      return this.#objection(key, true)
    }
    if (stored !== undefined || last !== undefined) {
      const message =
        'the owner of the bucket was missing, damaged or outdated, and is written anew'
      logger.warn({ url: store.url, key }, message)
    }
    return undefined
  }

  /** Reports whether the origin is that of this cluster's metadata log. An unknown one fits any. */
  #isOwn(origin: string | null): boolean {
    return origin === null || (this.#options.origin() ?? origin) === origin
  }

  /**
   * Rejects if the bucket is empty although this node has left records to one: it is the wrong
   * bucket. Other partitions must not begin to upload here, or no bucket would have all records.
   */
  async #requireNoOther(): Promise<void> {
    const { store, metadata, replicas } = this.#options
    const tiered = [...replicas.partitions()].find(
      ({ log }) =>
        log.tiering.remotePart !== undefined && log.tiering.remotePart !== MISSING_REMOTE_PART,
    )
    if (tiered === undefined) return
    if ((await listTopicIds(store, metadata.current.clusterId)).length > 0) return
    const { topic, index, log } = tiered
    throw new ObjectStoreError(
      'settings',
      `${store.url} has nothing of this cluster, so it lacks the offsets ${log.logStartOffset} to ${log.localLogStartOffset - 1} of ${topic}-${index}, which are not on this disk. Is it the right bucket?`,
    )
  }
}

/** Decodes the owner, unless it is damaged. Throws `ObjectStoreError` for a later format. */
function soundOwner(key: string, bytes: Buffer): Owner | undefined {
  try {
    return decodeOwner(key, bytes)
  } catch (error) {
    if (!(error instanceof UnreadableObject)) throw error
    if (!error.isLater) return undefined
    throw new ObjectStoreError('settings', `${error.message}, or delete it if it is damaged`)
  }
}

/** Returns the highest generation that has a backup. Every restore writes one for its own. */
async function lastGenerationIn(store: ObjectStore, clusterId: string) {
  const prefix = backupsFolder(clusterId)
  let last: number | undefined
  for await (const { folders } of pagesOf(store, prefix, true)) {
    for (const folder of folders) {
      const name = folder.slice(prefix.length, -1)
      if (!/^\d{1,5}$/.test(name)) continue
      for await (const { objects } of pagesOf(store, folder)) {
        if (!objects.some(({ key }) => isBackupKey(key))) continue
        last = Math.max(last ?? 0, Number(name))
        break
      }
    }
  }
  return last
}
