import { ErrorCode, KafkaError } from '#protocol'
import { DAY_MS, HOUR_MS } from '../../config/keys/row.ts'
import { ObjectStoreError } from '../../env/object-store.ts'
import { expiryTimeOf } from '../log/deletion/retention.ts'
import { MISSING_REMOTE_PART } from '../log/remote-part.ts'
import type { BucketWriter } from './bucket-writer.ts'
import { expiredUpTo, fold, isExpired, splitAt } from './entry-tree.ts'
import { requireOwn } from './foreign-objects.ts'
import {
  decodeManifest,
  encodePage,
  type Manifest,
  type ManifestEntry,
  type ReplacedManifest,
  type StoredManifest,
  type TopicDescription,
  writeManifest,
} from './manifest.ts'
import { manifestKey, newObjectId, objectKey } from './object-keys.ts'
import { deleteEntries, sweepOrphans } from './orphans.ts'
import { generationOf, UnreadableObject } from './owner.ts'
import { inOrderOnce } from './reading/whole-slice.ts'
import { takeOver } from './reconcile-manifest.ts'
import type { RemoteLog } from './remote-log.ts'
import { Repair } from './repair.ts'
import { batchesOf, type SegmentContent, uploadSegment } from './segment-upload.ts'
import { sharedEndOf } from './shared-end.ts'
import { type StableRange, stableRange } from './stable-range.ts'
import { bytesOf, isCopying, isDueToUpload } from './upload-schedule.ts'

/** Small segments share a write of the manifest, up to this many and for this long. */
const SEGMENTS_PER_WRITE = 32
const MS_PER_WRITE = 1_000
/** The task intervals before the first sweep for unlisted objects. A failover is busy enough. */
const FIRST_SWEEP_AFTER = 10

interface Uploaded {
  readonly segment: ManifestEntry
  readonly completeMs: number
}

/**
 * Changes what the bucket has of one partition, for one leader epoch. Objects are uploaded before
 * the manifest lists them, and deleted after it has ceased to. One `round` runs at a time.
 */
export class RemoteLeader {
  readonly leaderEpoch: number
  readonly #writer: BucketWriter
  readonly #remote: RemoteLog
  readonly #intervalMs: () => number
  readonly #repair: Repair
  /**
   * No manifest can describe this log beyond this offset. Epochs do not always show that: a single
   * node keeps its epoch through a clean stop, even if its disk is replaced by an older copy.
   */
  #knownEnd: number
  /** The manifest as this leader wrote it last. Undefined while that is in doubt. */
  #stored: StoredManifest | undefined
  /** Segments that the manifest does not list yet. They survive a write that fails. */
  #uploaded: Uploaded[] = []
  #hasWritten = false
  #sweepAtMs: number
  /** Since when this leader has had nothing to upload. */
  #idleSinceMs: number
  /** The first segment of the oldest entry, cached so that retention need not read its pages. */
  #oldest: { readonly id: string; readonly segment: ManifestEntry } | undefined

