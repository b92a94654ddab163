import { mkdir, open, rmdir, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { ObjectStoreError } from '../../object-store.ts'
import { codeOf, unlessMissing } from './file-calls.ts'

/** A folder that is being removed, because it was empty, may be needed at the same moment. */
const MAX_ATTEMPTS = 10

/**
 * Creates and removes the folders of a store. A top folder, which is that of a cluster, is never
 * removed. So if one is gone that has had an object, the volume is away: it must neither look empty
 * nor be created again, since the objects would be on another disk.
 */
export class FileFolders {
  readonly #url: string
  readonly #root: string
  readonly #seen = new Set<string>()

  constructor(url: string, root: string) {
    this.#url = url
    this.#root = root
  }

  /** Notes that the object exists. */
  saw(key: string): void {
    this.#seen.add(this.#topOf(key))
  }

  /** Must be called before an object counts as missing. Rejects with `ObjectStoreError`. */
  async requireVolume(key: string): Promise<void> {
    const top = this.#topOf(key)
    if (!this.#seen.has(top) || (await unlessMissing(stat(top))) !== undefined) return
    const reason = `${top} is gone, as if it was unmounted, moved or deleted. Put it back`
    throw new ObjectStoreError('unavailable', `${this.#url}: ${reason}`)
  }

  /** Creates `draft` in the folder of `key`, and durably the folders above it. */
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
    await folder.sync()
  } finally {
    await folder.close()
  }
}
