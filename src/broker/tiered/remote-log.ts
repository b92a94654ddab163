import { ErrorCode, KafkaError } from '#protocol'
import { type ObjectStore, ObjectStoreError } from '../../env/object-store.ts'
import type { RemoteHistory } from '../log/remote-part.ts'
import { divergenceOf } from './divergence.ts'
import {
  type ManifestEntry,
  type RemoteSegment,
  type RestoreAbort,
  readManifest,
  remotePartOf,
  type StoredManifest,
} from './manifest.ts'
import { manifestKey, type PartitionPlace } from './object-keys.ts'
import { generationOf, UnreadableObject } from './owner.ts'
import { RemoteReader } from './reading/remote-reader.ts'
import type { Bucket, RemoteSegments, TieredPartition } from './remote-segments.ts'
import { checkSegment, checkWholeSegment } from './segment-check.ts'
import { readProducerSnapshot } from './segment-index.ts'

/** For so long, a segment that was verified whole is not read whole again. */
const VERIFIED_MS = 3_600_000

/** Reports whether the bucket, and not this program, is at fault. The message is for operators. */
export function isBucketError(error: unknown): error is ObjectStoreError | UnreadableObject {
  return error instanceof ObjectStoreError || error instanceof UnreadableObject
}

/** The offsets [from, to) of a partition are neither in the bucket nor on this disk. */
export class LackingOffsets extends ObjectStoreError {
  constructor({ store, partition }: RemoteSegments, from: number, to: number, why: string) {
    super(
      'settings',
      `${store.url} lacks the offsets ${from} to ${to - 1} of ${partition.topic}-${partition.index}, which are not on this disk: ${why}. Is it the right bucket?`,
    )
  }
}

/**
 * What the bucket has of one partition, according to the manifest that this broker saw last. Only
 * the part that has the same history as the local log counts. Asynchronous calls read the manifest
 * if they need to, and reject with errors for which `isBucketError` holds.
 */
export class RemoteLog implements RemoteSegments {
  readonly place: PartitionPlace
  readonly partition: TieredPartition
  readonly bucket: Bucket
  /** An offset whose page or segment could not be read. A leader repairs that in its next round. */
  suspectOffset: number | undefined
  /**
   * The end of the records that producers may count as stored although they are not committed: those
   * with acks=0 or acks=1, and all that the log had at first.
   */
  earlyAckOffset: number
  /** True once the broker is about to hand over. See `ReplicaManager.drainTiered`. */
  isDraining = false
  /** The manifest: null if the bucket has none, and undefined before the bucket has answered. */
  #stored: StoredManifest | null | undefined
  #reading: Promise<void> | undefined
  /** Counts the calls of `adopt`, so that the answer to an older read does not undo one. */
  #adoptions = 0
  #reader: RemoteReader | undefined
  /** The segments that were verified whole and still have a local copy, with the time, by id. */
  readonly #verified = new Map<string, { readonly endOffset: number; readonly atMs: number }>()

  constructor(bucket: Bucket, partition: TieredPartition) {
    const { clusterId } = bucket.metadata.current
    this.place = { clusterId, topicId: partition.topicId, partition: partition.index }
    this.partition = partition
    this.bucket = bucket
    this.earlyAckOffset = partition.log.logEndOffset
  }

  /** The offset from which this replica has only records of its own that it has not acknowledged. */
  get unacknowledgedFrom(): number {
    const { log, leaderEpochStartOffset } = this.partition
    const offset = Math.max(log.highWatermark, leaderEpochStartOffset, this.earlyAckOffset)
    return Math.min(offset, log.logEndOffset)
  }

  get store(): ObjectStore {
    return this.bucket.store
  }

  get reader(): RemoteReader {
    this.#reader ??= new RemoteReader(this)
    return this.#reader
  }

  /** The manifest, or undefined if the bucket has none or has not been asked. */
  get stored(): StoredManifest | undefined {
    return this.#stored ?? undefined
  }

  /**
   * The tiered end: the bucket has all records from the log start up to this offset. It is the log
   * start if the bucket has none, and undefined until the manifest is loaded.
   */
  get endOffset(): number | undefined {
    if (this.#stored === undefined) return undefined
    const { log } = this.partition
    const manifest = this.#stored?.manifest
    if (manifest === undefined || manifest.logStartOffset > log.logStartOffset) {
      return log.logStartOffset
    }
    const sharedEnd = Math.min(manifest.endOffset, log.logEndOffset, divergenceOf(manifest, log))
    return Math.max(log.logStartOffset, sharedEnd)
  }

  /** Aborted transactions that the index objects do not list. */
  get aborts(): readonly RestoreAbort[] {
    return this.#stored?.manifest.aborts ?? []
  }

  async load(): Promise<void> {
    if (this.#stored === undefined) await this.refresh()
  }

  /** Reads the manifest again. Calls during a read share it. */
  refresh(): Promise<void> {
    this.#reading ??= this.#read().finally(() => {
      this.#reading = undefined
    })
    return this.#reading
  }

  async #read(): Promise<void> {
    const adoptions = this.#adoptions
    const stored = await readManifest(this.store, this.place)
    if (adoptions === this.#adoptions) this.#stored = stored ?? null
  }

  /** Notes a manifest that this broker has just read or written. */
  adopt(stored: StoredManifest | undefined): void {
    this.#adoptions++
    this.#stored = stored ?? null
  }

