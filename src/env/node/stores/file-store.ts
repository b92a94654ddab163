import { randomUUID } from 'node:crypto'
import { lstat, open, readFile, rename, rm } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import {
  type ListOptions,
  type ObjectPage,
  type ObjectSource,
  type ObjectStore,
  ObjectStoreError,
  type StoredObject,
  type WriteCondition,
} from '../../object-store.ts'
import { fdatasync } from '../disk/file-sync.ts'
import { digestOf } from './digest.ts'
import { FileCalls, unlessMissing } from './file-calls.ts'
import { FileFolders, syncFolder } from './file-folders.ts'
import { listFiles, UNFINISHED } from './file-listing.ts'
import { replaceIf } from './file-replacement.ts'

const PART_BYTES = 4 * 1024 * 1024

/** Objects as the files of a folder, which several processes may share. */
export class FileStore implements ObjectStore {
  readonly url: string
  readonly #root: string
  readonly #calls: FileCalls
  readonly #folders: FileFolders

  constructor(url: string, folder: string) {
    this.url = url
    this.#root = resolve(folder)
    this.#calls = new FileCalls(url)
    this.#folders = new FileFolders(url, this.#root)
  }

  async read(key: string): Promise<StoredObject | undefined> {
    const body = await this.#calls.run(() => this.#ifExists(key, readFile(this.#pathOf(key))))
    return body && { body, etag: await etagOf(body) }
  }

  readRange(
    key: string,
    position: number,
    length: number,
    target?: Buffer,
  ): Promise<Buffer | undefined> {
    return this.#calls.run(async () => {
      const file = await this.#ifExists(key, open(this.#pathOf(key), 'r'))
      if (file === undefined) return undefined
      try {
        const bytes =
          target?.subarray(0, length) ??
          Buffer.allocUnsafe(Math.max(0, Math.min(length, (await file.stat()).size - position)))
        let at = 0
        while (at < bytes.length) {
          const { bytesRead } = await file.read(bytes, at, bytes.length - at, position + at)
          if (bytesRead === 0) break
          at += bytesRead
        }
        return bytes.subarray(0, at)
      } finally {
        await file.close()
      }
    })
  }

  async write(key: string, body: Buffer, condition?: WriteCondition): Promise<string> {
    const read = async (at: number, length: number) => body.subarray(at, at + length)
    await this.#store(key, { sizeBytes: body.length, read }, condition)
    return etagOf(body)
  }

  upload(key: string, source: ObjectSource): Promise<void> {
    return this.#store(key, source, undefined)
  }

  list(prefix: string, options: ListOptions = {}): Promise<ObjectPage> {
    return this.#calls.run(async () => {
      this.#pathOf(`${prefix}x`)
      const page = await listFiles(this.#root, prefix, options)
      await this.#folders.requireVolume(prefix)
      return page
    })
  }

  async delete(keys: readonly string[]): Promise<void> {
    const keysByFolder = new Map<string, string>()
    for (const key of keys) {
      const path = this.#pathOf(key)
      await this.#calls.run(() => rm(path, { force: true }))
      keysByFolder.set(dirname(path), key)
    }
    for (const [folder, key] of keysByFolder) {
      await this.#calls.run(async () => {
        await this.#folders.requireVolume(key)
        // Without this, a power cut could bring back an object that the caller has forgotten.
        await unlessMissing(syncFolder(folder))
        await this.#folders.removeEmpty(key)
      })
    }
  }

  close(): void {
    this.#calls.close()
  }

  #pathOf(key: string): string {
    const parts = key.split('/')
    if (parts.some((part) => /^\.{0,2}$|[\\\0]/.test(part) || part.startsWith(UNFINISHED))) {
      throw new ObjectStoreError('settings', `${this.url} cannot have the key ${key}`)
    }
    return join(this.#root, ...parts)
  }

  async #ifExists<T>(key: string, call: Promise<T>): Promise<T | undefined> {
    const found = await unlessMissing(call)
    if (found !== undefined) {
      this.#folders.saw(key)
      return found
    }
    await this.#folders.requireVolume(key)
    // A dangling link must not count as a missing object, or a write would replace it.
    if (!(await unlessMissing(lstat(this.#pathOf(key))))?.isSymbolicLink()) return undefined
    throw new ObjectStoreError('settings', `${key} in ${this.url} is a link to a missing file`)
  }

  async #store(key: string, source: ObjectSource, condition?: WriteCondition): Promise<void> {
    const path = this.#pathOf(key)
    const name = randomUUID()
    const draft = join(dirname(path), `${UNFINISHED}${name}`)
    await this.#calls.run(() => this.#folders.makeDraft(key, draft))
    try {
      await this.#fill(join(draft, name), source)
      if (condition === undefined) await this.#calls.run(() => rename(join(draft, name), path))
      else {
        const holds = async () => {
          const body = await this.#ifExists(key, readFile(path))
          if ('ifAbsent' in condition) return body === undefined
          return body !== undefined && (await etagOf(body)) === condition.ifMatch
        }
        if (!(await replaceIf(this.#calls, { path, draft, name, holds }))) {
          throw new ObjectStoreError('condition', `${key} in ${this.url} has another writer`)
        }
      }
      await this.#calls.run(() => syncFolder(dirname(path)))
      this.#folders.saw(key)
    } finally {
      await this.#calls.cleanUp(() => rm(draft, { recursive: true, force: true }))
    }
  }

  async #fill(path: string, source: ObjectSource): Promise<void> {
    const file = await this.#calls.run(() => open(path, 'wx'))
    try {
      for (let at = 0; at < source.sizeBytes; at += PART_BYTES) {
        const part = await source.read(at, Math.min(PART_BYTES, source.sizeBytes - at))
        await this.#calls.run(async () => {
          await file.writeFile(part)
          // One sync of a whole segment would hold up the syncs of a log on the same disk.
          await fdatasync(file)
        })
      }
    } finally {
      await this.#calls.cleanUp(() => file.close())
    }
  }
}

async function etagOf(body: Buffer): Promise<string> {
  return (await digestOf('sha256', body)).toString('hex').slice(0, 32)
}
