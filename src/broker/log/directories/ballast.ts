import { DiskError, type DiskSpace } from '../../../env/env.ts'
import type { LogEnv } from '../log-context.ts'
import { FailingWrites } from './failing-writes.ts'

export const BALLAST = '.ottla-ballast'

/** Empty files hold inodes for the lock and the metadata, without which a node does not start. */
const SPARES_FOR_STARTS = 8
/** A deletion records the new log start in new files before it removes any. */
const SPARES_FOR_DELETIONS = 8
const SPARE_FILES = Array.from(
  { length: SPARES_FOR_STARTS + SPARES_FOR_DELETIONS },
  (_, index) => `${BALLAST}-${index}`,
)

const MIB = 1024 * 1024
const BASE_BYTES = 16 * MIB
/** Room for the entries of one log in the checkpoints, and in the metadata of a few restarts. */
const BYTES_PER_LOG = 4 * 1024
const MAX_SHARE = 1 / 32
/** The size is a multiple of this, so that the file does not grow with each new log. */
const STEP_BYTES = 64 * 1024
/** With this much free space, the file is written after a delay that few test brokers outlive. */
const AMPLE_BYTES = 4096 * MIB
const AMPLE_DELAY_MS = 60_000

/**
 * A file that holds space in a log directory, since deleting records takes some, and another
 * program may use up the reserve. It shrinks only by what a write lacks (`withBallast`): that
 * program would take the rest too.
 */
export class Ballast {
  readonly directory: string
  /** Learns of the failed calls that the ballast could not help. */
  readonly failures: FailingWrites
  readonly #env: LogEnv
  readonly #path: string
  readonly #startedMs: number
  /** The full size, which is unknown until the volume has been measured. */
  #wantedBytes = Number.POSITIVE_INFINITY
  /** The size of the file, or 0 until it has been opened. */
  #sizeBytes = 0
  /** True from a release until the file is filled again. */
  #isInUse = false
  #filling: Promise<void> | undefined
  #isClosed = false
  #hasSpareFiles = false

  constructor(env: LogEnv, directory: string) {
    this.directory = directory
    this.#env = env
    this.failures = new FailingWrites(env, directory)
    this.#path = `${directory}/${BALLAST}`
    this.#startedMs = env.clock.monotonicMs()
  }

  /** Brings the file to its full size in the background, if there is room. */
  refill({ freeBytes, totalBytes }: DiskSpace, logCount: number): void {
    // A disk without a limit cannot fill up.
    if (this.#isClosed || totalBytes >= Number.MAX_SAFE_INTEGER) return
    const bytes = Math.min(BASE_BYTES + logCount * BYTES_PER_LOG, totalBytes * MAX_SHARE)
    this.#wantedBytes = bytes - (bytes % STEP_BYTES)
    const isComplete = this.#sizeBytes >= this.#wantedBytes && this.#hasSpareFiles
    if (isComplete || freeBytes < 2 * this.#wantedBytes || this.failures.lackSpace) return
    const isYoung = this.#env.clock.monotonicMs() - this.#startedMs < AMPLE_DELAY_MS
    if (isYoung && freeBytes > AMPLE_BYTES) return
    this.#filling ??= this.#fill()
      .catch((error: unknown) => {
        if (!(error instanceof DiskError)) throw error
        this.failures.note(error)
        this.#env.logger.warn({ reason: error.message }, 'the ballast file could not be written')
      })
      .finally(() => {
        this.#filling = undefined
      })
  }

  async #fill(): Promise<void> {
    const { disk, random } = this.#env
    this.#isInUse = false
    const file = disk.open(this.#path, 'create')
    try {
      this.#sizeBytes = file.sizeBytes()
      while (this.#sizeBytes < this.#wantedBytes && !this.#isInUse && !this.#isClosed) {
        // Zeros would take no space on a file system that compresses.
        const chunk = random.bytes(Math.min(MIB, this.#wantedBytes - this.#sizeBytes))
        await file.write([chunk], this.#sizeBytes)
        this.#sizeBytes = file.sizeBytes()
      }
      await file.sync()
      for (const name of SPARE_FILES) disk.open(`${this.directory}/${name}`, 'create').close()
      this.#hasSpareFiles = true
      await disk.syncDirectory(this.directory)
    } finally {
      file.close()
    }
  }

  /**
   * Frees up to `sizeBytes`. Returns false if nothing is left. A write that is not essential leaves
   * half of the full size.
   */
  release(sizeBytes: number, isEssential: boolean): boolean {
    try {
      if (!this.#shrink(sizeBytes, isEssential ? 0 : this.#wantedBytes / 2)) return false
    } catch (error) {
      // There may be no such file yet. The caller reports the error of its own write.
      if (error instanceof DiskError) return false
      throw error
    }
    if (!this.#isInUse) {
      const message = 'the disk is full: metadata and checkpoints take space from the ballast file'
      this.#env.logger.warn({ path: this.#path }, message)
    }
    this.#isInUse = true
    return true
  }

  /** Frees an inode, at last that of the ballast itself. Resolves to false if none is left. */
  async releaseFile(): Promise<boolean> {
    const { disk } = this.#env
    const found = disk.list(this.directory).filter(({ name }) => name.startsWith(BALLAST))
    const file =
      found.find(({ sizeBytes, name }) => sizeBytes === 0 && name !== BALLAST) ?? found[0]
    if (file === undefined) return false
    this.#hasSpareFiles = false
    await disk.remove(`${this.directory}/${file.name}`)
    return true
  }

  /** Frees the inodes that no start needs, if writes lack space. Resolves to whether it freed any. */
  async releaseForDeletion(): Promise<boolean> {
    if (this.#isClosed || !this.failures.lackSpace) return false
    const { disk } = this.#env
    const spares = disk.list(this.directory).filter(({ name }) => SPARE_FILES.includes(name))
    const released = spares.slice(SPARES_FOR_STARTS)
    for (const { name } of released) {
      this.#hasSpareFiles = false
      await disk.remove(`${this.directory}/${name}`)
    }
    return released.length > 0
  }

  #shrink(byBytes: number, minBytes: number): boolean {
    const file = this.#env.disk.open(this.#path, 'existing')
    try {
      const sizeBytes = file.sizeBytes()
      if (sizeBytes <= minBytes) return false
      this.#sizeBytes = Math.max(minBytes, sizeBytes - byBytes)
      file.truncate(this.#sizeBytes)
      return true
    } finally {
      file.close()
    }
  }

  /** Stops filling the file. It stays, since the next start may find the disk full. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#filling
  }
}
