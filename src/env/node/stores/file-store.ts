import { createHash, randomUUID } from 'node:crypto'
import { mkdir, open, readFile, rename, rm, rmdir } from 'node:fs/promises'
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
import { codeOf, FileCalls, unlessMissing } from './file-calls.ts'
import { listFiles, UNFINISHED } from './file-listing.ts'
import { replaceIf } from './file-replacement.ts'

const PART_BYTES = 4 * 1024 * 1024
/** A folder that is being removed, because it was empty, may be needed at the same moment. */
const MAX_ATTEMPTS = 10

/** Objects as the files of a folder, which several processes may share. */
export class FileStore implements ObjectStore {
  readonly url: string
  readonly #root: string
  readonly #calls: FileCalls

  constructor(url: string, folder: string) {
    this.url = url
    this.#root = resolve(folder)
    this.#calls = new FileCalls(url)
  }

  async read(key: string): Promise<StoredObject | undefined> {
    const body = await this.#calls.run(() => unlessMissing(readFile(this.#pathOf(key))))
    return body && { body, etag: etagOf(body) }
  }

  readRange(
    key: string,
    position: number,
    length: number,
    target?: Buffer,
  ): Promise<Buffer | undefined> {
    return this.#calls.run(async () => {
      const file = await unlessMissing(open(this.#pathOf(key), 'r'))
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
    return this.#calls.run(() => {
      this.#pathOf(`${prefix}x`)
      return listFiles(this.#root, prefix, options)
    })
  }

  async delete(keys: readonly string[]): Promise<void> {
    const folders = new Set<string>()
    for (const key of keys) {
      const path = this.#pathOf(key)
      await this.#calls.run(() => rm(path, { force: true }))
      folders.add(dirname(path))
    }
    for (const folder of folders) await this.#calls.run(() => this.#removeEmpty(folder))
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

  async #store(key: string, source: ObjectSource, condition?: WriteCondition): Promise<void> {
    const path = this.#pathOf(key)
    const name = randomUUID()
    const draft = join(dirname(path), `${UNFINISHED}${name}`)
    await this.#calls.run(() => this.#makeFolder(draft))
    try {
      await this.#fill(join(draft, name), source)
      if (condition === undefined) await this.#calls.run(() => rename(join(draft, name), path))
      else {
        const holds = async () => {
          const body = await unlessMissing(readFile(path))
          if ('ifAbsent' in condition) return body === undefined
          return body !== undefined && etagOf(body) === condition.ifMatch
        }
        if (!(await replaceIf(this.#calls, { path, draft, name, holds }))) {
          throw new ObjectStoreError('condition', `${key} in ${this.url} has another writer`)
        }
      }
      await this.#calls.run(() => syncFolder(dirname(path)))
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
          await file.datasync()
        })
      }
    } finally {
      await this.#calls.cleanUp(() => file.close())
    }
  }

  /** Creates `draft`, and durably the folders above it. */
  async #makeFolder(draft: string): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        const first = (await mkdir(draft, { recursive: true })) ?? draft
        for (let made = dirname(draft); made.length >= first.length; made = dirname(made)) {
          await syncFolder(dirname(made))
        }
        return
      } catch (error) {
        if (codeOf(error) !== 'ENOENT' || attempt === MAX_ATTEMPTS) throw error
      }
    }
  }

  /** A bucket has no folders without objects. */
  async #removeEmpty(lowest: string): Promise<void> {
    for (let folder = lowest; folder.length > this.#root.length; folder = dirname(folder)) {
      try {
        await rmdir(folder)
      } catch (error) {
        if (/^(ENOTEMPTY|EEXIST|ENOENT|EBUSY)$/.test(codeOf(error))) return
        throw error
      }
    }
  }
}

function etagOf(body: Buffer): string {
  return createHash('sha256').update(body).digest('hex').slice(0, 32)
}

async function syncFolder(path: string): Promise<void> {
  // Windows cannot open a folder, and needs no such sync.
  if (process.platform === 'win32') return
  const folder = await open(path, 'r')
  try {
    await folder.sync()
  } finally {
    await folder.close()
  }
}
