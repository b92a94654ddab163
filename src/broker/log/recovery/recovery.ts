import { assert } from '../../../base/assert.ts'
import type { DiskFile } from '../../../env/env.ts'
import {
  baseOffsetOf,
  HEADER_BYTES,
  lastOffsetOf,
  leaderEpochOf,
  maxTimestampOf,
  sizeOf,
} from '../../../records/batch.ts'
import { LeaderEpochs } from '../checkpoints/leader-epochs.ts'
import { segmentsChecksum, subtractRanges } from '../checkpoints/log-summary.ts'
import { storeIfRoom } from '../checkpoints/store-later.ts'
import { loadProducers } from '../producers/producer-recovery.ts'
import { type ProducersAt, replayProducers } from '../producers/producer-replay.ts'
import { encodeProducers } from '../producers/producer-snapshot.ts'
import type { SnapshotFiles } from '../producers/snapshot-files.ts'
import { isPlausibleHeader, overlapsNext, quickest, scanBatches } from '../reading/batch-scan.ts'
import { REMOTE_PART, UNKNOWN_REMOTE_PART } from '../remote-part.ts'
import type { DamagedOffsets, OffsetRange } from '../scrub/damaged-offsets.ts'
import { MAX_OFFSETS, NO_CHECKSUM, Segment } from '../segments/segment.ts'
import { forEachBatchOf } from '../segments/segment-batches.ts'
import { type FolderContent, readFolder } from './folder-content.ts'
import { InvalidTail } from './invalid-tail.ts'
import { endsBatch } from './log-start.ts'
import type { RecoveredLog } from './recovered-log.ts'
import { type LogHints, type RecoveryOptions, syncedOffsetOf } from './recovery-options.ts'
import { rewrite } from './rewrite.ts'
import { gapsBetween } from './segment-gaps.ts'

const PROGRESS_BYTES = 16 * 1024 * 1024

export const NO_HINTS: LogHints = { recoveryPoint: 0, logStartOffset: 0, clean: false }

/**
 * Recovers the content of a partition's folder. After a clean shutdown the files are taken as they
 * are. Otherwise all batches from the recovery point on are read and checked:
 *
 * - at or above the recovery point, an invalid batch is an incomplete write: the log ends before
 *   it, unless `InvalidTail` knows better;
 * - below the recovery point, it is damage: the batch stays in place, is never served, and its
 *   offsets are never reused.
 *
 * Offsets that are missing before or between the segments are damage too, unless they are recorded.
 */
export async function recoverLog(options: RecoveryOptions): Promise<RecoveredLog> {
  return new Recovery(options, await readFolder(options)).run()
}

class Recovery {
  readonly #options: RecoveryOptions
  readonly #folder: FolderContent
  readonly #segments: Segment[]
  readonly #snapshots: SnapshotFiles
  /** The segments below the log start that are still needed for the state of their producers. */
  #belowStart: readonly Segment[] = []
  readonly #damaged: DamagedOffsets
  #gaps: OffsetRange[] = []
  #epochs: LeaderEpochs
  #epochsAreWhole: boolean
  #endOffset = 0
  #tailIsDamaged = false
  #checkedFrom = Number.POSITIVE_INFINITY
  #scannedBytes = 0
  #untoldBytes = 0
  #cutBytes = 0
  #uncutBytes = 0
  #hasOpenGap = false
  readonly #syncedOffset: number
  readonly #tail: InvalidTail

