import { basename, dirname } from 'node:path'
import { ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { type Disk, DiskError } from '../../../env/env.ts'
import { baseOffsetOf, crcOf } from '../../../records/batch.ts'
import { checksumOf } from '../checkpoints/checkpoint-files.ts'
import type { Log } from '../log.ts'
import { fileName, strayFolderName } from '../segments/file-names.ts'

const READ_BYTES = 1024 * 1024
/** A copy goes on in another file at this size, as a log does. */
const SEGMENT_BYTES = 1024 * READ_BYTES
const FOLDER = /\.(truncated|unconfirmed)_[0-9a-f]+-stray$/

/**
 * The name that the folder of a copy gets. The cluster has lost `truncated` records, while
 * `unconfirmed` ones may only have been on their way in a crash.
 */
export type CopyKind = 'truncated' | 'unconfirmed'

/**
 * The copies of records that may have been acknowledged, and that logs of this node had to truncate.
 * Each is a folder with segments beside its log. Only the operator removes it, unless it is temporary.
 */
export class TruncatedRecords {
  /** The copy that all logs of this start owe, if the disks have another history or are old. */
  owedCopy: CopyKind | undefined
  readonly #disk: Disk
  readonly #paths = new Set<string>()
  /** The copies that only stand in for a log while it is copied again. They are not counted. */
  readonly #temporary = new Set<string>()

  constructor(disk: Disk, directories: readonly string[] = []) {
    this.#disk = disk
    for (const directory of directories) {
      for (const { name } of disk.list(directory)) {
        if (FOLDER.test(name)) this.#paths.add(`${directory}/${name}`)
      }
    }
  }

  /** Returns the number of copies in a log directory. It asks the disk only if there were any. */
  countIn(directory: string, kind: CopyKind): number {
    const paths = [...this.#paths].filter(
      (path) => FOLDER.exec(path)?.[1] === kind && !this.#temporary.has(path),
    )
    return paths.filter((path) => dirname(path) === directory && this.#exists(path)).length
  }

  #exists(path: string): boolean {
    try {
      if (!this.#disk.isSlow?.() && this.#disk.list(path).length === 0) this.#paths.delete(path)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
    }
    return this.#paths.has(path)
  }

  /**
   * Copies the intact batches from `offset` on. Resolves to their folder once it is durable, or to
   * undefined if there are none. Rejects with the errors of the log and the disk. Another attempt
   * writes the same bytes to the same place.
   */
  setAside(log: Log, offset: number, kind: CopyKind): Promise<string | undefined> {
    return this.#copy(log, offset, (crc) => `${kind}_${crc}`, false)
  }

  /**
   * Like `setAside`, for the whole log. Without `kind`, the copy is temporary: it counts as
   * `unconfirmed` only after `settle` or a restart.
   */
  setAsideWhole(log: Log, kind: CopyKind | undefined): Promise<string | undefined> {
    // Two copies of a whole log usually begin with the same batch.
    const end = checksumOf(`${log.logEndOffset} ${log.latestEpoch}`).toString(16)
    return this.#copy(log, 0, (crc) => `${kind ?? 'unconfirmed'}_${crc}${end}`, kind === undefined)
  }

  /** Removes a temporary copy, or leaves it to the operator. */
  async settle(folder: string, isNeeded: boolean): Promise<void> {
    try {
      if (!isNeeded && this.#temporary.has(folder)) await this.#disk.remove(folder)
    } finally {
      this.#temporary.delete(folder)
    }
  }

  async #copy(
    log: Log,
    offset: number,
    uniqueOf: (crc: string) => string,
    isTemporary: boolean,
  ): Promise<string | undefined> {
    const disk = this.#disk
    const directory = dirname(log.directory)
    let folder: string | undefined
    let [name, position] = ['', SEGMENT_BYTES]
    await log.written()
    for await (const bytes of intactBatches(log, offset)) {
      const unique = uniqueOf(crcOf(bytes, 0).toString(16))
      folder ??= `${directory}/${strayFolderName(basename(log.directory), unique)}`
      if (position >= SEGMENT_BYTES)
        [name, position] = [fileName(baseOffsetOf(bytes, 0), '.log'), 0]
      await disk.whenWritable?.(directory)
      disk.makeDirectory(folder)
      const file = disk.open(`${folder}/${name}`, 'create')
      this.#paths.add(folder)
      if (isTemporary) this.#temporary.add(folder)
      else this.#temporary.delete(folder)
      try {
        await file.write([bytes], position)
        await file.sync()
      } finally {
        file.close()
      }
      position += bytes.length
    }
    if (folder === undefined) return undefined
    for (const path of [folder, directory]) await disk.syncDirectory(path)
    return folder
  }
}

async function* intactBatches(log: Log, fromOffset: number): AsyncGenerator<Buffer> {
  for (let offset = Math.max(fromOffset, log.localLogStartOffset); offset < log.writtenOffset;) {
    try {
      const slice = await log.scrub.readAroundDamage(offset, READ_BYTES, log.writtenOffset)
      if (slice.sizeBytes === 0) return
      const bytes = Buffer.concat(slice.chunks)
      bigBuffers.releaseAll(slice.chunks)
      offset = slice.nextOffset
      yield bytes
    } catch (error) {
      if (!(error instanceof KafkaError && error.code === ErrorCode.CORRUPT_MESSAGE)) throw error
      offset = log.damage.find(({ from, to }) => from <= offset && offset < to)?.to ?? offset + 1
    }
  }
}
