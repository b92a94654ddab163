import type { BrokerConfig } from '../../../config/broker-config.ts'
import { Checkpoints } from '../checkpoints/checkpoints.ts'
import type { Log } from '../log.ts'
import type { LogContext, LogEnv } from '../log-context.ts'
import { lostFolders, topicIdOf } from '../recovery/lost-folders.ts'
import {
  DOUBTFUL,
  makeMarkerFolder,
  markCacheTrusted,
  markCacheUntrusted,
  placeMarker,
} from '../recovery/markers.ts'
import {
  CLEAN_SHUTDOWN,
  isDeletedFolder,
  LOST,
  STOPPED,
  strayFolderName,
  UNSYNCED,
} from '../segments/file-names.ts'
import { PARTITION_METADATA, parsePartitionMetadata } from '../segments/partition-metadata.ts'
import { keepUnusedFrames, recoverWal, removeOutdatedWal } from '../wal/replay.ts'
import { storeTails } from '../wal/tails.ts'
import { LastRun } from './last-run.ts'
import type { LogDirectory } from './log-directory.ts'

// These are the steps that start one directory, in their order. `LogLoader.openAll` runs each of
// them for all directories, since a log may have moved from one to another.

export interface FoundFolders {
  readonly present: readonly string[]
  /** Folders that had records and are missing, with no sign of a deletion. */
  readonly lost: readonly string[]
  /** Folders of deleted logs. */
  readonly deleted: readonly string[]
}

/** Plans the start, and replaces the markers of the last run with those of this one. */
export async function beginStart(
  context: LogContext,
  directory: LogDirectory,
  config: BrokerConfig,
): Promise<FoundFolders> {
  const { disk, logger } = context.env
  const { path } = directory
  const wal = directory.createWal(context, config.get('ottla.log.wal.max.bytes'))
  const settings = { flushPolicy: config.get('ottla.flush.policy'), hasWal: wal.isEnabled }
  directory.lastRun = new LastRun(disk, path, new Checkpoints(disk, path), settings)
  directory.epochIds.read()
  const { checkpoints, markers, plan, logged } = directory.lastRun
  for (const file of checkpoints.damagedFiles) {
    logger.warn({ directory: path, file }, 'a damaged checkpoint is ignored')
  }
  directory.wasClean = plan.wasClean
  directory.mayHaveLost = plan.mayHaveLost
  if (plan.distrustsCache) checkpoints.distrustFiles()
  if (plan.wal === 'remove') await removeOutdatedWal(context.env, path)
  else await logged.read(disk, path, checkpoints)

  if (markers.stopped) await disk.remove(`${path}/${STOPPED}`)
  if (markers.cleanShutdown) await disk.remove(`${path}/${CLEAN_SHUTDOWN}`)
  if (plan.marksUnsynced && !markers.unsynced) placeMarker(disk, `${path}/${UNSYNCED}`)
  if (!plan.marksUnsynced && markers.unsynced) await disk.remove(`${path}/${UNSYNCED}`)
  if (plan.wasClean && markers.lost) await disk.remove(`${path}/${LOST}`)
  if (wal.isEnabled) makeMarkerFolder(disk, path)
  await disk.syncDirectory(path)

  const names = disk.list(path).flatMap(({ name, isDirectory }) => (isDirectory ? name : []))
  const present = new Set(names.filter((name) => !isDeletedFolder(name) && name !== DOUBTFUL))
  directory.hasDeferredSyncs = plan.wal === 'resume' && present.size > 0
  // If this process is killed in its recovery, the next one cannot see what is left to sync.
  if (directory.hasDeferredSyncs) markCacheUntrusted(disk, path)
  const { recoveryPoints, logStarts, highWatermarks, cleaned, summaries } = checkpoints
  for (const offsets of [recoveryPoints, logStarts, highWatermarks, cleaned, summaries]) {
    for (const folder of offsets.keys()) if (!present.has(folder)) directory.writer.gone.add(folder)
  }
  const lost = lostFolders(checkpoints, names)
  return { present: [...present], lost, deleted: names.filter(isDeletedFolder) }
}

/** Creates a lost folder anew. Recovery then finds that it lacks the checkpointed offsets. */
export function recreateFolder({ disk }: LogEnv, directory: LogDirectory, folder: string): void {
  const { path, writer, checkpoints } = directory
  disk.makeDirectory(`${path}/${folder}`)
  writer.gone.delete(folder)
  checkpoints.recoveryPoints.set(folder, checkpoints.knownEndOf(folder))
}

