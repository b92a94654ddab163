import type { BrokerConfig } from '../../config/broker-config.ts'
import { type Clock, type Disk, DiskError, type Logger, type Timer } from '../../env/env.ts'
import { compareAndSwap, type ObjectStore, ObjectStoreError } from '../../env/object-store.ts'
import type { MetadataView } from '../metadata/image.ts'
import { requireOwn } from './foreign-objects.ts'
import { decodeLease, encodeLease, type LeaseContent, leaseKey } from './lease-format.ts'
import { generationOf } from './owner.ts'

/** While this file is in its data directory, a node does not take the lease. */
export const KEEP_OUT = 'keep-out-of-bucket'
const KEEP_OUT_TEXT =
  'This node has seen another one with its identity use the bucket, so it changes nothing there.\nDelete this file only if the other one is gone for good.\n'

/** How often per duration of the lease a holder renews it, and a node that waits reads it. */
const RENEWALS = 4
const LOOKS = 20
/** The share of the lease's duration that a holder relies on. The rest covers slow requests. */
const SURE_SHARE = 0.75
const MAX_CONFLICTS = 5

export interface LeaseOptions {
  readonly store: ObjectStore
  /** A clock that runs in real time. */
  readonly clock: Clock
  readonly logger: Logger
  readonly config: BrokerConfig
  readonly metadata: MetadataView
  readonly origin: () => string | undefined
  readonly disk: Disk
  /** The first log directory. */
  readonly directory: string
  /** Rejects unless the bucket belongs to a cluster with this identity. */
  readonly requireOwner: () => Promise<void>
  /** Called when this node has got the lease after it had to wait. */
  readonly onHeld: () => void
}

export type LeaseState = 'unknown' | 'held' | 'waiting' | 'locked out'

/** A moment by both clocks, since the monotonic one may stand still while a machine sleeps. */
type Moment = readonly [monotonicMs: number, wallMs: number]

/**
 * Tells a running cluster from its copies, whose disks say the same. Only the random incarnation
 * ids of its brokers differ, so the lease lists those, and each of them keeps the list up to date.
 * A node that is not listed takes the lease only if all have left it, if it has the very directory
 * of a member, or if nobody has renewed it for its duration.
 */
export class Lease {
  state: LeaseState = 'unknown'
  readonly #options: LeaseOptions
  readonly #nodeId: number
  readonly #directoryId: string
  readonly #keepOutPath: string
  #keepsOut: boolean
  /** The latest lease that was read or written. It replaces one that is missing or older. */
  #latest: LeaseContent | undefined
  /** The last read of the lease: its ETag, its time, and since when the ETag is unchanged. */
  #seen: { etag: string | undefined; askedAt: Moment; sameSinceMs: number } | undefined
  /** A moment before the latest write of the lease that lists this process. */
  #renewedAt: Moment | undefined
  /** The incarnation that had this directory before. Its last write may still arrive. */
  #predecessorId: string | undefined
  #waitsSinceMs: number | undefined
  #loggedState: LeaseState | undefined
  #looking: Promise<void> | undefined
  #timer: Timer | undefined
  #isStopped = false

  constructor(options: LeaseOptions) {
    const { config, disk, directory } = options
    this.#options = options
    this.#nodeId = config.get('node.id')
    this.#directoryId = disk.identityOf?.(directory) ?? ''
    this.#keepOutPath = `${directory}/${KEEP_OUT}`
    this.#keepsOut = disk.readWhole(this.#keepOutPath) !== undefined
  }

