// The Windows path functions are used everywhere, because they accept both separators.
import { win32 as path } from 'node:path'
import {
  type DirectoryEntry,
  DirectoryInUse,
  type DirectoryLock,
  type Disk,
  DiskError,
  type DiskFile,
} from '../env.ts'
import { ChunkedBytes, type SharedMemory } from './chunked-bytes.ts'
import type { DiskImage } from './disk-image.ts'

class Directory {
  readonly entries = new Map<string, Directory | ChunkedBytes>()
}

/**
 * A disk in memory, for `--memory` and for tests. It behaves like a real one, except that written
 * data counts as synced, and that a removed file no longer takes space even if it is open.
 */
export class MemoryDisk implements Disk {
  /** The size of the disk. Writes that would exceed it fail with ENOSPC. */
  capacityBytes = Number.MAX_SAFE_INTEGER
  /** Returns the memory that others leave. It lowers the free space, and fails no write. */
  roomBytes = () => Number.POSITIVE_INFINITY
  #usedBytes = 0
  readonly #memory: SharedMemory = {
    take: (sizeBytes) => {
      if (sizeBytes > 0 && this.#usedBytes + sizeBytes > this.capacityBytes) {
        throw new DiskError('ENOSPC', 'the disk in memory', 'write')
      }
      this.#usedBytes += sizeBytes
    },
  }
  readonly #root = new Directory()
  readonly #locks = new Set<string>()

  /** Starts with a copy of the files in `image`. */
  constructor(image: DiskImage = new Map()) {
    for (const [file, content] of image) {
      this.makeDirectory(path.dirname(file))
      this.open(file, 'create').writeSync(content, 0)
    }
  }

  /**
   * Returns a copy of all files below `top`, with their paths from there. Empty directories are
   * omitted.
   */
  image(top = '/'): DiskImage {
    const files = new Map<string, Buffer>()
    const visit = (directory: Directory, prefix: string) => {
      for (const [name, entry] of directory.entries) {
        if (entry instanceof Directory) visit(entry, `${prefix}/${name}`)
        else files.set(`${prefix}/${name}`, contentOf(entry))
      }
    }
    const directory = this.#find(top)
    if (directory instanceof Directory) visit(directory, '')
    return files
  }

  makeDirectory(directory: string): boolean {
    let current = this.#root
    let isNew = false
    for (const name of partsOf(directory)) {
      let next = current.entries.get(name)
      if (next === undefined) {
        next = new Directory()
        current.entries.set(name, next)
        isNew = true
      }
      if (!(next instanceof Directory)) throw new DiskError('ENOTDIR', directory, 'mkdir')
      current = next
    }
    return isNew
  }

  list(directory: string): DirectoryEntry[] {
    const node = this.#find(directory)
    if (node === undefined) return []
    if (!(node instanceof Directory)) throw new DiskError('ENOTDIR', directory, 'readdir')
    const entries: DirectoryEntry[] = []
    for (const name of [...node.entries.keys()].sort()) {
      const entry = node.entries.get(name)
      const isDirectory = entry instanceof Directory
      const sizeBytes = entry instanceof ChunkedBytes ? entry.length : 0
      entries.push({ name, isDirectory, sizeBytes })
    }
    return entries
  }

  open(file: string, mode: 'create' | 'existing' | 'read'): DiskFile {
    let node = this.#find(file)
    if (node === undefined && mode === 'create') {
      node = new ChunkedBytes(this.#memory)
      this.#parentOf(file, 'open').entries.set(path.basename(file), node)
    }
    if (node === undefined) throw new DiskError('ENOENT', file, 'open')
    if (node instanceof Directory) throw new DiskError('EISDIR', file, 'open')
    return new MemoryFile(file, node)
  }

  readWhole(file: string): Buffer | undefined {
    const node = this.#find(file)
    if (node === undefined) return undefined
    if (node instanceof Directory) throw new DiskError('EISDIR', file, 'read')
    return contentOf(node)
  }

  async replaceWhole(file: string, content: Buffer): Promise<void> {
    const parent = this.#parentOf(file, 'replace')
    const node = new ChunkedBytes(this.#memory)
    node.write(content, 0)
    put(parent, path.basename(file), node)
  }

  rename(from: string, to: string): void {
    const node = this.#find(from)
    if (node === undefined) throw new DiskError('ENOENT', from, 'rename')
    const target = this.#parentOf(to, 'rename')
    this.#parentOf(from, 'rename').entries.delete(path.basename(from))
    put(target, path.basename(to), node)
  }

  async remove(target: string): Promise<void> {
    const parent = this.#find(path.dirname(target))
    if (!(parent instanceof Directory)) return
    release(parent.entries.get(path.basename(target)))
    parent.entries.delete(path.basename(target))
  }

  async syncDirectory(): Promise<void> {}

  get usedBytes(): number {
    return this.#usedBytes
  }

  space(): { freeBytes: number; totalBytes: number } {
    const freeBytes = Math.floor(
      Math.max(0, Math.min(this.capacityBytes - this.#usedBytes, this.roomBytes())),
    )
    return { freeBytes, totalBytes: this.capacityBytes }
  }

  async lockDirectory(directory: string): Promise<DirectoryLock> {
    const key = path.normalize(directory)
    if (this.#locks.has(key)) throw new DirectoryInUse(directory, 'this process')
    this.#locks.add(key)
    return { release: () => this.#locks.delete(key) }
  }

  #find(target: string): Directory | ChunkedBytes | undefined {
    let node: Directory | ChunkedBytes | undefined = this.#root
    for (const name of partsOf(target)) {
      if (!(node instanceof Directory)) return undefined
      node = node.entries.get(name)
    }
    return node
  }

  #parentOf(target: string, operation: string): Directory {
    const parent = this.#find(path.dirname(target))
    if (!(parent instanceof Directory)) throw new DiskError('ENOENT', target, operation)
    return parent
  }
}

/** Adds an entry, in place of one with the same name. */
function put(directory: Directory, name: string, entry: Directory | ChunkedBytes): void {
  release(directory.entries.get(name))
  directory.entries.set(name, entry)
}

/** Frees the space of a file, or of all files in a directory. */
function release(entry: Directory | ChunkedBytes | undefined): void {
  if (entry instanceof Directory) for (const each of entry.entries.values()) release(each)
  else entry?.release()
}

/** An open file keeps its content when it is removed or replaced. */
class MemoryFile implements DiskFile {
  readonly path: string
  readonly #content: ChunkedBytes

  constructor(file: string, content: ChunkedBytes) {
    this.path = file
    this.#content = content
  }

  sizeBytes(): number {
    return this.#content.length
  }

  readSync(target: Buffer, position: number): number {
    return this.#content.read(target, position)
  }

  canSend(): boolean {
    return false
  }

  async read(target: Buffer, position: number): Promise<number> {
    return this.#content.read(target, position)
  }

  writeSync(chunk: Buffer, position: number): void {
    this.#content.write(chunk, position)
  }

  async write(chunks: readonly Buffer[], position: number): Promise<void> {
    let at = position
    for (const chunk of chunks) {
      this.#content.write(chunk, at)
      at += chunk.length
    }
  }

  async sync(): Promise<void> {}

  truncate(sizeBytes: number): void {
    this.#content.truncate(sizeBytes)
  }

  close(): void {}
}

function contentOf(file: ChunkedBytes): Buffer {
  const content = Buffer.allocUnsafe(file.length)
  file.read(content, 0)
  return content
}

function partsOf(target: string): string[] {
  return path
    .normalize(target)
    .split('\\')
    .filter((part) => part !== '' && part !== '.')
}