/** Returns the topic id with which a folder is to be opened. */
export async function identifyFolder(
  env: LogEnv,
  directory: LogDirectory,
  folder: string,
): Promise<string | undefined> {
  const { path, folders, checkpoints, lastRun } = directory
  const stored =
    parsePartitionMetadata(env.disk.readWhole(`${path}/${folder}/${PARTITION_METADATA}`)) ??
    lastRun.logged.topicIds.get(folder)
  const { topicId, isReplaced } = topicIdOf(checkpoints, folder, stored)
  if (!isReplaced) return topicId
  const target = strayFolderName(folder, env.random.bytes(16).toString('hex'))
  const fields = { path: `${path}/${target}`, topicId: stored, expectedTopicId: topicId }
  env.logger.error(fields, 'a folder with the id of another topic was set aside')
  folders.renameAway(folder, target)
  recreateFolder(env, directory, folder)
  await env.disk.syncDirectory(path)
  await folders.returnOtherFiles([target])
  return topicId
}

/** Gives the recovered logs what only the write-ahead log has. */
export async function replayWal(context: LogContext, directory: LogDirectory): Promise<void> {
  const { env } = context
  const { wal, path, hasDeferredSyncs } = directory
  if (wal === undefined || directory.lastRun.plan.wal === 'remove') return
  const logs = [...directory.logs.values()]
  const replayed = await recoverWal(context, path, wal, logs, hasDeferredSyncs)
  const hasLoss = directory.lastRun.logged.isDamaged || hasNewDamage(directory)
  if (hasLoss) {
    directory.mayHaveLost = true
    placeMarker(env.disk, `${path}/${LOST}`)
    await env.disk.syncDirectory(path)
    wal.keepAdopted(() => directory.writer.write())
  } else await keepUnusedFrames(env, replayed)
  reportCutLogs(env, directory)
  // Clients must notice lost records, as after a crash.
  directory.wasClean &&= !directory.mayHaveLost
  const files = replayed.map(({ file }) => file)
  if (hasDeferredSyncs) await wal.resume(files, replayed.at(-1)?.endPosition)
  const isNeeded = hasLoss || logs.some((log) => log.checkpoints.deferred.awaitsCheckpoint)
  if (isNeeded || !hasDeferredSyncs) await wal.tryCheckpoint()
  if (hasDeferredSyncs || hasLoss) await storeTails(wal, logs)
  if (hasDeferredSyncs) await trustCache(env, directory)
}

/** Reports whether a log has lost records above its recovery point, so that its end is in doubt. */
function hasNewDamage({ logs, checkpoints }: LogDirectory): boolean {
  return [...logs].some(([folder, { damage }]) =>
    damage.some(({ to }) => to > (checkpoints.recoveryPoints.get(folder) ?? 0)),
  )
}

/**
 * Reports logs that still end below their checkpointed high watermark. Flush policy `os` allows
 * that: as in Kafka, new records get the offsets, with a new leader epoch.
 */
function reportCutLogs({ logger }: LogEnv, directory: LogDirectory): void {
  // Checkpoints of earlier releases prove no loss: they may exceed what was written.
  if (!directory.checkpoints.hasSummaries) return
  for (const [folder, log] of directory.logs) {
    const toOffset = directory.checkpoints.highWatermarks.get(folder) ?? 0
    if (log.logEndOffset >= toOffset) continue
    directory.mayHaveLost = true
    const fields = { directory: log.directory, fromOffset: log.logEndOffset, toOffset }
    logger.warn(fields, 'a log has lost committed records that were not synced')
  }
}

/** Checkpoints what recovery has found, once all logs are open and that is durable. */
export async function finishStart(
  env: LogEnv,
  directory: LogDirectory,
  { deleted }: FoundFolders,
): Promise<void> {
  const { writer } = directory
  const { plan } = directory.lastRun
  const logs = [...directory.logs]
  const isNew = ([, log]: [string, Log]) =>
    plan.wal !== 'remove' || writer.hasUnlisted || log.damage.length > 0
  const isSynced = ([, log]: [string, Log]) =>
    log.damage.length > 0 || !log.checkpoints.deferred.arePending
  // After a clean shutdown, or if there are no logs, a checkpoint is usually not needed.
  if (writer.gone.size > 0 || plan.distrustsCache || logs.some(isNew)) {
    await directory.checkpointLogs(logs.filter(isSynced))
  }
  // Folders of deleted logs are removed only now: while the checkpoints list a log, its renamed
  // folder is the proof that it was deleted, not lost.
  for (const name of deleted) directory.remover.remove(name)
  if (plan.distrustsCache) await trustCache(env, directory)
}

async function trustCache({ disk }: LogEnv, directory: LogDirectory): Promise<void> {
  if (directory.offline !== undefined) return
  try {
    await markCacheTrusted(disk, directory.path)
    if (directory.wal?.isEnabled) makeMarkerFolder(disk, directory.path)
    if (directory.offline !== undefined) markCacheUntrusted(disk, directory.path)
  } catch (error) {
    directory.tolerate(error, 'the marker of a failed sync could not be removed')
  }
}