  /**
   * Verifies a segment before its local copy is deleted. That may take several attempts, if this
   * replica has cut its segments elsewhere, and only the first one reads it whole.
   */
  async checkWhole(segment: RemoteSegment): Promise<void> {
    const nowMs = this.bucket.clock.monotonicMs()
    for (const [id, { endOffset, atMs }] of this.#verified) {
      // The verified segments are in the order of their offsets, and of their times.
      if (endOffset > this.partition.log.localLogStartOffset && nowMs - atMs < VERIFIED_MS) break
      this.#verified.delete(id)
    }
    if (this.#verified.has(segment.id)) {
      await checkSegment(this.store, this.place, segment)
      return
    }
    await checkWholeSegment(this.store, this.place, segment)
    this.#verified.set(segment.id, { endOffset: segment.endOffset, atMs: nowMs })
  }

  /** True if a cluster that was restored from this one has written the manifest. */
  get isTakenOver(): boolean {
    const written = this.#stored?.manifest.metadataOffset ?? 0
    return generationOf(written) > generationOf(this.bucket.metadata.current.offset)
  }

  /**
   * Returns the segment with `offset`, which must be below the local log start. Records of it from
   * the local log start on must be read locally. It may have no batch at or after the offset, if
   * the topic was once compacted. Also rejects with OFFSET_OUT_OF_RANGE, below the log start.
   */
  async segmentAt(offset: number): Promise<RemoteSegment> {
    for await (const segment of this.segments(offset)) return segment
    throw this.#lack(offset)
  }

  /**
   * Yields the segments with records from `fromOffset` up to the local log start at least, or
   * rejects. `isWanted` is asked about pages too, which are skipped unless it agrees.
   */
  async *segments(
    fromOffset: number,
    isWanted: (entry: ManifestEntry) => boolean = () => true,
  ): AsyncGenerator<RemoteSegment> {
    let offset = fromOffset
    let hasRefreshed = false
    for (;;) {
      const endOffset = await this.#reach(offset)
      const entries = this.#stored?.manifest.entries ?? []
      const isNext = (entry: ManifestEntry) =>
        entry.endOffset > offset && entry.baseOffset < endOffset && isWanted(entry)
      try {
        for await (const segment of this.bucket.pages.segments(this.place, entries, isNext)) {
          yield segment
          offset = segment.endOffset
        }
        offset = Math.max(offset, endOffset)
        if (offset >= this.partition.log.localLogStartOffset) return
      } catch (error) {
        // The manifest is read again once, since retention may have replaced the page.
        if (!(error instanceof UnreadableObject)) throw error
        if (hasRefreshed) {
          this.suspectOffset = offset
          throw error
        }
        hasRefreshed = true
        await this.refresh()
      }
    }
  }

  /**
   * Returns the tiered end, and reloads the manifest if that is not above `offset`. Rejects if
   * neither the bucket nor the local log has the offset.
   */
  async #reach(offset: number): Promise<number> {
    const reaches = () => (this.endOffset ?? -1) > offset
    if (!reaches()) await this.refresh()
    const { logStartOffset, localLogStartOffset } = this.partition.log
    if (offset < logStartOffset) throw new KafkaError(ErrorCode.OFFSET_OUT_OF_RANGE)
    if (!reaches() && offset < localLogStartOffset) throw this.#lack(offset)
    return this.endOffset ?? offset
  }

  #lack(offset: number): ObjectStoreError {
    const { topic, index, log } = this.partition
    if ((this.#stored?.manifest.logStartOffset ?? 0) > offset) {
      return new ObjectStoreError('unavailable', `${topic}-${index} is deleting offset ${offset}`)
    }
    const key = manifestKey(this.place)
    const why = this.#stored ? `${key} does not list them` : `${key} is missing`
    const from = Math.max(this.endOffset ?? 0, log.logStartOffset)
    return new LackingOffsets(this, from, log.localLogStartOffset, why)
  }

  /**
   * Returns where a follower can continue whose leader has the offsets below `localStartOffset` in
   * the bucket only: at the next end of a segment, or at the last. Rejects with `KafkaError`.
   */
  async restartPoint(
    localStartOffset: number,
    isFromEnd: boolean,
  ): Promise<{ readonly offset: number; readonly history: RemoteHistory }> {
    try {
      await this.refresh()
      const manifest = this.isTakenOver ? undefined : this.stored?.manifest
      const wanted = Math.max(localStartOffset, isFromEnd ? (manifest?.endOffset ?? 0) : 0)
      const reaches = ({ endOffset }: ManifestEntry) => endOffset >= wanted
      const last = await this.bucket.pages.first(this.place, manifest?.entries ?? [], reaches)
      if (manifest === undefined || last === undefined) {
        const reason = `${this.store.url} lacks what the leader has uploaded. Is it the same bucket?`
        throw new ObjectStoreError('settings', reason)
      }
      // The bucket's copies are verified first: the follower's log may be the last good copy.
      const { log } = this.partition
      const from = Math.max(log.localLogStartOffset, manifest.logStartOffset)
      const isLocal = ({ baseOffset, endOffset }: ManifestEntry) =>
        Math.max(baseOffset, from) < Math.min(endOffset, log.logEndOffset)
      for await (const each of this.bucket.pages.segments(this.place, manifest.entries, isLocal)) {
        await this.checkWhole(each)
      }
      const producers = await readProducerSnapshot(this.store, this.place, last)
      return { offset: last.endOffset, history: { part: remotePartOf(manifest), producers } }
    } catch (error) {
      if (!isBucketError(error)) throw error
      throw new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, error.message)
    }
  }
}
