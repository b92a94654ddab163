import { basename, dirname } from 'node:path'
import { getOrMake } from '../../../base/get-or-make.ts'
import { keyOfPartition } from '../../../base/partition-key.ts'
import type { Disk } from '../../../env/env.ts'
import { baseOffsetOf, lastOffsetOf } from '../../../records/batch.ts'
import { Checkpoints } from '../checkpoints/checkpoints.ts'
import { LastRun } from '../directories/last-run.ts'
import { holdsLog } from '../directories/own-files.ts'
import { partitionOfFolder } from '../segments/file-names.ts'
import { PARTITION_METADATA, parsePartitionMetadata } from '../segments/partition-metadata.ts'
import { batchesOf, WAL_FILES } from '../wal/format.ts'
import { LoggedFolders } from '../wal/logged-folders.ts'
import { type FoundWalFile, findWalFiles } from '../wal/reader.ts'
import type { Finding, OffsetRange } from './finding.ts'
import { walkWal } from './wal-walk.ts'

/** What the write-ahead log has of one partition. */
export interface LoggedOffsets {
  /** Runs of consecutive offsets, in ascending order. */
  readonly runs: readonly OffsetRange[]
  /** True if other entries may have been in damaged frames. */
  readonly isDamaged: boolean
}

export const NOTHING_LOGGED: LoggedOffsets = { runs: [], isDamaged: false }

/**
 * The content of the write-ahead log of one log directory. It keeps offsets and no batches. Read it
 * before the segments: a running broker writes to them first, so they then lack nothing of it.
 */
export class WalReport {
  /** The files that a start replays, oldest first. */
  readonly files: FoundWalFile[] = []
  readonly findings: Finding[] = []
  readBytes = 0
  readonly #logged = new LoggedFolders()
  readonly #runs = new Map<string, OffsetRange[]>()
  /** The `keyOfPartition` of each partition that has entries, by the path of its folder. */
  readonly #keys = new Map<string, string>()

  static async of(disk: Disk, directory: string): Promise<WalReport> {
    const report = new WalReport()
    const files = findWalFiles(disk, directory)
    if (files.length > 0 && isWalOutdated(disk, directory)) {
      for (const { path } of files) report.#found('note', path, OUTDATED)
      return report
    }
    for (const file of files) await report.#read(disk, file)
    report.files.push(...files)
    if (report.#runs.size === 0) return report
    report.#logged.dropReplaced(new Checkpoints(disk, directory))
    for (const [key, folder] of foldersByKey(disk, directory, report.#logged.topicIds)) {
      if (report.#runs.has(key)) report.#keys.set(`${directory}/${folder}`, key)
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
      for (const { topicId, partition, batches } of entries ?? []) {
        const runs = getOrMake(this.#runs, keyOfPartition(topicId, partition), () => [])
        for (const batch of batchesOf(batches)) extend(runs, batch)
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
    const runs = this.#runs.get(this.keyOf(folder) ?? '')
    return runs === undefined ? NOTHING_LOGGED : { runs, isDamaged: this.isDamaged }
  }
}

export const OUTDATED = 'older than the last clean stop, and therefore not replayed'

/** Adds a batch's offsets to the ranges. Batches may repeat, since a failed write is retried. */
function extend(runs: OffsetRange[], batch: Buffer): void {
  const from = baseOffsetOf(batch, 0)
  const to = lastOffsetOf(batch, 0) + 1
  const last = runs.at(-1)
  if (last === undefined || from > last.to) runs.push({ from, to })
  else if (to > last.to) runs[runs.length - 1] = { from: last.from, to }
}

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
  if (!/\.wal(\.outdated-\d+)?$/.test(name)) return false
  return disk.list(dirname(path)).some((entry) => entry.name === name && !entry.isDirectory)
}

export function hasWalName(path: string): boolean {
  return WAL_FILES.some((name) => name === basename(path))
}
