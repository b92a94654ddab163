import { mkdir, open, rmdir, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { ObjectStoreError } from '../../object-store.ts'
import { fsync } from '../disk/file-sync.ts'
import { codeOf, unlessMissing } from './file-calls.ts'

/** Creating a folder is retried, since another caller may remove it as empty at the same moment. */
const MAX_ATTEMPTS = 10

/**
 * Creates and removes the folders of a store. A top-level folder belongs to a cluster, and is never
 * removed. If one that had an object is gone, the volume is unmounted. The folder must then neither
 * look empty nor be created again, since new objects would land on another disk.
 */
export class FileFolders {
  readonly #url: string
  readonly #root: string
  readonly #seen = new Set<string>()

  constructor(url: string, root: string) {
    this.#url = url
    this.#root = root
  }

  /** Notes that an object exists, and with it its top-level folder. */
  saw(key: string): void {
    this.#seen.add(this.#topOf(key))
  }

  /**
   * Rejects with `ObjectStoreError` if the volume is gone. Call it before an object counts as
   * missing.
   */
  async requireVolume(key: string): Promise<void> {
    const top = this.#topOf(key)
    if (!this.#seen.has(top) || (await unlessMissing(stat(top))) !== undefined) return
    const reason = `${top} is gone, as if it was unmounted, moved or deleted. Put it back`
    throw new ObjectStoreError('unavailable', `${this.#url}: ${reason}`)
  }

  /** Creates the folder `draft` for a write of `key`. Missing parents are created durably. */
  async makeDraft(key: string, draft: string): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        if (attempt > 1) await this.#make(dirname(draft), this.#topOf(key))
        await mkdir(draft)
        return
      } catch (error) {
        if (codeOf(error) !== 'ENOENT' || attempt === MAX_ATTEMPTS) throw error
        await this.requireVolume(key)
      }
    }
  }

  /** Removes the folder of `key` and those above it, as far as they are empty and no links. */
  async removeEmpty(key: string): Promise<void> {
    const top = this.#topOf(key)
    const lowest = dirname(join(this.#root, key))
    for (let folder = lowest; folder.length > top.length; folder = dirname(folder)) {
      try {
        await rmdir(folder)
      } catch (error) {
        if (/^(ENOTEMPTY|EEXIST|ENOENT|EBUSY|ENOTDIR)$/.test(codeOf(error))) return
        throw error
      }
    }
  }

  #topOf(key: string): string {
    return join(this.#root, key.slice(0, Math.max(0, key.indexOf('/'))))
  }

  async #make(folder: string, top: string): Promise<void> {
    if (folder === top && this.#seen.has(top)) return
    if (folder === dirname(folder) || (await unlessMissing(stat(folder))) !== undefined) return
    await this.#make(dirname(folder), top)
    try {
      await mkdir(folder)
    } catch (error) {
      if (codeOf(error) !== 'EEXIST') throw error
    }
    await syncFolder(dirname(folder))
  }
}

export async function syncFolder(path: string): Promise<void> {
  // Windows cannot open a folder, and needs no such sync.
  if (process.platform === 'win32') return
  const folder = await open(path, 'r')
  try {
    await fsync(folder)
  } finally {
    await folder.close()
  }
}
