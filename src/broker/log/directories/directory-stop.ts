import type { Disk } from '../../../env/env.ts'
import type { Log } from '../log.ts'
import { removeMarkerFolder } from '../recovery/markers.ts'
import { CLEAN_SHUTDOWN, STOPPED } from '../segments/file-names.ts'
import { storeTails } from '../wal/tails.ts'
import type { LogDirectory } from './log-directory.ts'

/**
 * A stop syncs at most this many changed logs, which takes about ten syncs each. If there are more,
 * it keeps the write-ahead log instead.
 */
const MAX_SYNCED_AT_STOP = 8

/**
 * Closes all logs of a directory, and unlocks it. If that succeeds, the stop is marked as clean,
 * unless `brokerEpoch` is undefined. `onClosed` is called for each log.
 */
export async function stopDirectory(
  disk: Disk,
  directory: LogDirectory,
  brokerEpoch: number | undefined,
  onClosed: () => void,
): Promise<void> {
  const { wal } = directory
  directory.isClosed = true
  directory.remover.close()
  const logs = [...directory.logs]
  const changed = [...directory.logs.values()].filter((log) => log.checkpoints.deferred.hasChanged)
  const isWorthIt = changed.length > MAX_SYNCED_AT_STOP && directory.offline === undefined
  const defersSyncs = isWorthIt && wal?.isEnabled === true && !wal.awaitsWipe
  if (defersSyncs) await storeTails(wal, changed)
  wal?.stop()
  const checkpointed = (folder: string) =>
    defersSyncs ? (directory.checkpoints.recoveryPoints.get(folder) ?? 0) : undefined
  await Promise.all(logs.map(([folder, log]) => log.close(checkpointed(folder)).then(onClosed)))
  await wal?.close()
  await directory.epochIds.idle()
  await directory.ballast.close()
  try {
    if (directory.offline === undefined) await recordStop(disk, directory, logs, brokerEpoch)
  } catch (error) {
    const message = 'the clean shutdown could not be recorded: the next start checks all logs'
    directory.tolerate(error, message)
  }
  directory.unlock()
}

/** Writes the final checkpoints, and then the marker. */
async function recordStop(
  disk: Disk,
  { path, checkpoints, writer, folders, wal }: LogDirectory,
  logs: readonly (readonly [string, Log])[],
  brokerEpoch: number | undefined,
): Promise<void> {
  let keepsWal = false
  for (const [folder, log] of logs) {
    if (log.checkpoints.deferred.stop !== undefined) keepsWal = true
    else if (log.isClean) checkpoints.recoveryPoints.set(folder, log.recoveryPoint)
  }
  await writer.write()
  await folders.returnOtherFiles()
  if (!logs.every(([, log]) => log.isClean)) return
  if (!keepsWal) {
    await wal?.remove()
    await removeMarkerFolder(disk, path)
  }
  if (brokerEpoch === undefined) return
  const marker = Buffer.from(JSON.stringify({ version: 0, brokerEpoch }))
  await disk.replaceWhole(`${path}/${keepsWal ? STOPPED : CLEAN_SHUTDOWN}`, marker)
}
