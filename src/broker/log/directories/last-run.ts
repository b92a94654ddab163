import { keyOfPartition } from '../../../base/partition-key.ts'
import type { Disk } from '../../../env/env.ts'
import type { Checkpoints } from '../checkpoints/checkpoints.ts'
import { OwnCheckpoints } from '../checkpoints/own-checkpoints.ts'
import type { LogEnv } from '../log-context.ts'
import type { FlushPolicy } from '../log-owner.ts'
import type { LogHints } from '../recovery/recovery-options.ts'
import { hasMarker, hasSyncFailure, placeMarker } from '../recovery/sync-failure-marker.ts'
import { CLEAN_SHUTDOWN, partitionOfFolder, STOPPED, UNSYNCED } from '../segments/file-names.ts'
import { LoggedFolders } from '../wal/logged-folders.ts'
import { removeOutdatedWal } from '../wal/replay.ts'

/**
 * Reports whether the last process has stopped cleanly and kept the write-ahead log. An earlier
 * release leaves the marker alone, but its start replaces the summaries.
 */
export function wasStoppedWithWal(
  disk: Disk,
  path: string,
  { summaries, areSummariesCurrent }: Checkpoints,
): boolean {
  if (!areSummariesCurrent || !hasMarker(disk, `${path}/${STOPPED}`)) return false
  for (const { stop } of summaries.values()) if (stop !== undefined) return true
  return false
}

/** How the previous process has left a log directory, and what follows for each of its logs. */
export class LastRun {
  /** True if everything was durable at the last shutdown. */
  readonly wasClean: boolean
  /** True unless a clean shutdown has synced all logs, and removed the write-ahead log. */
  readonly needsReplay: boolean
  /** True if the page cache cannot be trusted; see `sync-failure-marker.ts`. */
  readonly hasSyncFailure: boolean
  /** True if acknowledged records may be lost, because the flush policy did not sync them. */
  readonly mayHaveLost: boolean
  /** True if this start may leave the syncs of recovered logs to a later checkpoint. */
  readonly defersSyncs: boolean
  readonly logged = new LoggedFolders()
  readonly #env: LogEnv
  readonly #path: string
  readonly #checkpoints: Checkpoints
  readonly #flushPolicy: FlushPolicy
  /** True if Kafka's clean-shutdown marker was found, even without recovery points. */
  readonly #wasMarked: boolean
  readonly #wasUnsynced: boolean

  constructor(
    env: LogEnv,
    path: string,
    checkpoints: Checkpoints,
    now: { readonly flushPolicy: FlushPolicy; readonly hasWal: boolean },
  ) {
    const { disk } = env
    this.#env = env
    this.#path = path
    this.#checkpoints = checkpoints
    this.#flushPolicy = now.flushPolicy
    this.#wasMarked = hasMarker(disk, `${path}/${CLEAN_SHUTDOWN}`)
    this.#wasUnsynced = hasMarker(disk, `${path}/${UNSYNCED}`)
    this.hasSyncFailure = hasSyncFailure(disk, path)
    const hasStopped = this.#wasMarked || wasStoppedWithWal(disk, path, checkpoints)
    this.wasClean = hasStopped && checkpoints.hasRecoveryPoints && !this.hasSyncFailure
    this.needsReplay = !(this.wasClean && this.#wasMarked)
    this.defersSyncs = this.needsReplay && now.hasWal && !this.hasSyncFailure
    this.mayHaveLost = !this.wasClean && (this.#wasUnsynced || now.flushPolicy === 'os')
  }

  /** Reads which logs the write-ahead log knows, and replaces the markers with those of this run. */
  async takeOver(): Promise<void> {
    const { disk } = this.#env
    const path = this.#path
    if (this.needsReplay) await this.logged.read(disk, path, this.#checkpoints)
    else await removeOutdatedWal(this.#env, path)
    for (const marker of [`${path}/${STOPPED}`, `${path}/${CLEAN_SHUTDOWN}`]) {
      if (hasMarker(disk, marker)) await disk.remove(marker)
    }
    const marker = `${path}/${UNSYNCED}`
    if (this.#flushPolicy === 'os' && !this.#wasUnsynced) placeMarker(disk, marker)
    if (this.#flushPolicy === 'sync' && this.#wasUnsynced && this.wasClean)
      await disk.remove(marker)
    await disk.syncDirectory(path)
  }

  hintsFor(folder: string, topicId: string | undefined): LogHints {
    const checkpoints = this.#checkpoints
    const recoveryPoint = checkpoints.recoveryPoints.get(folder)
    const logStartOffset = checkpoints.logStarts.get(folder) ?? 0
    const summary = checkpoints.summaries.get(folder)
    const stop = checkpoints.areSummariesCurrent ? summary?.stop : undefined
    // Without a checkpoint it is 0, until the leader or the followers say what is committed.
    const highWatermark = checkpoints.highWatermarks.get(folder) ?? 0
    const isCommittedDurable = summary !== undefined && !this.#wasUnsynced
    const key = keyOfPartition(topicId ?? '', partitionOfFolder(folder)?.partition ?? -1)
    const deferral = {
      durableOffset: stop?.endOffset ?? (isCommittedDurable ? highWatermark : 0),
      hasEntries: this.logged.withBatches.has(key),
    }
    const noted = {
      highWatermark,
      cleanedOffset: checkpoints.cleaned.get(folder),
      syncFailed: this.hasSyncFailure,
      summary,
      stop,
      isIdLogged: topicId !== undefined && this.logged.topicIds.get(folder) === topicId,
      deferral: this.defersSyncs && topicId !== undefined ? deferral : undefined,
    }
    if (recoveryPoint !== undefined) {
      return { recoveryPoint, logStartOffset, clean: this.wasClean && stop === undefined, ...noted }
    }
    // The folder's own checkpoint is read: it may have come from another directory just before a
    // crash. For a new log, this directory may have recorded only the start offset.
    const own = new OwnCheckpoints(this.#env, `${this.#path}/${folder}`).read()
    const startOffset = Math.max(own.logStartOffset, logStartOffset)
    // The next checkpoint lists the recovery point, so it must list the log start, too.
    if (startOffset > 0) checkpoints.logStarts.set(folder, startOffset)
    // A clean shutdown has synced all that is committed, so none of it is a torn write.
    const synced = Math.max(own.recoveryPoint, this.#wasMarked ? highWatermark : 0)
    return { ...own, ...noted, logStartOffset: startOffset, recoveryPoint: synced }
  }
}