  constructor(writer: BucketWriter, remote: RemoteLog, intervalMs: () => number) {
    this.leaderEpoch = remote.partition.leaderEpoch
    this.#writer = writer
    this.#remote = remote
    this.#intervalMs = intervalMs
    this.#repair = new Repair(writer, remote, {
      knownEnd: () => this.#knownEnd,
      upload: (content) => this.#upload(content),
    })
    this.#knownEnd = remote.partition.leaderEpochStartOffset
    this.#sweepAtMs = this.#soonMs
    this.#idleSinceMs = this.#nowMs
  }

  get isCurrent(): boolean {
    const { isLeader, leaderEpoch } = this.#remote.partition
    return isLeader && leaderEpoch === this.leaderEpoch
  }

  /** True if the manifest is known to agree with the log. */
  get hasClaimed(): boolean {
    return this.#stored !== undefined && this.isCurrent
  }

  get #nowMs(): number {
    return this.#writer.bucket.clock.now()
  }

  get #soonMs(): number {
    return this.#writer.bucket.clock.monotonicMs() + FIRST_SWEEP_AFTER * this.#intervalMs()
  }

  /** Uploads, expires and sweeps as far as due. Resolves to true if there may be more to upload. */
  async round(): Promise<boolean> {
    try {
      return await this.#round()
    } catch (error) {
      const remote = this.#remote
      const { logStartOffset } = remote.partition.log
      if (error instanceof UnreadableObject) remote.suspectOffset ??= logStartOffset
      throw error
    }
  }

  async #round(): Promise<boolean> {
    const { chores, bucket } = this.#writer
    const { stored, suspectOffset } = this.#remote
    if (this.#stored?.etag !== stored?.etag || suspectOffset !== undefined) this.#stored = undefined
    const claimed = this.#stored ?? (await chores.run(() => this.#claim()))
    if (claimed === undefined) return false
    let hasMore = false
    try {
      hasMore = await this.#uploadSome(claimed.manifest)
    } finally {
      // A segment that cannot be uploaded must hold up neither earlier ones nor retention.
      await chores.run(() => this.#update(claimed))
    }
    if (!hasMore && bucket.clock.monotonicMs() >= this.#sweepAtMs) {
      await chores.run(() => this.#sweep())
    }
    return hasMore
  }

  /** Writes the manifest with this epoch, after which no earlier leader can. */
  async #claim(): Promise<StoredManifest | undefined> {
    const remote = this.#remote
    this.#requireCurrent()
    const { found, defect } = await this.#read()
    const { log, config } = remote.partition
    if (found === undefined && !config['remote.storage.enable']) {
      log.tiering.trustStart()
      return undefined
    }
    await this.#writer.requireWritable()
    this.#requireCurrent()
    const manifest = found?.manifest
    const repair = this.#repair
    const isInDoubt = log.tiering.remotePart === MISSING_REMOTE_PART && !manifest?.entries.length
    if (isInDoubt && !(await repair.hasOlderSegments())) log.tiering.trustStart()
    const generation = generationOf(remote.bucket.metadata.current.offset)
    if (generationOf(manifest?.metadataOffset ?? 0) < generation) await repair.recallAborts()
    if (manifest === undefined) {
      this.#uploaded = []
      return this.#replace(found, await repair.rebuild(defect), -1)
    }
    if (manifest.leaderEpoch > this.leaderEpoch || manifest.isDeleted || remote.isTakenOver) {
      // The epoch may be one of a history that the cluster has lost.
      if (!manifest.isDeleted && !remote.isTakenOver) {
        remote.partition.leaderState?.passEpoch(manifest.leaderEpoch)
      }
      const reason = `${manifestKey(manifest)} was written in leader epoch ${manifest.leaderEpoch}, and this broker leads in ${this.leaderEpoch}`
      throw new ObjectStoreError('condition', reason)
    }
    const upload = (content: SegmentContent) => this.#upload(content)
    // Only a manifest that this leader has not written yet is compared with the log.
    if (!this.#hasWritten) this.#knownEnd = await sharedEndOf(remote, manifest, this.#knownEnd)
    const entries = await takeOver(this.#writer, remote, manifest, this.#knownEnd, repair, upload)
    if (entries === undefined) return undefined
    const isCut = entries !== manifest.entries && manifest.entries.length > 0
    const mended = remote.suspectOffset === undefined ? entries : await repair.mend(entries)
    remote.suspectOffset = undefined
    return this.#replace(found, mended, isCut ? -1 : manifest.completeMs)
  }

  /** Reads the manifest. If it is missing or damaged, `defect` says which. */
  async #read(): Promise<{ found: ReplacedManifest | undefined; defect: string }> {
    const { store, place, partition } = this.#remote
    const object = await store.read(manifestKey(place))
    try {
      const found = object && { manifest: decodeManifest(place, object.body), etag: object.etag }
      this.#remote.adopt(found)
      return { found, defect: `${manifestKey(place)} is missing` }
    } catch (error) {
      if (!(error instanceof UnreadableObject) || error.isLater) throw error
      // The object may be somebody else's, unless this log has records that only the bucket has.
      if (object !== undefined && partition.log.tiering.remotePart === undefined) {
        requireOwn(store, manifestKey(place), 'manifest', object.body)
      }
      return { found: object && { manifest: undefined, etag: object.etag }, defect: error.message }
    }
  }

  async #uploadSome({ endOffset }: Manifest): Promise<boolean> {
    const { partition } = this.#remote
    const { copies, bucket } = this.#writer
    const startOffset = Math.max(endOffset, partition.log.logStartOffset)
    // Earlier uploads are forgotten if the manifest lists them by now, or they were deleted.
    if (this.#uploaded[0]?.segment.baseOffset !== startOffset) this.#uploaded = []
    const untilMs = bucket.clock.monotonicMs() + MS_PER_WRITE
    const firstOffset = this.#uploaded.at(-1)?.segment.endOffset ?? startOffset
    do {
      const offset = this.#uploaded.at(-1)?.segment.endOffset ?? startOffset
      const isDue = this.#writer.isStopping
        ? offset < partition.log.stableOffset
        : isDueToUpload(partition.log, offset, this.#nowMs)
      if (!isCopying(partition.config) || !isDue) return false
      if (this.#uploaded.length >= SEGMENTS_PER_WRITE) break
      if (!(await copies.run(() => this.#copy(offset, offset === firstOffset)))) return false
    } while (bucket.clock.monotonicMs() < untilMs)
    return true
  }

  /** Uploads a segment. Resolves to false if retention or DeleteRecords was faster. */
  async #copy(offset: number, asksFirst: boolean): Promise<boolean> {
    const { partition } = this.#remote
    this.#requireCurrent()
    if (asksFirst) await this.#writer.requireWritable()
    const { log } = partition
    const isGone = () => offset < log.localLogStartOffset || log !== partition.log
    try {
      const range = isGone() ? undefined : await stableRange(log, offset)
      if (range === undefined) return false
      const segment = await this.#upload({ batches: batchesOf(log, range), ...range })
      this.#uploaded.push({ segment, completeMs: this.#completeMsOf(range, segment) })
      return true
    } catch (error) {
      if (error instanceof KafkaError && isGone()) return false
      throw error
    }
  }

  /**
   * Returns a time before which all acknowledged records are in this upload or earlier, or -1. As a
   * follower, this replica may have got records long after they were acknowledged.
   */
  #completeMsOf({ endOffset, appendedMs }: StableRange, { newestMs }: ManifestEntry): number {
    const { log } = this.#remote.partition
    // The time is unknown if the upload leaves out later records of its segment.
    const isCut = log.tiering.segmentsFrom(endOffset)[0]?.baseOffset !== endOffset
    if (isCut && endOffset < log.logEndOffset) return -1
    const isOwn = endOffset > this.#remote.partition.leaderEpochStartOffset
    return Math.floor(isOwn ? appendedMs : Math.min(appendedMs, newestMs))
  }

  async #upload(content: SegmentContent): Promise<ManifestEntry> {
    const { store, place } = this.#remote
    const { random, totals } = this.#writer
    const id = newObjectId(this.leaderEpoch, random)
    totals.copies++
    this.#knownEnd = Math.max(this.#knownEnd, content.endOffset)
    const segment = await uploadSegment(store, place, id, content, async (sizeBytes) => {
      await this.#writer.pace(sizeBytes)
      this.#requireCurrent()
    })
    totals.copiedBytes += segment.sizeBytes
    return segment
  }

  /** Adds new segments to the manifest and applies retention, and writes it if it changed. */
  async #update(stored: StoredManifest): Promise<void> {
    const { manifest } = stored
    const { partition } = this.#remote
    const added = this.#uploaded.map(({ segment }) => segment)
    const isAdjacent = (added[0]?.baseOffset ?? manifest.endOffset) === manifest.endOffset
    const entries = [...manifest.entries, ...added]
    this.#requireCurrent()
    await this.#expire(isAdjacent ? entries : added)
    const { log } = partition
    const isOff = this.#isOff
    const isAllThere = (entries.at(-1)?.endOffset ?? 0) >= log.logEndOffset
    const isComplete = !isOff && (isAllThere || log.logStartOffset === log.logEndOffset)
    const isUnchanged =
      added.length === 0 &&
      (isOff ? entries.length === 0 : log.logStartOffset === manifest.logStartOffset) &&
      !(isComplete && this.#isDueToConfirm(manifest)) &&
      JSON.stringify(this.#describeTopic()) === JSON.stringify(manifest.topic)
    if (isUnchanged) return
    if (added.length > 0) this.#idleSinceMs = this.#nowMs
    const uploadedMs = Math.max(manifest.completeMs, this.#uploaded.at(-1)?.completeMs ?? -1)
    await this.#replace(stored, entries, isComplete ? this.#nowMs : uploadedMs, isOff)
  }

  /** True if the operator has given up what the bucket has, and the log start has passed it. */
  get #isOff(): boolean {
    const { log, config } = this.#remote.partition
    const isGivenUp = !config['remote.storage.enable'] && config['remote.log.delete.on.disable']
    return isGivenUp && log.tiering.remotePart === undefined
  }

  /**
   * Reports whether an idle partition should rewrite its manifest to confirm that it is complete.
   * The intervals double, up to an hour.
   */
  #isDueToConfirm({ completeMs }: Manifest): boolean {
    const rollMs = this.#remote.partition.config['ottla.remote.roll.ms']
    const idleMs = Math.min(completeMs - this.#idleSinceMs, HOUR_MS)
    return rollMs >= 0 && this.#nowMs - completeMs >= Math.max(rollMs, idleMs)
  }

  /** Moves the log start past the segments that exceed the topic's retention. */
  async #expire(entries: readonly ManifestEntry[]): Promise<void> {
    const { log, config } = this.#remote.partition
    if (this.#writer.isRetentionDelayed) return
    const [ms, bytes] = [config['retention.ms'], config['retention.bytes']]
    const endOffset = entries.at(-1)?.endOffset
    if (endOffset === undefined || !config['cleanup.policy'].includes('delete')) return
    // A segment that the bucket has in part is not counted twice.
    const local = log.tiering
      .segmentsFrom(endOffset)
      .filter(({ baseOffset }) => baseOffset >= endOffset)
    const retention = {
      beforeMs:
        ms < 0 ? Number.NEGATIVE_INFINITY : expiryTimeOf(log, this.#writer.bucket.clock) - ms,
      surplusBytes: bytes < 0 ? -1 : bytesOf(entries) + bytesOf(local) - bytes,
    }
    if (ms < 0 && retention.surplusBytes < 0) return
    const oldest = await this.#oldestOf(entries)
    if (oldest === undefined || !isExpired(oldest, retention)) return
    const offset = await expiredUpTo(entries, retention, this.#readPage)
    this.#requireCurrent()
    const { logStartOffset } = log
    await log.advanceLogStart(Math.min(offset, log.highWatermark))
    const isTooOld = oldest.newestMs < retention.beforeMs
    log.tiering.reportExpired(logStartOffset, isTooOld ? 'retention.ms' : 'retention.bytes')
  }

  async #oldestOf(entries: readonly ManifestEntry[]): Promise<ManifestEntry | undefined> {
    const [first] = entries
    if (first !== undefined && first.id === this.#oldest?.id) return this.#oldest.segment
    const segment = await this.#writer.bucket.pages.first(this.#remote.place, entries, () => true)
    this.#oldest = first && segment && { id: first.id, segment }
    return segment
  }

  readonly #readPage = (page: ManifestEntry) => {
    return this.#writer.bucket.pages.entriesOf(this.#remote.place, page)
  }

  /** Writes a manifest with the entries from the log start on, and deletes the others. */
  async #replace(
    previous: ReplacedManifest | undefined,
    entries: readonly ManifestEntry[],
    completeMs: number,
    dropsAll = false,
  ): Promise<StoredManifest> {
    const { store, place, partition } = this.#remote
    await this.#writer.requireWritable()
    const { logStartOffset } = partition.log
    const offset = dropsAll ? Number.POSITIVE_INFINITY : logStartOffset
    const { before, after, opened } = await splitAt(entries, offset, this.#readPage)
    const kept = await fold(after, async (content, baseOffset) => {
      const id = newObjectId(this.leaderEpoch, this.#writer.random)
      await store.write(objectKey(place, { baseOffset, id }, '.page'), encodePage(content))
      return id
    })
    const sweepAtMs = this.#sweepAtMs
    // A sweep is scheduled soon, in case the deletion below fails.
    if (before.length > 0) this.#sweepAtMs = Math.min(sweepAtMs, this.#soonMs)
    const stored = await this.#write(kept, logStartOffset, previous, completeMs)
    this.#uploaded = this.#uploaded.filter(({ segment }) => !entries.includes(segment))
    await deleteEntries(this.#writer, place, before)
    await this.#writer.delete(opened.map((page) => objectKey(place, page, '.page')))
    this.#sweepAtMs = sweepAtMs
    return stored
  }

  async #write(
    entries: readonly ManifestEntry[],
    logStartOffset: number,
    previous: ReplacedManifest | undefined,
    completeMs: number,
  ): Promise<StoredManifest> {
    const { store, place, partition, bucket } = this.#remote
    this.#requireCurrent()
    const { log } = partition
    const endOffset = entries.at(-1)?.endOffset ?? logStartOffset
    const aborts = inOrderOnce([...(previous?.manifest?.aborts ?? []), ...this.#repair.aborts])
    const next = {
      ...place,
      leaderEpoch: this.leaderEpoch,
      metadataOffset: bucket.metadata.current.offset,
      isDeleted: false,
      topic: this.#describeTopic(),
      ...{ logStartOffset, endOffset, completeMs, epochs: log.epochIds.from(0) },
      aborts: aborts.filter(({ lastOffset }) => lastOffset >= logStartOffset),
      entries,
    }
    this.#knownEnd = Math.max(this.#knownEnd, endOffset)
    this.#stored = undefined
    this.#stored = await writeManifest(store, next, previous)
    this.#hasWritten = true
    this.#remote.adopt(this.#stored)
    this.#repair.written()
    return this.#stored
  }

  #describeTopic(): TopicDescription {
    const { partition, bucket } = this.#remote
    const topic = bucket.metadata.current.topicsById.get(partition.topicId)
    const image = topic?.partitions[partition.index]
    if (topic === undefined || image === undefined) throw notLeader()
    return {
      name: topic.name,
      partitionCount: topic.partitions.length,
      replicationFactor: image.replicas.length - image.addingReplicas.length,
      configs: [...topic.configs],
    }
  }

  async #sweep(): Promise<void> {
    const stored = this.#stored
    if (stored === undefined || this.#uploaded.length > 0) return
    this.#sweepAtMs = this.#soonMs
    const { entries, completeMs } = stored.manifest
    const { manifest } = await this.#replace(stored, await this.#repair.mend(entries), completeMs)
    await sweepOrphans(this.#writer, manifest, this.#isOff)
    this.#sweepAtMs = this.#writer.bucket.clock.monotonicMs() + DAY_MS
  }

  #requireCurrent(): void {
    if (!this.isCurrent) throw notLeader()
  }
}

function notLeader(): KafkaError {
  return new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
}
