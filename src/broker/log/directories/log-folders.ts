import { ErrorCode, KafkaError } from '#protocol'
import { DiskError } from '../../../env/env.ts'
import type { Checkpoints } from '../checkpoints/checkpoints.ts'
import type { LogEnv } from '../log-context.ts'
import {
  entryAt,
  fileInTheWay,
  isLogFile,
  isPartition,
  removeLogFolder,
  returnOtherFiles,
} from './own-files.ts'

const MAX_NAMES_IN_WARNING = 10

/** Finds, creates and removes the folders of logs in a directory that may have the user's too. */
export class LogFolders {
  readonly #env: LogEnv
  readonly #path: string
  /** Empty folders that had no log at the start. A crash may leave thousands. */
  readonly #empty = new Set<string>()
  /** The former names of renamed folders that may still have files of the user's. */
  readonly #renamed = new Map<string, string>()

  constructor(env: LogEnv, path: string) {
    this.#env = env
    this.#path = path
  }

  /** Returns the folders that hold logs, among those that are named like partitions. */
  partitionsAmong(
    folders: readonly string[],
    checkpoints: Checkpoints,
    logged: ReadonlyMap<string, string>,
  ): string[] {
    const { disk, logger } = this.#env
    const others: string[] = []
    const partitions = folders.filter((folder) => {
      const path = `${this.#path}/${folder}`
      if (logged.has(folder) || isPartition(disk, path, checkpoints)) return true
      if (this.#isEmpty(path)) this.#empty.add(folder)
      else others.push(folder)
      return false
    })
    if (others.length > 0) {
      const fields = { directory: this.#path, folders: others.slice(0, MAX_NAMES_IN_WARNING) }
      logger.warn(fields, 'folders that only have the name of a partition are left alone')
    }
    return partitions
  }

  #isEmpty(path: string): boolean {
    try {
      return this.#env.disk.list(path).length === 0
    } catch (error) {
      if (error instanceof DiskError) return false
      throw error
    }
  }

  /**
   * Creates the folder of a new log. Returns false if it exists: the log then shares it with the
   * files in it. Throws KAFKA_STORAGE_ERROR if that would harm them.
   */
  make(folder: string): boolean {
    const path = `${this.#path}/${folder}`
    let obstacle: string | undefined
    let isNew = false
    try {
      isNew = this.#env.disk.makeDirectory(path)
    } catch (error) {
      // A file has the name. That is no failure of the disk.
      if (!(error instanceof DiskError && /^(EEXIST|ENOTDIR)$/.test(error.code))) throw error
      obstacle = `${path} is not a folder`
    }
    if (isNew) return true
    obstacle ??= this.#obstacleIn(folder)
    if (obstacle === undefined) return false
    const message = `${obstacle}; move it away, or choose another --data-dir`
    throw new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, message)
  }

  #obstacleIn(folder: string): string | undefined {
    const { disk } = this.#env
    const path = `${this.#path}/${folder}`
    if (this.#empty.delete(folder) && this.#isEmpty(path)) return undefined
    const entry = entryAt(disk, path)
    // The file systems of Windows and macOS take `Orders-0` and `orders-0` for the same name.
    if (entry === undefined) return `the name of another folder differs only in case from ${path}`
    try {
      if (entry.isLink && !disk.list(path).every(isLogFile)) return `${path} links to other files`
      const name = fileInTheWay(disk, path)
      return name && `${path}/${name} does not belong to this partition`
    } catch (error) {
      if (error instanceof DiskError && error.code === 'EACCES') return `${path} cannot be read`
      throw error
    }
  }

  /** Renames the folder of a log that is deleted or set aside. `returnOtherFiles` must follow. */
  renameAway(folder: string, target: string): void {
    this.#env.disk.rename(`${this.#path}/${folder}`, `${this.#path}/${target}`)
    this.#renamed.set(target, folder)
  }

  /**
   * Moves the user's files from renamed folders back to their former paths. The checkpoints must no
   * longer list the log, or a start would take that folder for a log that has lost its records.
   */
  async returnOtherFiles(targets: readonly string[] = [...this.#renamed.keys()]): Promise<void> {
    const { disk, logger } = this.#env
    for (const target of targets) {
      const folder = this.#renamed.get(target)
      if (!this.#renamed.delete(target)) continue
      const path = `${this.#path}/${target}`
      try {
        await returnOtherFiles(disk, path, `${this.#path}/${folder}`)
      } catch (error) {
        if (!(error instanceof DiskError)) throw error
        logger.warn({ path, reason: error.message }, 'files of others could not be moved back')
      }
    }
  }

  /** Removes a deleted partition or an unfinished copy. */
  async remove(folder: string): Promise<void> {
    const path = `${this.#path}/${folder}`
    await this.#env.disk.whenWritable?.(this.#path)
    if (await removeLogFolder(this.#env.disk, path)) return
    this.#env.logger.warn({ path }, 'a folder is kept, since it has files of others')
  }
}
