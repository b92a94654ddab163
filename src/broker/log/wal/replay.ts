import { keyOfPartition } from '../../../base/partition-key.ts'
import { baseOffsetOf } from '../../../records/batch.ts'
import type { Log } from '../log.ts'
import type { LogContext, LogEnv } from '../log-context.ts'
import { KeptFiles } from '../recovery/kept-files.ts'
import { partitionOfFolder } from '../segments/file-names.ts'
import { batchesOf, PAGE_BYTES } from './format.ts'
import type { SyncedLog } from './frame.ts'
import { type FoundWalFile, findWalFiles, type Pages, tornFrameAt, walFrames } from './reader.ts'
import type { WriteAheadLog } from './write-ahead-log.ts'

/** After this many bytes, replay waits for the segments to take them. */
const STEP_BYTES = 16 * 1024 * 1024

interface Replayed {
  readonly file: FoundWalFile
  /** The logs that have entries in the file. */
  readonly logs: SyncedLog[]
  /** Torn frames, and those with a batch that lies beyond the end of its log. */
  readonly unused: Pages[]
  /** The position after the last frame, or undefined if the frames have a gap. */
  readonly endPosition: number | undefined
}

/**
 * Removes the files that are found beside `CLEAN_SHUTDOWN`. No stop leaves both, so a release that
 * ignores the files has used the directory since. They must be gone before the marker is.
 */
export async function removeOutdatedWal(
  { disk, logger }: LogEnv,
  directory: string,
): Promise<void> {
  for (const { path } of findWalFiles(disk, directory)) {
    logger.warn({ path }, 'a write-ahead log from before the last clean shutdown is removed')
    await disk.remove(path)
    await disk.syncDirectory(directory)
  }
}

/**
 * Replays the files that an earlier process has left in `directory`, and hands them to `wal`, whose
 * next checkpoint erases them. If `isTrusted`, their entries count as durable until then, and
 * `WriteAheadLog.resume` must follow.
 */
export async function recoverWal(
  context: LogContext,
  directory: string,
  wal: WriteAheadLog,
  recovered: readonly Log[],
  isTrusted: boolean,
): Promise<Replayed[]> {
  const all: Replayed[] = []
  for (const file of findWalFiles(context.env.disk, directory)) {
    const replayed = await replay(context, file, recovered, isTrusted)
    wal.adopt(file, replayed.logs)
    all.push(replayed)
  }
  for (const log of recovered) log.appends.endReplay()
  for (const log of recovered) await log.written()
  return all
}

/** Copies the frames that replay could not use, behind the header of their file. */
export async function keepUnusedFrames(env: LogEnv, all: readonly Replayed[]): Promise<void> {
  const kept = new KeptFiles(env, 'cut')
  const header = { position: 0, sizeBytes: PAGE_BYTES }
  for (const { file, unused } of all) {
    if (unused.length > 0) await kept.copy(file.path, [header, ...unused])
  }
}

/**
 * Appends to recovered logs the batches that continue them; see `LogAppends.replay`. Nothing is ever
 * overwritten, and no folder is created.
 */
async function replay(
  context: LogContext,
  file: FoundWalFile,
  recovered: readonly Log[],
  isTrusted: boolean,
): Promise<Replayed> {
  const { disk, logger } = context.env
  const { path } = file
  const byKey = new Map<string, Log>()
  for (const log of recovered) {
    if (log.topicId !== undefined) byKey.set(keyOfPartition(log.topicId, log.partition), log)
  }
  const keys = new Set<string>()
  const appended = new Set<Log>()
  let replayedBytes = 0
  let damagedBytes = 0
  let revokedEntries = 0
  let readBytes = 0
  let end = PAGE_BYTES
  let hasGap = false
  const unused: Pages[] = []
  for await (const { entries, folders, revoked, position, sizeBytes } of walFrames(disk, file)) {
    revokedEntries += revoked?.length ?? 0
    if (position > end) unused.push({ position: end, sizeBytes: position - end })
    hasGap ||= position > end
    end = position + sizeBytes
    let isUsed = true
    for (const { topicId, folder } of folders ?? []) {
      keys.add(keyOfPartition(topicId, partitionOfFolder(folder)?.partition ?? -1))
    }
    if (entries === undefined) damagedBytes += sizeBytes
    for (const { topicId, partition, batches } of entries ?? []) {
      const key = keyOfPartition(topicId, partition)
      keys.add(key)
      const log = byKey.get(key)
      if (log === undefined) continue
      for (const batch of batchesOf(batches)) {
        const isAppended = log.appends.replay(batch)
        log.checkpoints.deferred.foundInWal(batch, isTrusted)
        isUsed &&= baseOffsetOf(batch, 0) < log.logEndOffset
        if (!isAppended) continue
        appended.add(log)
        replayedBytes += batch.length
      }
    }
    if (!isUsed) unused.push({ position, sizeBytes })
    readBytes += sizeBytes
    if (readBytes < STEP_BYTES) continue
    context.onChecked(readBytes)
    readBytes = 0
    for (const log of appended) await log.written()
    appended.clear()
  }
  unused.push(...tornFrameAt(disk, file, end))
  if (replayedBytes > 0) logger.info({ path, replayedBytes }, 'write-ahead log replayed')
  if (revokedEntries > 0)
    logger.info({ path, revokedEntries }, 'truncated records are not replayed')
  if (damagedBytes > 0) {
    const message = 'the write-ahead log is damaged: after a power failure, records may be lost'
    logger.error({ path, damagedBytes }, message)
  }
  const logs = [...keys].map((key) => ({
    key,
    sync: async () => byKey.get(key)?.checkpoints.deferred.syncReplayed(),
  }))
  return { file, logs, unused, endPosition: hasGap ? undefined : end }
}
