import { join } from 'node:path'
import type { Disk } from '../../env/env.ts'
import { crcOf } from '../../records/batch.ts'

export const LOG_ORIGIN = 'log-origin'
/** The file's content: the origin twice, so that damage shows. Formats before 7 have it once. */
const FORM = /^([0-9a-f]{8})( \1)?$/

/**
 * Tells a metadata log from one that was begun anew under the same cluster id, by controllers whose
 * disks are not mounted. Epochs and offsets do not: they start over. The origin is the checksum of
 * the first batch, which has the time and the first voters.
 */
export class LogOrigin {
  readonly #disk: Disk
  readonly #path: string
  /** The origin of the committed log. It never changes. */
  #committed: string | undefined
  /** The origin by the first batch on this disk, which the next leader may still replace. */
  #ofFirstBatch: string | undefined
  #storing: Promise<void> | undefined

  constructor(disk: Disk, directory: string) {
    this.#disk = disk
    this.#path = join(directory, LOG_ORIGIN)
  }

  /**
   * The log's origin. It is undefined for an empty log, and for one whose first snapshot was
   * written by a release without origins.
   */
  get id(): string | undefined {
    return this.#committed ?? this.#ofFirstBatch
  }

  get committedId(): string | undefined {
    return this.#committed
  }

  /** Reads the stored origin. A damaged file is ignored, since the leader tells it again. */
  read(): void {
    const [, id, repeated] = FORM.exec(this.#disk.readWhole(this.#path)?.toString() ?? '') ?? []
    this.#committed = id
    if (repeated !== undefined) this.#storing = Promise.resolve()
  }

  /** Derives the origin from the batch at offset 0, or drops it if a snapshot replaces the log. */
  beginsWith(batch: Buffer | undefined): void {
    this.#ofFirstBatch = batch && crcOf(batch, 0).toString(16).padStart(8, '0')
  }

  /**
   * Reports whether a node with this origin has another log than the one that this node has seen
   * committed.
   */
  isForeign(id: string): boolean {
    return this.#committed !== undefined && id !== this.#committed
  }

  /**
   * Stores the origin of a log whose first batch is committed. Rejects with `DiskError`, and may
   * then be called again.
   */
  async commit(id = this.id): Promise<void> {
    if (id === undefined) return
    this.#committed ??= id
    const text = `${this.#committed} ${this.#committed}`
    this.#storing ??= this.#disk.replaceWhole(this.#path, Buffer.from(text))
    try {
      await this.#storing
    } catch (error) {
      this.#storing = undefined
      throw error
    }
  }

  async idle(): Promise<void> {
    await Promise.allSettled([this.#storing])
  }
}
