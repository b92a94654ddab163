import { SerialQueue } from '../../../base/serial-queue.ts'
import { DiskError, type Timer } from '../../../env/env.ts'
import { endOfTurn, pause } from '../../../env/pause.ts'
import type { LeaderEpochs } from '../checkpoints/leader-epochs.ts'
import { storeIfRoom } from '../checkpoints/store-later.ts'
import type { LogContext } from '../log-context.ts'
import type { SnapshotFiles } from '../producers/snapshot-files.ts'
import type { RecoveredLog } from '../recovery/recovered-log.ts'
import type { RemotePart } from '../remote-part.ts'
import { DAMAGED_OFFSETS, type DamagedOffsets } from '../scrub/damaged-offsets.ts'
import {
  DELETED_SUFFIX,
  fileName,
  LEADER_EPOCH_CHECKPOINT,
  SEGMENT_SUFFIXES,
  type SegmentStage,
  type SegmentSuffix,
  START_SUFFIX,
  stopSnapshotName,
} from './file-names.ts'
import { LogFolder } from './log-folder.ts'
import type { RemotePartFile } from './remote-part-file.ts'
import type { Segment } from './segment.ts'

const RETIRED_AT_ONCE = 50
const CLOSE_AGAIN_MS = 100

/**
 * The files of one partition other than the batches: indexes, snapshots and epochs. Also removes
 * the files of old segments. Asynchronous operations run one at a time.
 */
export class LogFiles {
  /**
   * True if the log has changed since the last clean shutdown, so that closing it has files to
   * write.
   */
  areOutdated: boolean
  readonly folder: LogFolder
  readonly snapshots: SnapshotFiles
  /** The log start offsets that are recorded as empty `.start` files in the folder. */
  readonly startMarkers: number[]
  readonly #context: LogContext
  readonly #directory: string
  readonly #epochs: LeaderEpochs
  readonly #damaged: DamagedOffsets
  readonly #remotePartFile: RemotePartFile
  /** Segments whose indexes did not fit on the disk. */
  readonly #unstored = new Set<Segment>()
  /** Segments no longer in use whose files will be removed when the timer fires. */
  readonly #removals = new Map<Timer, { segments: readonly Segment[]; paths: string[] }>()
  /** The number of segments passed to `retire`, which makes their `.deleted` names unique. */
  #retired = 0
  readonly #turns = new SerialQueue()
  #isClosed = false

  constructor(context: LogContext, directory: string, found: RecoveredLog) {
    this.#context = context
    this.#directory = directory
    this.#epochs = found.epochs
    this.#damaged = found.damaged
    this.#remotePartFile = found.remotePartFile
    this.snapshots = found.snapshots
    this.startMarkers = found.startMarkers
    this.areOutdated = found.checkedFrom < Number.POSITIVE_INFINITY
    this.folder = new LogFolder(context, directory, found.segments.length > 0 && !this.areOutdated)
  }

  /** Syncs a topic id that only the write-ahead log has durably. */
  storeTopicId(): Promise<void> {
    return this.#serially(() => this.folder.storeId())
  }

  syncDirectories(): Promise<void> {
    return this.folder.syncNames()
  }

  /**
   * Runs operations one at a time, whether or not earlier ones fail. After `close` none run, as the
   * folder may be in use again.
   */
  #serially(work: () => Promise<void>): Promise<void> {
    if (this.#isClosed) return Promise.resolve()
    return this.#turns.run(work)
  }

  flushIndexes(segment: Segment, durably: boolean): Promise<void> {
    const { env, openFiles } = this.#context
    const flush = async () => {
      if (!segment.removed && segment.exists) await segment.flushIndexes(env.disk, durably)
    }
    return this.#serially(() => openFiles.withSmallFile(flush))
  }

  /**
   * Stores rebuilt indexes. If they do not fit on the disk, they stay in memory, and `storeRest`
   * stores them later.
   */
  async storeIndexes(segment: Segment): Promise<void> {
    const write = () => this.flushIndexes(segment, true)
    const isStored = await storeIfRoom(this.#context.env, this.#directory, write)
    if (!isStored) this.#unstored.add(segment)
  }

  get hasUnstored(): boolean {
    return this.#unstored.size > 0
  }

  /**
   * Stores what a checkpointed recovery point relies on, apart from the indexes of the active
   * segment.
   */
  async storeRest(): Promise<void> {
    for (const segment of [...this.#unstored]) {
      await this.flushIndexes(segment, true)
      this.#unstored.delete(segment)
    }
    await this.persistSmallFiles()
  }

  writeSnapshots(): Promise<void> {
    return this.#serially(() => this.snapshots.write())
  }

  /**
   * Writes the snapshot for a log that is about to start with the segment at `baseOffset`. Older
   * new snapshots are dropped and later ones wait: writing all of them would make retention fall
   * behind the producers on a busy disk.
   */
  writeFirstSnapshot(baseOffset: number): Promise<void> {
    this.snapshots.dropUnwrittenBelow(baseOffset)
    return this.#serially(() => this.snapshots.write(baseOffset))
  }

  writeStopSnapshot(offset: number, content: Buffer): Promise<void> {
    const { env, openFiles } = this.#context
    const path = `${this.#directory}/${stopSnapshotName(offset)}`
    return openFiles.withSmallFile(async () => {
      const file = (await env.disk.create?.(path)) ?? env.disk.open(path, 'create')
      await file.write([content], 0).finally(() => file.close())
    })
  }

  removeSnapshots(isUnwanted: (offset: number) => boolean): Promise<void> {
    return this.#serially(async () => {
      for (const offset of this.snapshots.offsets()) {
        if (isUnwanted(offset)) await this.snapshots.remove(offset)
      }
    })
  }

