/** The most folders removed at a time. Thousands would delay all other work on the disk. */
const MAX_REMOVERS = 2

/** Removes the folders of deleted logs in the background. */
export class FolderRemover {
  readonly #removeFolder: (name: string) => Promise<void>
  readonly #removable = new Set<string>()
  #removers = 0
  #isClosed = false

  /** `removeFolder` must handle its own errors. */
  constructor(removeFolder: (name: string) => Promise<void>) {
    this.#removeFolder = removeFolder
  }

  close(): void {
    this.#isClosed = true
  }

  /**
   * Removes the folder of a deleted log. If a power cut brings it back, the next start removes it
   * again.
   */
  remove(name: string): void {
    this.#removable.add(name)
    if (this.#removers < MAX_REMOVERS) void this.#removeInTurn()
  }

  async #removeInTurn(): Promise<void> {
    this.#removers++
    for (const name of this.#removable) {
      // After a shutdown the next start removes the rest. By then the directory may be gone or
      // belong to another broker.
      if (this.#isClosed) break
      this.#removable.delete(name)
      await this.#removeFolder(name)
    }
    this.#removers--
  }
}