  constructor(options: RecoveryOptions, folder: FolderContent) {
    this.#options = {
      ...options,
      hints: { ...options.hints, logStartOffset: folder.logStartOffset },
    }
    this.#folder = folder
    this.#syncedOffset = syncedOffsetOf(options.hints)
    this.#segments = folder.segments
    this.#tail = new InvalidTail(this.#options, folder.segments)
    this.#snapshots = folder.snapshots
    this.#damaged = folder.damaged
    this.#epochs = folder.epochs
    this.#epochsAreWhole = folder.epochsAreWhole
  }

  async run(): Promise<RecoveredLog> {
    const { hints } = this.#options
    const { logStartOffset, summary } = hints
    this.#gaps = [...(summary?.gaps ?? [])]
    const [first] = this.#segments
    if (first === undefined) {
      this.#endOffset = logStartOffset
      this.#requireRecoveryPoint()
      // The epochs of a log without records are dropped: they may be those of an earlier topic.
      this.#epochs.truncateFromEnd(this.#damaged.isEmpty ? 0 : this.#endOffset)
      await this.#settleOrphans()
      if (!this.#damaged.isEmpty) this.#report()
      return this.#result(logStartOffset, this.#endOffset, true)
    }
    const isAsSummed = summary?.segments === segmentsChecksum(this.#segments, hints)
    const clean = hints.clean && (await this.#active.hold(() => this.#readTail()))
    if (!clean) await this.#checkTail()
    if (!isAsSummed || first.baseOffset > logStartOffset) await this.#checkGaps()
    await this.#settleOrphans()
    // If all segments are below the log start, the log is empty and ends there.
    const logEndOffset = Math.max(this.#endOffset, logStartOffset)
    await this.#completeEpochs(logStartOffset, logEndOffset)
    this.#damaged.clip(logStartOffset, logEndOffset)
    if (!clean || !this.#damaged.isEmpty) this.#report()
    return this.#result(logStartOffset, logEndOffset, isAsSummed)
  }

  /**
   * Records missing offsets before and between segments, as damage or as accepted gaps. Without a
   * `LogSummary`, gaps between segments are accepted, since Kafka's cleaner leaves them too.
   */
  async #checkGaps(): Promise<void> {
    const { context, directory, hints } = this.#options
    const { logStartOffset, recoveryPoint, cleanedOffset = 0 } = hints
    const summary = this.#wasRolledByOther() ? undefined : hints.summary
    const beforeFirst = { from: logStartOffset, to: this.#segments[0]?.baseOffset ?? 0 }
    for (const { from, to } of subtractRanges(beforeFirst, this.#gaps)) this.#damaged.add(from, to)
    for (const gap of await gapsBetween(this.#segments, logStartOffset, context.env.disk)) {
      for (const { from, to } of subtractRanges(gap, [...this.#gaps, ...this.#damaged.ranges])) {
        const isDamage = summary === undefined ? hints.hasLostSummary : from < recoveryPoint
        if (isDamage) this.#damaged.add(from, to)
        else this.#gaps.push({ from, to })
        if (isDamage || summary !== undefined || to <= cleanedOffset) continue
        const message = 'offsets are missing between segments, and are taken for compacted'
        context.env.logger.warn({ directory, fromOffset: from, toOffset: to }, message)
      }
    }
  }

  /**
   * True if an empty segment follows the one that was active at a clean stop, while all others are
   * as they were. No fault adds a segment, so another program has rolled the log, and may have
   * cleaned it.
   */
  #wasRolledByOther(): boolean {
    const { hints } = this.#options
    const { baseOffset, sizeBytes } = this.#active
    if (!hints.clean || baseOffset !== hints.recoveryPoint || sizeBytes > 0) return false
    return hints.summary?.segments === segmentsChecksum(this.#segments.slice(0, -1), hints)
  }

  /**
   * Handles transaction indexes without a segment. That of a lost segment gets an empty one, since
   * it lists aborted records in earlier segments. The others are left from a deletion, and go.
   */
  async #settleOrphans(): Promise<void> {
    const { context, directory } = this.#options
    const { disk, clock } = context.env
    for (const { name, modifiedMs = clock.now() } of this.#folder.orphans) {
      const baseOffset = Number.parseInt(name, 10)
      if (this.#damaged.nextFrom(baseOffset) !== baseOffset) {
        await disk.remove(`${directory}/${name}`)
        continue
      }
      const segment = new Segment(directory, baseOffset, modifiedMs, 0)
      disk.open(segment.path('.log'), 'create').close()
      this.#segments.push(segment)
      this.#segments.sort((a, b) => a.baseOffset - b.baseOffset)
      for (const each of this.#segments.slice(0, -1)) each.sealed = true
    }
  }

  /**
   * Sets the checksum that each segment's transaction index must have. Segments that were checked
   * keep their current one, since `loadProducers` rebuilds their indexes.
   */
  #expectAborts(): void {
    const { context, hints } = this.#options
    const checksums = hints.summary && new Map(hints.summary.aborts)
    for (const segment of [...this.#belowStart, ...this.#segments]) {
      const found = () => segment.loadTransactionIndex(context.env.disk)?.checksum() ?? NO_CHECKSUM
      const listed = checksums && (checksums.get(segment.baseOffset) ?? 0)
      const counts = segment.baseOffset < this.#checkedFrom || listed === NO_CHECKSUM
      segment.expectedAborts = (counts ? listed : undefined) ?? found()
      if (segment.expectedAborts !== 0) segment.transactionIndex = undefined
    }
  }

  async #result(
    logStartOffset: number,
    logEndOffset: number,
    isAsSummed: boolean,
  ): Promise<RecoveredLog> {
    this.#expectAborts()
    const producers = await loadProducers({
      ...this.#options,
      segments: this.#segments,
      firstSegment: this.#belowStart[0] ?? this.#segments[0],
      snapshots: this.#snapshots,
      stopSnapshot: this.#folder.stopSnapshot,
      damaged: this.#damaged,
      checkedFrom: this.#checkedFrom,
      logEndOffset,
      isAsSummed,
    })
    this.#addRemoteEpochs(logStartOffset)
    return {
      remotePart: this.#folder.remotePart,
      remotePartFile: this.#folder.remotePartFile,
      segments: [...this.#belowStart, ...this.#segments],
      logStartOffset,
      logEndOffset,
      epochs: this.#epochs,
      producers,
      damaged: this.#damaged,
      gaps: this.#gaps,
      startMarkers: this.#folder.startMarkers,
      tailIsDamaged: this.#tailIsDamaged,
      uncutBytes: this.#uncutBytes,
      hasOpenGap: this.#hasOpenGap,
      checkedFrom: this.#checkedFrom,
      snapshots: this.#snapshots,
      hasKeyIndexFiles: this.#folder.hasKeyIndexFiles,
    }
  }

  #addRemoteEpochs(localStartOffset: number): void {
    const part = this.#folder.remotePart
    if (part === undefined || part.startOffset >= localStartOffset) return
    this.#epochs.prepend(part.epochs, localStartOffset)
    this.#epochs.truncateFromStart(part.startOffset)
    this.#epochs.changed = this.#folder.storedEpochs?.equals(this.#epochs.format()) !== true
    if (part !== UNKNOWN_REMOTE_PART) return
    const { context, directory } = this.#options
    const fields = { directory, file: REMOTE_PART }
    context.env.logger.error(fields, 'a file is damaged: the log start is taken from the bucket')
  }

  #report(): void {
    const { context, directory, hints } = this.#options
    const fields = {
      directory,
      recoveryPoint: hints.recoveryPoint,
      logEndOffset: this.#endOffset,
      scannedBytes: this.#scannedBytes,
      cutBytes: this.#cutBytes,
    }
    const expectedEnd = hints.stop?.endOffset ?? hints.recoveryPoint
    const isAsExpected = this.#cutBytes === 0 && this.#endOffset === expectedEnd
    context.env.logger[isAsExpected ? 'debug' : 'info'](fields, 'log recovered')
    if (this.#damaged.isEmpty) return
    const damage = { directory, damagedOffsets: this.#damaged.ranges }
    context.env.logger.error(damage, 'stored batches are damaged and cannot be served')
  }

  get #active(): Segment {
    const active = this.#segments.at(-1)
    assert(active !== undefined, 'there is a segment')
    return active
  }

  #open(segment: Segment): DiskFile {
    return this.#options.context.openFiles.use(segment)
  }

  /**
   * After a clean shutdown: reads only the headers after the last index entry. Returns false if
   * they contradict the checkpoint.
   */
  async #readTail(): Promise<boolean> {
    const active = this.#active
    const { sizeBytes } = active
    const { disk } = this.#options.context.env
    if (!active.loadIndexes(disk)) return false
    this.#rewind(active, Number.POSITIVE_INFINITY)
    await this.#scan(active, active.sizeBytes, sizeBytes, false)
    const isWhole =
      active.sizeBytes === sizeBytes && this.#endOffset === this.#options.hints.recoveryPoint
    active.sizeBytes = sizeBytes
    active.writtenBytes = sizeBytes
    active.ownFromBytes = sizeBytes
    active.knowsMaxTimestamp = true
    this.#readFirstTimestamp(active)
    return isWhole
  }

  /**
   * Resets the segment to its last index entry below `offset`, from where batches are counted
   * again.
   */
  #rewind(segment: Segment, offset: number): void {
    this.#endOffset = Math.max(this.#endOffset, segment.baseOffset)
    const { offsetIndex } = segment
    assert(offsetIndex !== undefined, 'the indexes are loaded')
    offsetIndex.truncateTo(offset)
    const last = offsetIndex.count - 1
    const baseOffset = last < 0 ? undefined : this.#baseOffsetAt(segment, last)
    if (baseOffset === undefined) offsetIndex.truncateTo(segment.baseOffset)
    else this.#endOffset = baseOffset
    segment.rewind()
  }

  /** Returns the base offset of an index entry's batch, or undefined if the batch is not there. */
  #baseOffsetAt(segment: Segment, entry: number): number | undefined {
    const position = segment.offsetIndex?.positionAt(entry) ?? 0
    const header = Buffer.alloc(HEADER_BYTES)
    this.#open(segment).readSync(header, position)
    return segment.agreesWithIndex(header, position) ? baseOffsetOf(header, 0) : undefined
  }

  /** Reads the timestamp of the segment's first batch, unless the scan started with that batch. */
  #readFirstTimestamp(segment: Segment): void {
    if (segment.firstTimestampMs !== undefined) return
    const header = Buffer.alloc(HEADER_BYTES)
    const filled = this.#open(segment).readSync(header, 0)
    if (filled === HEADER_BYTES && isPlausibleHeader(header, 0)) {
      segment.firstTimestampMs = maxTimestampOf(header, 0)
    }
  }

  /**
   * Counts and indexes the batches in [start, end). Stops at the first that is invalid or out of
   * order, and returns its position.
   */
  async #scan(segment: Segment, start: number, end: number, checkCrc: boolean): Promise<number> {
    const { indexIntervalBytes } = this.#options
    const limit = this.#offsetLimitOf(segment)
    // Without a recovery point every gap is accepted: somebody may have removed the checkpoints,
    // and a lost write would not leave a valid batch right behind the previous one.
    const { recoveryPoint, summary, stop } = this.#options.hints
    const isUnknown = recoveryPoint === 0 && stop === undefined
    const gapsUpTo = isUnknown ? Number.POSITIVE_INFINITY : this.#gapsUpTo
    const batchEnd = endsBatch(this.#options.hints, this.#damaged.ranges) ? recoveryPoint : -1
    let expected = this.#endOffset
    const file = this.#open(segment)
    return scanBatches(quickest(file, end - start), start, end, checkCrc, (bytes, at, position) => {
      const baseOffset = baseOffsetOf(bytes, at)
      // Compaction leaves gaps, but only in records that have long been durable. Another one may
      // end at the log start, if the deleted records before it were incomplete.
      const isGap = baseOffset > expected && baseOffset <= gapsUpTo && baseOffset !== batchEnd
      // Offsets are not checksummed: a wrong one shows only by comparison with its neighbours.
      if (baseOffset !== expected && !isGap) return false
      if (lastOffsetOf(bytes, at) >= limit) return false
      const isVouched = lastOffsetOf(bytes, at) < recoveryPoint
      if (isGap && isVouched && overlapsNext(file, bytes, at, position)) return false
      this.#hasOpenGap ||= isGap && !isVouched
      segment.sizeBytes = position
      segment.enter(bytes, at, indexIntervalBytes)
      // Below the recovery point the stored epochs count: unlike a batch's, they have a checksum.
      const isStored = summary !== undefined && (isVouched || baseOffset < (stop?.endOffset ?? 0))
      if (!isStored) {
        this.#epochs.assign(leaderEpochOf(bytes, at), baseOffset)
      }
      expected = lastOffsetOf(bytes, at) + 1
      this.#endOffset = expected
      this.#checked(sizeOf(bytes, at))
      return true
    })
  }

  get #gapsUpTo(): number {
    const { recoveryPoint, logStartOffset, cleanedOffset = 0 } = this.#options.hints
    return Math.max(recoveryPoint, logStartOffset, cleanedOffset)
  }

  #checked(sizeBytes: number): void {
    this.#scannedBytes += sizeBytes
    this.#untoldBytes += sizeBytes
    if (this.#untoldBytes < PROGRESS_BYTES) return
    this.#options.context.onChecked(this.#untoldBytes)
    this.#untoldBytes = 0
  }

  /** Returns the offset that all batches of the segment must stay below. */
  #offsetLimitOf(segment: Segment): number {
    const next = this.#segments[this.#segments.indexOf(segment) + 1]
    return Math.min(next?.baseOffset ?? Number.POSITIVE_INFINITY, segment.baseOffset + MAX_OFFSETS)
  }

  /** After an unclean shutdown: checks everything from the recovery point on. */
  async #checkTail(): Promise<void> {
    const { hints } = this.#options
    await this.#dropBelowStart()
    this.#epochs.truncateFromEnd(hints.recoveryPoint)
    for (const { epoch, startOffset } of hints.stop?.epochs ?? [])
      this.#epochs.assign(epoch, startOffset)
    if (hints.recoveryPoint === 0) this.#epochsAreWhole = true
    const following = this.#segments.findIndex(({ baseOffset }) => baseOffset > hints.recoveryPoint)
    const behind = following === -1 ? this.#segments.length : following
    this.#endOffset = 0
    this.#checkedFrom = this.#segments[Math.max(0, behind - 1)]?.baseOffset ?? 0
    for (let index = Math.max(0, behind - 1); index < this.#segments.length; index++) {
      const segment = this.#segments[index]!
      if (await segment.hold(() => this.#checkSegment(segment))) {
        // Indexes are stored inside the loop, or more segments might be open than the process may
        // have files.
        if (segment.sealed) await this.#storeIndexes(segment)
        continue
      }
      await this.#dropFrom(index + 1)
      return
    }
    this.#requireRecoveryPoint()
  }

  /** Stores a segment's indexes. If the disk is full, `LogFiles.storeIndexes` does it later. */
  async #storeIndexes(segment: Segment): Promise<void> {
    const { env } = this.#options.context
    await storeIfRoom(env, this.#options.directory, () => segment.flushIndexes(env.disk, true))
  }

  /**
   * Removes segments below the log start. They may never have been synced, and a torn one would
   * look like the end of the log.
   */
  async #dropBelowStart(): Promise<void> {
    const { logStartOffset } = this.#options.hints
    const kept = this.#segments.findLastIndex(({ baseOffset }) => baseOffset <= logStartOffset)
    const first = this.#segments[kept]
    if (kept <= 0 || first === undefined) return
    const below = this.#segments.splice(0, kept)
    const [latest] = this.#snapshots.upTo(first.baseOffset)
    // A replay from a snapshot before the oldest segment would miss the markers in between.
    const newest = latest && latest.offset >= below[0]!.baseOffset ? latest : undefined
    const isTold = newest?.offset === first.baseOffset
    const fromOffset = newest?.offset ?? 0
    const needed = isTold ? kept : below.findLastIndex(({ baseOffset }) => baseOffset <= fromOffset)
    // On a full disk, removing these segments makes room for the snapshot.
    for (const segment of below.splice(0, Math.max(0, needed))) await this.#remove(segment)
    if (isTold || (await this.#storeProducers(below, newest, first.baseOffset))) {
      for (const segment of below) await this.#remove(segment)
    } else this.#belowStart = below
  }

  /**
   * Stores a snapshot of the producers at `offset`, replayed from the batches below. It is missing
   * if the process crashed before writing it. Returns false if the disk is full.
   */
  async #storeProducers(
    below: readonly Segment[],
    start: ProducersAt | undefined,
    offset: number,
  ): Promise<boolean> {
    const { context, directory } = this.#options
    const producers = await replayProducers(below, start, context)
    this.#snapshots.add(offset, encodeProducers(producers))
    return storeIfRoom(context.env, directory, () => this.#snapshots.write())
  }

  /** Checks a segment's batches, and cuts off a torn end. Returns false if the log ends in it. */
  async #checkSegment(segment: Segment): Promise<boolean> {
    const { context, hints } = this.#options
    let fileBytes = segment.sizeBytes
    const hadIndexes = segment.loadIndexes(context.env.disk)
    if (!hadIndexes) {
      const file = quickest(this.#open(segment), fileBytes)
      await segment.rebuildIndexes(file, this.#options.indexIntervalBytes)
    }
    const resyncPositions = segment.offsetIndex?.positions() ?? []
    this.#rewind(segment, hadIndexes ? hints.recoveryPoint : segment.baseOffset)
    const start = segment.sizeBytes
    let position = await this.#scan(segment, start, fileBytes, true)
    while (position < fileBytes && this.#endOffset < this.#syncedOffset) {
      position = await this.#scanPastDamage(segment, position, fileBytes, resyncPositions)
    }
    while (position < fileBytes || this.#lacksEnd(segment)) {
      const next = await this.#tail.placeToGoOn(segment, { position, offset: this.#endOffset })
      fileBytes = this.#open(segment).sizeBytes()
      if (next === undefined) break
      this.#damaged.add(this.#endOffset, next.offset)
      this.#endOffset = next.offset
      // Only an index entry leads readers past damage.
      segment.bytesSinceIndexEntry = Number.POSITIVE_INFINITY
      position = await this.#scan(segment, next.position, fileBytes, true)
    }
    if (hints.distrustsCache) await rewrite(this.#open(segment), start, position)
    segment.ownFromBytes = fileBytes
    segment.knowsMaxTimestamp = true
    if (segment.sealed) segment.completeTimeIndex()
    this.#readFirstTimestamp(segment)
    const isWhole = position >= fileBytes
    if (!isWhole) {
      await this.#tail.keepEnd(segment, { position, offset: this.#endOffset }, fileBytes)
      this.#cutBytes += fileBytes - position
      this.#uncutBytes = fileBytes
      this.#open(segment).truncate(position)
      segment.ownFromBytes = position
    }
    segment.sizeBytes = isWhole ? fileBytes : position
    segment.writtenBytes = segment.sizeBytes
    return isWhole && !this.#lacksEnd(segment)
  }

  /** Reports whether offsets above the recovery point are missing before the next segment. */
  #lacksEnd(segment: Segment): boolean {
    const nextOffset = this.#segments[this.#segments.indexOf(segment) + 1]?.baseOffset ?? 0
    const isAbove = this.#endOffset >= this.#options.hints.recoveryPoint
    return isAbove && nextOffset > Math.max(this.#endOffset, this.#gapsUpTo)
  }

  /** Skips a damaged batch below the recovery point, and continues with the next valid one. */
  async #scanPastDamage(
    segment: Segment,
    position: number,
    fileBytes: number,
    resyncPositions: readonly number[],
  ): Promise<number> {
    const from = this.#endOffset
    for (const candidate of await this.#resyncCandidates(segment, position, resyncPositions)) {
      let firstOffset = -1
      await scanBatches(this.#open(segment), candidate, fileBytes, true, (bytes, at) => {
        firstOffset = baseOffsetOf(bytes, at)
        return false
      })
      if (firstOffset < from || firstOffset > this.#syncedOffset) continue
      if (firstOffset >= this.#offsetLimitOf(segment)) continue
      this.#damaged.add(from, firstOffset)
      if (firstOffset > this.#gapsUpTo) this.#endOffset = firstOffset
      segment.sizeBytes = candidate
      return this.#scan(segment, candidate, fileBytes, true)
    }
    const next = this.#segments[this.#segments.indexOf(segment) + 1]
    this.#tailIsDamaged = next === undefined
    const to = next?.baseOffset ?? this.#syncedOffset
    this.#damaged.add(from, to)
    this.#endOffset = Math.max(from, to)
    return fileBytes
  }

  /**
   * Returns where a valid batch may follow: after the damaged one, if its length is plausible, and
   * at all later index entries.
   */
  async #resyncCandidates(
    segment: Segment,
    position: number,
    resyncPositions: readonly number[],
  ): Promise<number[]> {
    const header = Buffer.alloc(HEADER_BYTES)
    await this.#open(segment).read(header, position)
    const behind = isPlausibleHeader(header, 0) ? [position + sizeOf(header, 0)] : []
    return [...behind, ...resyncPositions.filter((candidate) => candidate > position)]
  }

  /**
   * Marks records that were durable and are missing as damaged, so that the log never reuses their
   * offsets.
   */
  #requireRecoveryPoint(): void {
    const synced = this.#syncedOffset
    if (this.#endOffset >= synced) return
    this.#damaged.add(this.#endOffset, synced)
    this.#tailIsDamaged = synced > this.#options.hints.logStartOffset
    this.#endOffset = synced
  }

  /** Removes segments, last first, so that a crash in between leaves no gap. */
  async #dropFrom(index: number): Promise<void> {
    const { disk } = this.#options.context.env
    for (const segment of this.#segments.slice(index).reverse()) {
      await this.#tail.keepWhole(segment)
      this.#segments.pop()
      this.#cutBytes += segment.sizeBytes
      await this.#remove(segment)
      await disk.syncDirectory(this.#options.directory)
    }
    // The last segment is active again. If it stayed sealed, index entries would be lost on close.
    this.#active.sealed = false
    this.#requireRecoveryPoint()
  }

  async #remove(segment: Segment): Promise<void> {
    const { context } = this.#options
    context.openFiles.close(segment)
    for (const path of segment.paths()) await context.env.disk.remove(path)
    this.#snapshots.forget(segment.baseOffset)
  }

  async #completeEpochs(logStartOffset: number, logEndOffset: number): Promise<void> {
    if (!this.#epochsAreWhole) {
      this.#epochs = new LeaderEpochs()
      for (const segment of this.#segments) {
        await forEachBatchOf(segment, this.#options.context, 0, (bytes, at) => {
          this.#epochs.assign(leaderEpochOf(bytes, at), baseOffsetOf(bytes, at))
        })
      }
    }
    this.#epochs.truncateFromEnd(logEndOffset)
    this.#epochs.truncateFromStart(logStartOffset)
  }
}
