import { basename, dirname } from 'node:path'
import { keyOfPartition } from '../../../base/partition-key.ts'
import type { Disk } from '../../../env/env.ts'
import { Checkpoints } from '../checkpoints/checkpoints.ts'
import { LastRun } from '../directories/last-run.ts'
import { holdsLog } from '../directories/own-files.ts'
import { keptFilesIn } from '../recovery/kept-files.ts'
import { partitionOfFolder } from '../segments/file-names.ts'
import { PARTITION_METADATA, parsePartitionMetadata } from '../segments/partition-metadata.ts'
import { WAL_FILES } from '../wal/format.ts'
import { LoggedFolders, type LoggedOffsets } from '../wal/logged-folders.ts'
import { type FoundWalFile, findWalFiles } from '../wal/reader.ts'
import type { Finding } from './finding.ts'
import { walkWal } from './wal-walk.ts'

/**
 * The content of the write-ahead log of one log directory. It keeps offsets and no batches. Read it
 * before the segments: a running broker writes to them first, so they then lack nothing of it.
 */
export class WalReport {
  /** The files that a start replays, oldest first. */
  readonly files: FoundWalFile[] = []
  readonly findings: Finding[] = []
  readBytes = 0
  /** True if an earlier start has set a damaged file aside. */
  wasDamaged = false
  readonly #logged = new LoggedFolders()
  /** The `keyOfPartition` of each partition that has entries, by the path of its folder. */
  readonly #keys = new Map<string, string>()

  static async of(disk: Disk, directory: string): Promise<WalReport> {
    const report = new WalReport()
    for (const { name } of keptFilesIn(disk, directory, 'damaged')) {
      report.wasDamaged = true
      report.#found(
        'note',
        name,
        'a start has found damage, and has used the intact frames of this file',
      )
    }
    const files = findWalFiles(disk, directory)
    if (files.length > 0 && isWalOutdated(disk, directory)) {
      for (const { path } of files) report.#found('note', path, OUTDATED)
      return report
    }
    for (const file of files) await report.#read(disk, file)
    report.files.push(...files)
    if (report.#logged.offsets.size === 0) return report
    report.#logged.dropReplaced(new Checkpoints(disk, directory))
    for (const [key, folder] of foldersByKey(disk, directory, report.#logged.topicIds)) {
      if (report.#logged.offsets.has(key)) report.#keys.set(`${directory}/${folder}`, key)
    }
    return report
  }

  /** Checks the frames of a file that no start reads, such as a copy. */
  static async ofCopy(disk: Disk, file: FoundWalFile): Promise<WalReport> {
    const report = new WalReport()
    await report.#read(disk, file)
    return report
  }

  async #read(disk: Disk, file: FoundWalFile): Promise<void> {
    for await (const frame of walkWal(disk, file)) {
      const { position, sizeBytes, entries } = frame
      this.#logged.add(frame)
      this.readBytes += sizeBytes
      if (entries === undefined) {
        const what =
          position === 0 ? 'the header is' : `${sizeBytes} bytes at position ${position} are`
        const text = `${what} damaged; after a power failure, acknowledged records may be lost`
        this.#found('lost', file.path, text)
      }
    }
  }

  #found(kind: Finding['kind'], path: string, text: string): void {
    this.findings.push({ kind, file: basename(path), text })
  }

  get isDamaged(): boolean {
    return this.findings.some(({ kind }) => kind === 'lost')
  }

  /** Paths of the partitions that have entries. */
  get folders(): string[] {
    return [...this.#keys.keys()]
  }

  keyOf(folder: string): string | undefined {
    return this.#keys.get(folder)
  }

  offsetsOf(folder: string): LoggedOffsets {
    return this.#logged.offsetsOf(this.keyOf(folder) ?? '')
  }
}

export const OUTDATED = 'older than the last clean stop, and therefore not replayed'

/** Reports whether a start would remove the write-ahead log unread. */
export function isWalOutdated(disk: Disk, directory: string): boolean {
  return new LastRun(disk, directory).plan.wal === 'remove'
}

/**
 * Returns the names of the partitions' folders by their `keyOfPartition`.
 * `logged` has the topic ids from the write-ahead log.
 */
export function foldersByKey(
  disk: Disk,
  directory: string,
  logged?: ReadonlyMap<string, string>,
): Map<string, string> {
  const folders = new Map<string, string>()
  for (const { name, isDirectory } of disk.list(directory)) {
    const partition = isDirectory ? partitionOfFolder(name)?.partition : undefined
    if (partition === undefined || !(logged?.has(name) || holdsLog(disk, `${directory}/${name}`)))
      continue
    const metadata = disk.readWhole(`${directory}/${name}/${PARTITION_METADATA}`)
    const topicId = parsePartitionMetadata(metadata) ?? logged?.get(name)
    if (topicId !== undefined) folders.set(keyOfPartition(topicId, partition), name)
  }
  return folders
}

/** Reports whether the path is a write-ahead log file, also a copy or one that was set aside. */
export function isWalPath(disk: Disk, path: string): boolean {
  const name = basename(path)
  if (!/\.wal(\.(outdated|damaged|cut)-\d+)?$/.test(name)) return false
  return disk.list(dirname(path)).some((entry) => entry.name === name && !entry.isDirectory)
}

export function hasWalName(path: string): boolean {
  return WAL_FILES.some((name) => name === basename(path))
}