  /** Starts to take and renew the lease. The metadata must have this process registered. */
  start(): void {
    this.#options.metadata.subscribe((_image, { brokersChanged }) => {
      if (brokersChanged && this.#lacksMember()) this.#tick()
    })
    this.#tick()
  }

  /** Rejects with `ObjectStoreError` unless no other cluster can have the lease. */
  async require(): Promise<void> {
    if (this.#isSure) return
    if (!this.isOut) await this.#look()
    if (this.#isSure) return
    if (this.state === 'locked out') {
      throw new ObjectStoreError('settings', 'this node is locked out of the bucket')
    }
    throw new ObjectStoreError('unavailable', 'this node waits for the lease of the bucket')
  }

  /**
   * Leaves the lease. Once the last member has, another cluster may take it at once. May reject
   * like `require`.
   */
  async leave(): Promise<void> {
    this.stop()
    await this.#looking
    if (this.state === 'held') await this.#attempts()
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  /** True if another process is known to have the lease. */
  get isOut(): boolean {
    return this.state === 'waiting' || this.state === 'locked out'
  }

  get #durationMs(): number {
    return this.#options.config.get('ottla.remote.lease.ms')
  }

  get #isSure(): boolean {
    if (this.#isStopped || this.state !== 'held' || this.#renewedAt === undefined) return false
    const durationMs = Math.min(this.#durationMs, this.#latest?.durationMs ?? 0)
    return this.#msSince(this.#renewedAt) < SURE_SHARE * durationMs
  }

  #msSince([monotonicMs, wallMs]: Moment): number {
    const { clock } = this.#options
    return Math.max(clock.monotonicMs() - monotonicMs, clock.now() - wallMs)
  }

  #tick(): void {
    if (this.#isStopped) return
    // A failure of the bucket is ignored here, since the callers of `require` report it.
    void this.#look().catch((error: unknown) => {
      if (!(error instanceof ObjectStoreError)) throw error
    })
  }

  #look(): Promise<void> {
    if (this.#isStopped) return Promise.resolve()
    const { clock } = this.#options
    const startMs = clock.monotonicMs()
    this.#looking ??= this.#attempts().finally(() => {
      this.#looking = undefined
      this.#timer?.cancel()
      if (this.#isStopped) return
      const isEager = this.state === 'waiting' || this.#lacksMember()
      const dueMs = startMs + this.#durationMs / (isEager ? LOOKS : RENEWALS)
      this.#timer = clock.after(Math.max(0, dueMs - clock.monotonicMs()), () => this.#tick())
    })
    return this.#looking
  }

  async #attempts(): Promise<void> {
    for (let conflicts = 0; ; conflicts++) {
      try {
        return await this.#attempt()
      } catch (error) {
        if (!(error instanceof ObjectStoreError)) throw error
        if (error.failure === 'condition' && conflicts < MAX_CONFLICTS) continue
        // The wait for the lease to run out starts anew: its holder may not reach the bucket
        // either.
        if (this.#seen !== undefined) this.#seen.sameSinceMs = Number.POSITIVE_INFINITY
        throw error
      }
    }
  }

  async #attempt(): Promise<void> {
    const { store, clock, logger, metadata, requireOwner } = this.#options
    const askedAt: Moment = [clock.monotonicMs(), clock.now()]
    await requireOwner()
    const key = leaseKey(metadata.current.clusterId, generationOf(metadata.current.offset))
    const stored = await store.read(key)
    const found = stored && decodeLease(stored.body)
    if (stored !== undefined && found === undefined) requireOwn(store, key, 'lease', stored.body)
    const isSound = found !== undefined && found.sequence >= (this.#latest?.sequence ?? 0)
    if (isSound) this.#latest = found
    const before = this.#seen
    const isChanged = before !== undefined && before.etag !== stored?.etag
    const durationMs = this.#latest?.durationMs ?? this.#durationMs
    const isRecent = before !== undefined && this.#msSince(before.askedAt) < this.#durationMs / 2
    const nowMs = clock.monotonicMs()
    const sameSinceMs = isRecent && !isChanged ? Math.min(before.sameSinceMs, nowMs) : nowMs
    this.#seen = { etag: stored?.etag, askedAt, sameSinceMs }

    const own = this.#latest?.members.find(({ nodeId }) => nodeId === this.#nodeId)
    if (!this.#isRegistered(own)) {
      if (this.#directoryId !== '' && own?.directory === this.#directoryId) {
        this.#predecessorId = own.incarnationId
      }
      const isSuccessor = own !== undefined && own.incarnationId === this.#predecessorId
      const isFree =
        isSuccessor ||
        (stored === undefined && this.#waitsSinceMs === undefined) ||
        (isSound && found.members.every(({ directory }) => directory === null)) ||
        nowMs - sameSinceMs >= durationMs
      if (isSound && isChanged && !isSuccessor && this.#isOfAnother(found)) await this.#keepOut()
      if (this.#keepsOut || !isFree) return this.#stayOut(isSound ? found : undefined)
    } else if (isSound && isChanged && isRecent && this.#isUpToDate()) {
      // Another member has renewed the lease, so this one need not write it.
      return this.#hold(before.askedAt)
    }
    if (!isSound && (stored !== undefined || this.#latest !== undefined)) {
      logger.warn({ key }, 'the lease of the bucket is missing, damaged or outdated: replacing it')
    }
    const next = this.#next(this.#isRegistered(own))
    this.#seen.etag = await compareAndSwap(store, key, encodeLease(next), stored?.etag)
    this.#latest = next
    await this.#hold(askedAt)
  }

  /** Reports whether this is the process that the cluster of this node knows under that id. */
  #isRegistered(member: { nodeId: number; incarnationId: string } | undefined): boolean {
    if (member === undefined) return false
    const broker = this.#options.metadata.current.brokers.get(member.nodeId)
    return broker?.incarnationId === member.incarnationId
  }

  /**
   * Reports whether another cluster has renewed the lease. A member of this cluster lists a new
   * node soon, but may renew the lease once before that.
   */
  #isOfAnother({ members, writerId, durationMs }: LeaseContent): boolean {
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs - (this.#waitsSinceMs ?? nowMs) > durationMs) return true
    return !this.#isRegistered(members.find(({ nodeId }) => nodeId === writerId))
  }

  /** True if a broker has registered that the lease does not list. */
  #lacksMember(): boolean {
    const { brokers, offset } = this.#options.metadata.current
    const lease = this.#latest
    if (this.state !== 'held' || lease === undefined || lease.metadataOffset >= offset) return false
    return lease.members.filter((member) => this.#isRegistered(member)).length < brokers.size
  }

  #isUpToDate(): boolean {
    const own = this.#latest?.members.find(({ nodeId }) => nodeId === this.#nodeId)
    return !this.#isStopped && own?.directory === this.#directoryId && !this.#lacksMember()
  }

  #next(isListed: boolean): LeaseContent {
    const { metadata, origin } = this.#options
    const { brokers, offset } = metadata.current
    const latest = this.#latest
    const registered = [...brokers.values()].map(({ brokerId: nodeId, incarnationId = '' }) => {
      const known = latest?.members.find((member) => member.incarnationId === incarnationId)
      return { nodeId, incarnationId, directory: known?.directory ?? null }
    })
    const isBehind = isListed && latest !== undefined && latest.metadataOffset > offset
    const members = (isBehind ? latest.members : registered).map((member) => {
      const isOwn = member.nodeId === this.#nodeId
      // A node that stops also removes fenced members: one that was killed cannot leave by itself.
      const leaves = this.#isStopped && (isOwn || brokers.get(member.nodeId)?.fenced === true)
      return { ...member, directory: leaves ? null : isOwn ? this.#directoryId : member.directory }
    })
    return {
      sequence: (latest?.sequence ?? 0) + 1,
      origin: origin() ?? null,
      durationMs: this.#durationMs,
      writerId: this.#nodeId,
      metadataOffset: isBehind ? latest.metadataOffset : offset,
      members,
    }
  }

  async #hold(renewedAt: Moment): Promise<void> {
    const { logger, disk, onHeld } = this.#options
    const hasWaited = this.#waitsSinceMs !== undefined
    this.state = 'held'
    this.#renewedAt = renewedAt
    this.#waitsSinceMs = undefined
    this.#loggedState = undefined
    if (this.#keepsOut) await this.#onDisk(disk.remove(this.#keepOutPath))
    this.#keepsOut = false
    if (!hasWaited) return
    logger.info({}, 'this node has the lease of the bucket')
    onHeld()
  }

  async #keepOut(): Promise<void> {
    if (this.#keepsOut) return
    this.#keepsOut = true
    this.#renewedAt = undefined
    await this.#onDisk(
      this.#options.disk.replaceWhole(this.#keepOutPath, Buffer.from(KEEP_OUT_TEXT)),
    )
  }

  async #onDisk(change: Promise<void>): Promise<void> {
    try {
      await change
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      const fields = { file: this.#keepOutPath, reason: error.message }
      this.#options.logger.error(fields, 'cannot record whether this node may use the bucket')
    }
  }

  #stayOut(lease: LeaseContent | undefined): void {
    const { logger, store, clock } = this.#options
    const state = this.#keepsOut ? 'locked out' : 'waiting'
    this.#waitsSinceMs ??= clock.monotonicMs()
    this.state = state
    if (state === this.#loggedState) return
    // A node of this cluster that has the lease lists a new one with its next renewal at the latest.
    const expectsListing =
      lease !== undefined &&
      !this.#isOfAnother(lease) &&
      clock.monotonicMs() - this.#waitsSinceMs <= lease.durationMs / RENEWALS
    if (state === 'waiting' && expectsListing) return
    this.#loggedState = state
    const fields = { url: store.url, renewedByNode: lease?.writerId }
    if (state === 'waiting') {
      logger.warn(
        { ...fields, seconds: (lease?.durationMs ?? this.#durationMs) / 1_000 },
        'another process with the identity of this cluster has the lease of the bucket: this node changes nothing there unless the lease runs out. To try a copy, start it with --rehearse',
      )
      return
    }
    logger.error(
      { ...fields, file: this.#keepOutPath },
      `this node is locked out of the bucket, and changes nothing there: it is a copy of a cluster that has used the bucket at the same time, or was replaced by one. Stop it. To try a copy, start it with --rehearse. If the other one is gone for good, delete ${KEEP_OUT} in the data directory, and start again. The retention and deletions of this node then apply to the bucket; see docs/operating/backup.md`,
    )
  }
}
