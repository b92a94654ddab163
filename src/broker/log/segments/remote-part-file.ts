import type { Disk } from '../../../env/env.ts'
import {
  formatRemotePart,
  parseRemotePart,
  REMOTE_PART,
  type RemotePart,
  UNKNOWN_REMOTE_PART,
} from '../remote-part.ts'
import { fileName, offsetOfName, REMOTE_START_SUFFIX } from './file-names.ts'

const remoteStartOf = (name: string) => offsetOfName(name, REMOTE_START_SUFFIX)
const isMarker = (name: string) => remoteStartOf(name) !== undefined

/**
 * Stores the `RemotePart` of a log: in `remote-part-checkpoint`, or on a full disk as the name of a
 * `.remote-start` file, the marker. If a crash has left both, the checkpoint is the newer one.
 */
export class RemotePartFile {
  readonly #disk: Disk
  readonly #directory: string
  #marker: string | undefined

  /** `names` are those of the files in `directory`. */
  constructor(disk: Disk, directory: string, names: readonly string[]) {
    this.#disk = disk
    this.#directory = directory
    this.#marker = names.find(isMarker)
  }

  /** Returns what the marker says, unless `checkpoint`, the content of that file, is there. */
  partFrom(checkpoint: Buffer | undefined): RemotePart | undefined {
    if (checkpoint !== undefined || this.#marker === undefined) return parseRemotePart(checkpoint)
    return { ...UNKNOWN_REMOTE_PART, startOffset: remoteStartOf(this.#marker)! }
  }

  /** Undefined removes what is stored. */
  async store(part: RemotePart | undefined): Promise<void> {
    if (part === undefined) {
      await this.#unmark()
      return this.#remove(REMOTE_PART)
    }
    await this.#disk.replaceWhole(this.#pathOf(REMOTE_PART), formatRemotePart(part))
    await this.#unmark()
  }

  /**
   * Records, without taking space, that the bucket has no records below `offset`. The former record
   * is renamed, so there is no moment without one.
   */
  async mark(offset: number): Promise<void> {
    const disk = this.#disk
    const marker = fileName(offset, REMOTE_START_SUFFIX)
    const hasCheckpoint = disk.list(this.#directory).some(({ name }) => name === REMOTE_PART)
    if (hasCheckpoint) await this.#unmark()
    const former = hasCheckpoint ? REMOTE_PART : this.#marker
    if (former === undefined) disk.open(this.#pathOf(marker), 'create').close()
    else if (former !== marker) disk.rename(this.#pathOf(former), this.#pathOf(marker))
    this.#marker = marker
    await disk.syncDirectory(this.#directory)
  }

  async #unmark(): Promise<void> {
    if (this.#marker === undefined) return
    await this.#remove(this.#marker)
    this.#marker = undefined
  }

  async #remove(name: string): Promise<void> {
    await this.#disk.remove(this.#pathOf(name))
    await this.#disk.syncDirectory(this.#directory)
  }

  #pathOf(name: string): string {
    return `${this.#directory}/${name}`
  }
}
