import { randomUuid } from '#protocol'
import { assert } from '../../../base/assert.ts'
import { DiskError } from '../../../env/env.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import { isRetriable } from '../disk-errors.ts'
import { Log } from '../log.ts'
import type { LogContext } from '../log-context.ts'
import type { LogManagerOptions } from '../log-manager-options.ts'
import { folderOfFuture, partitionOfFolder } from '../segments/file-names.ts'
import {
  beginStart,
  type FoundFolders,
  finishStart,
  identifyFolder,
  recreateFolder,
  replayWal,
} from './directory-start.ts'
import type { LogDirectory } from './log-directory.ts'
import type { BegunCopy } from './log-moves.ts'
import { ForeignDirectory, readMetaProperties } from './meta-properties.ts'

/** Number of logs opened concurrently at startup: enough to keep the disk busy. */
const OPEN_AT_ONCE = 16

/** Locks the directories and makes them those of this node. Resolves to the cluster id. */
export async function claimDirectories(
  options: LogManagerOptions,
  directories: readonly LogDirectory[],
): Promise<string> {
  const { env, nodeId } = options
  const [first] = directories
  assert(first !== undefined, 'there is a log directory')
  const clusterIds: (string | undefined)[] = []
  await forEachUsable(directories, async (directory) => {
    await directory.lock()
    clusterIds.push(readMetaProperties(env.disk, directory.path)?.clusterId)
  })
  const commonId = clusterIds.find((id) => id !== undefined)
  if (options.isAlone && commonId !== undefined && clusterIds[0] === undefined) {
    const reason = `is empty, but other log directories belong to cluster ${commonId}. Is its disk mounted?`
    throw new ForeignDirectory(first.path, reason)
  }
  await options.inspect?.(first.path, commonId === undefined)
  const clusterId = options.clusterId ?? commonId ?? options.newClusterId ?? randomUuid(env.random)
  await forEachUsable(directories, (directory) => directory.claim(clusterId, nodeId))
  return clusterId
}

interface FoundLog {
  readonly directory: LogDirectory
  readonly folder: string
}

/** Opens the logs that the directories have at the start. */
export class LogLoader {
  readonly #options: LogManagerOptions
  readonly #directories: readonly LogDirectory[]
  readonly #start = { opened: 0, total: 0, checkedBytes: 0 }

  constructor(options: LogManagerOptions, directories: readonly LogDirectory[]) {
    this.#options = options
    this.#directories = directories
  }

  /**
   * Starts the directories, and resolves to the unfinished copies that interrupted moves have left.
   * `onOpened` runs when all logs have their records, before the first checkpoint.
   */
  async openAll(context: LogContext, onOpened: () => Promise<void>): Promise<BegunCopy[]> {
    const { env, config, foreignFolders } = this.#options
    const begunCopies: BegunCopy[] = []
    const found: FoundLog[] = []
    const started = new Map<LogDirectory, FoundFolders>()
    await forEachUsable(this.#directories, async (directory) => {
      const folders = await beginStart(context, directory, config)
      started.set(directory, folders)
      const named: string[] = []
      for (const folder of folders.present) {
        if (foreignFolders?.includes(folder)) continue
        if (partitionOfFolder(folder) !== undefined) named.push(folder)
        else if (folderOfFuture(folder) !== undefined) {
          begunCopies.push({ directory, futureFolder: folder })
        }
      }
      const { checkpoints, logged } = directory.lastRun
      for (const folder of directory.folders.partitionsAmong(named, checkpoints, logged.topicIds)) {
        found.push({ directory, folder })
      }
    })
    await forEachUsable(this.#directories, async (directory) => {
      for (const folder of started.get(directory)?.lost ?? []) {
        // The log may have been moved to another directory.
        if (found.some((each) => each.folder === folder)) continue
        recreateFolder(env, directory, folder)
        found.push({ directory, folder })
      }
    })
    await this.#openEach(context, found)
    await forEachUsable(this.#directories, (directory) => replayWal(context, directory))
    await onOpened()
    for (const [directory, folders] of started) {
      if (directory.offline === undefined) await finishStart(env, directory, folders)
    }
    return begunCopies
  }

  async #openEach(context: LogContext, found: readonly FoundLog[]): Promise<void> {
    this.#start.total = found.length
    const next = found.values()
    const budget = new TimeBudget(this.#options.env.clock)
    // All workers await the same pause: timers and signals run only if none of them continues.
    let pause: Promise<void> | undefined
    const work = async () => {
      for (const { directory, folder } of next) {
        await this.#openFound(context, directory, folder)
        this.#start.opened++
        this.#reportStart()
        if (budget.isOver()) pause = budget.pause()
        await pause
      }
    }
    await Promise.all(Array.from({ length: OPEN_AT_ONCE }, work))
  }

  checked(sizeBytes: number): void {
    this.#start.checkedBytes += sizeBytes
    this.#reportStart()
  }

  #reportStart(): void {
    const { opened, total, checkedBytes } = this.#start
    this.#options.onProgress?.(opened, total, checkedBytes)
  }

  /** Opens an existing log without an owner: it stays as it is until `create` is called for it. */
  async #openFound(context: LogContext, directory: LogDirectory, folder: string): Promise<void> {
    const name = partitionOfFolder(folder)
    if (name === undefined || directory.offline !== undefined) return
    const { config } = this.#options
    const path = `${directory.path}/${folder}`
    try {
      const topicId = await identifyFolder(context.env, directory, folder)
      const log = await Log.open({
        context,
        home: directory,
        hints: directory.lastRun.hintsFor(folder, topicId),
        directory: path,
        topic: name.topic,
        partition: name.partition,
        topicId,
        config: () => config.topicConfig(),
        flushPolicy: () => 'os',
        onProgress: () => undefined,
      })
      directory.add(log)
    } catch (error) {
      if (!(error instanceof DiskError) || isRetriable(error)) throw error
      directory.fail(error)
    }
  }
}

/**
 * Returns the directories, beginning with the one that has the metadata log: `log.dirs` may have
 * been reordered, or have a new first directory. With an empty metadata log, the topics would be
 * unknown and all partitions set aside.
 */
export function mainFirst({
  env,
  directories,
  foreignFolders = [],
}: LogManagerOptions): readonly string[] {
  try {
    const main = directories.filter((path) =>
      foreignFolders.some((folder) => env.disk.list(`${path}/${folder}`).length > 0),
    )
    return [...main, ...directories.filter((path) => !main.includes(path))]
  } catch (error) {
    // The order stays, since the metadata log may be in the directory that cannot be read.
    if (error instanceof DiskError) return directories
    throw error
  }
}

/**
 * Runs `work` for each directory that is online. If one fails, it goes offline, except for the
 * first, which is essential.
 */
async function forEachUsable(
  directories: readonly LogDirectory[],
  work: (directory: LogDirectory) => Promise<void>,
): Promise<void> {
  for (const directory of directories) {
    if (directory.offline !== undefined) continue
    try {
      await work(directory)
    } catch (error) {
      if (!(error instanceof DiskError) || directory === directories[0]) throw error
      directory.fail(error)
    }
  }
}