  /** Writes leader epochs and damaged offsets if they have changed. */
  persistSmallFiles(): Promise<void> {
    return this.#serially(async () => {
      await this.#persistSmall(LEADER_EPOCH_CHECKPOINT, this.#epochs)
      await this.#persistSmall(DAMAGED_OFFSETS, this.#damaged)
    })
  }

  /** Stores what the log knows of its part in the bucket. Undefined removes the file. */
  storeRemotePart(part: RemotePart | undefined): Promise<void> {
    return this.#serially(() => this.#remotePartFile.store(part))
  }

  /** Records, without taking space, that the bucket has no records below `offset`. */
  markRemoteStart(offset: number): Promise<void> {
    return this.#serially(() => this.#remotePartFile.mark(offset))
  }

  /** Records a new log start in a way that takes no space. */
  async markStart(offset: number): Promise<void> {
    const { disk } = this.#context.env
    disk.open(`${this.#directory}/${fileName(offset, START_SUFFIX)}`, 'create').close()
    this.startMarkers.push(offset)
    await disk.syncDirectory(this.#directory)
  }

  /** Removes the `.start` files. Called once the checkpoint has the log start. */
  async unmarkStart(): Promise<void> {
    for (const offset of [...this.startMarkers]) {
      await this.#context.env.disk.remove(`${this.#directory}/${fileName(offset, START_SUFFIX)}`)
      this.startMarkers.shift()
    }
  }

  async #persistSmall(name: string, content: LeaderEpochs | DamagedOffsets): Promise<void> {
    if (!content.changed) return
    content.changed = false
    try {
      await this.#context.env.disk.replaceWhole(`${this.#directory}/${name}`, content.format())
    } catch (error) {
      content.changed = true
      throw error
    }
  }

  /**
   * Marks the files of segments as deleted, and removes them after `delayMs`, since they may still
   * be read. `keptSnapshot` is the offset of a snapshot that stays.
   */
  retire(segments: readonly Segment[], delayMs: number, keptSnapshot = -1): Promise<void> {
    return this.#serially(async () => {
      const { disk } = this.#context.env
      if (disk.whenWritable !== undefined) await disk.whenWritable(this.#directory)
      const paths: string[] = []
      for (const segment of segments) segment.removed = true
      for (const [index, segment] of segments.entries()) {
        // Deleting thousands of segments at once must not block the event loop.
        if ((index + 1) % RETIRED_AT_ONCE === 0) await endOfTurn(this.#context.env.clock)
        const { baseOffset } = segment
        if (baseOffset !== keptSnapshot) this.snapshots.forget(baseOffset)
        // Each deleted segment gets a unique suffix: an earlier one with this offset may still be
        // open, and Windows does not replace open files.
        segment.deletedStage ??= `.${++this.#retired}${DELETED_SUFFIX}`
        for (const suffix of SEGMENT_SUFFIXES) {
          if (suffix === '.snapshot' && baseOffset === keptSnapshot) continue
          const renamed = this.renameStage(baseOffset, suffix, '', segment.deletedStage)
          if (renamed !== undefined) paths.push(renamed)
        }
        segment.stage = segment.deletedStage
      }
      const removal: Timer = this.#context.env.clock.after(delayMs, () => {
        this.#removals.delete(removal)
        void this.#remove(segments, paths)
      })
      this.#removals.set(removal, { segments, paths })
    })
  }

  /** Removes the files of all retired segments at once. */
  endDelays(): void {
    for (const [removal, { segments, paths }] of this.#removals) {
      removal.cancel()
      void this.#remove(segments, paths)
    }
    this.#removals.clear()
  }

  /** Changes a file's suffix. Returns its new path, or undefined if the file is missing. */
  renameStage(
    baseOffset: number,
    suffix: SegmentSuffix,
    from: SegmentStage,
    to: SegmentStage,
  ): string | undefined {
    const path = `${this.#directory}/${fileName(baseOffset, suffix)}`
    try {
      this.#context.env.disk.rename(path + from, path + to)
      return path + to
    } catch (error) {
      if (error instanceof DiskError && error.code === 'ENOENT') return undefined
      throw error
    }
  }

  async #remove(segments: readonly Segment[], paths: readonly string[]): Promise<void> {
    const { openFiles, env } = this.#context
    await env.disk.whenWritable?.(this.#directory)
    try {
      for (const segment of segments) openFiles.close(segment)
      for (const path of paths) await env.disk.remove(path)
      // A file that was being read or synced keeps its space until it is closed.
      while (segments.some(({ file }) => file !== undefined) && !this.#isClosed) {
        await pause(env.clock, CLOSE_AGAIN_MS)
        for (const segment of segments) openFiles.close(segment)
      }
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      // The failure is harmless, since the next start removes the files.
      env.logger.warn({ err: error, directory: this.#directory }, 'old files could not be removed')
    }
  }

  /**
   * Resolves when no operation is in progress. Files that are still to be removed are left to the
   * next start.
   */
  async close(): Promise<void> {
    this.#isClosed = true
    this.folder.close()
    await this.#turns.idle()
    for (const [removal, { segments }] of this.#removals) {
      removal.cancel()
      // A removed file takes up space on the disk until it is closed.
      for (const segment of segments) this.#context.openFiles.close(segment)
    }
    this.#removals.clear()
  }
}
