import type { Disk } from '../../../env/env.ts'

/** Lets the folders of many new partitions share one sync of the directory that they are in. */
export class FolderSyncs {
  readonly #disk: Disk
  readonly #latest = new Map<string, { readonly mark: number; readonly done: Promise<void> }>()
  #count = 0

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /** Returns a number that stands for this moment. */
  mark(): number {
    return ++this.#count
  }

  /** Resolves when a sync of `directory` that began after `mark` has succeeded. */
  since(mark: number, directory: string): Promise<void> {
    const latest = this.#latest.get(directory)
    if (latest !== undefined && latest.mark > mark) return latest.done
    const sync = { mark: this.mark(), done: this.#disk.syncDirectory(directory) }
    this.#latest.set(directory, sync)
    // Those who wait get the error. A lack of descriptors must not fail later calls too.
    sync.done.catch(() => this.#latest.delete(directory))
    return sync.done
  }
}
