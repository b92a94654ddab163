import { keyOfPartition } from '../../../base/partition-key.ts'
import type { Log } from '../log.ts'
import type { LogContext, LogEnv } from '../log-context.ts'
import { partitionOfFolder } from '../segments/file-names.ts'
import { batchesOf, PAGE_BYTES } from './format.ts'
import type { SyncedLog } from './frame.ts'
import { type FoundWalFile, findWalFiles, walFrames } from './reader.ts'
import type { WriteAheadLog } from './write-ahead-log.ts'

/** After this many bytes, replay waits for the segments to take them. */
const STEP_BYTES = 16 * 1024 * 1024

interface Replayed {
  /** The logs that have entries in the file. */
  readonly logs: SyncedLog[]
  /** Bytes that the segments lacked. */
  readonly replayedBytes: number
  /** Bytes of the file that cannot be read. */
  readonly damagedBytes: number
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
 * next checkpoint erases them. If `isTrusted`, their entries count as durable until then.
 */
export async function recoverWal(
  context: LogContext,
  directory: string,
  wal: WriteAheadLog,
  recovered: readonly Log[],
  isTrusted: boolean,
): Promise<{ readonly isDamaged: boolean }> {
  const { disk, logger } = context.env
  let isDamaged = false
  let position: number | undefined
  const files = findWalFiles(disk, directory)
  for (const file of files) {
    const { path } = file
    const { logs, replayedBytes, damagedBytes, endPosition } = await replay(
      context,
      file,
      recovered,
      isTrusted,
    )
    position = damagedBytes === 0 ? endPosition : undefined
    wal.adopt(file, logs)
    if (replayedBytes > 0) logger.info({ path, replayedBytes }, 'write-ahead log replayed')
    if (damagedBytes === 0) continue
    isDamaged = true
    const message = 'the write-ahead log is damaged: after a power failure, records may be lost'
    logger.error({ path, damagedBytes }, message)
  }
  if (isTrusted) await wal.resume(files, position)
  for (const log of recovered) await log.written()
  return { isDamaged }
}

/**
 * Appends to recovered logs the batches that continue them. Those below the end of a log are there
 * already, or were deleted or compacted. Those beyond follow a write that was lost before anything
 * after it was acknowledged. Nothing is ever overwritten, and no folder is created.
 */
async function replay(
  context: LogContext,
  file: FoundWalFile,
  recovered: readonly Log[],
  isTrusted: boolean,
): Promise<Replayed> {
  const byKey = new Map<string, Log>()
  for (const log of recovered) {
    if (log.topicId !== undefined) byKey.set(keyOfPartition(log.topicId, log.partition), log)
  }
  const keys = new Set<string>()
  const appended = new Set<Log>()
  let replayedBytes = 0
  let damagedBytes = 0
  let readBytes = 0
  let endPosition: number | undefined = PAGE_BYTES
  for await (const { entries, folders, position, sizeBytes } of walFrames(context.env.disk, file)) {
    endPosition = position === endPosition ? position + sizeBytes : undefined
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
        if (!isAppended) continue
        appended.add(log)
        replayedBytes += batch.length
      }
    }
    readBytes += sizeBytes
    if (readBytes < STEP_BYTES) continue
    context.onChecked(readBytes)
    readBytes = 0
    for (const log of appended) await log.written()
    appended.clear()
  }
  const logs = [...keys].map((key) => ({
    key,
    sync: async () => byKey.get(key)?.checkpoints.deferred.syncReplayed(),
  }))
  return { logs, replayedBytes, damagedBytes, endPosition }
}
