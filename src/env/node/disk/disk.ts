import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import {
  type DirectoryEntry,
  type DirectoryLock,
  type Disk,
  DiskError,
  type DiskSpace,
} from '../../env.ts'
import { scheduler } from '../clock.ts'
import { descriptorLimit } from '../process/descriptor-limit.ts'
import { lockDirectory } from './directory-lock.ts'
import { type CallKind, DeviceCalls, diskCalls } from './disk-calls.ts'
import { diskError, isSystemError, NodeDiskFile } from './disk-file.ts'
import { fsync } from './file-sync.ts'
import { readPart } from './read-part.ts'

const MAX_RENAMES = 100
const RENAME_AGAIN_MS = 20
const NO_SUCH_FOLDER = '.ottla-probe'
/** Stands for the device of any path outside the locked directories. */
const OTHER_DEVICE = new DeviceCalls(0)

/** The disks that hold a lock. Each is that of one node, and they share the process's descriptors. */
const inUse = new Set<NodeDisk>()

/** The file systems of the machine, accessed with node:fs. */
export class NodeDisk implements Disk {
  /** The calls of each directory that was locked, and of each path with priority. */
  readonly #calls = new Map<string, DeviceCalls>()

  makeDirectory(directory: string): boolean {
    if (isDirectory(directory)) return false
    const error = mkdirFailure(directory)
    if (error === undefined) return true
    if (isDirectory(directory)) return false
    const parent = path.dirname(directory)
    // This avoids the option `recursive`, which never returns on file systems that refuse new
    // directories, such as /proc.
    if (isSystemError(error, 'ENOENT') && parent !== directory) {
      this.makeDirectory(parent)
      const secondError = mkdirFailure(directory)
      if (secondError === undefined) return true
      throw diskError(secondError, directory, 'mkdir')
    }
    throw diskError(error, directory, 'mkdir')
  }

  list(directory: string): DirectoryEntry[] {
    let names: fs.Dirent[]
    try {
      names = fs.readdirSync(directory, { withFileTypes: true })
    } catch (error) {
      if (isSystemError(error, 'ENOENT')) return []
      throw diskError(error, directory, 'readdir')
    }
    names.sort((a, b) => (a.name < b.name ? -1 : 1))
    return names.map((name) => entryOf(directory, name))
  }

  open(file: string, mode: 'create' | 'existing' | 'read'): NodeDiskFile {
    try {
      return new NodeDiskFile(file, fs.openSync(file, OPEN_FLAGS[mode]), this.#callsOf(file))
    } catch (error) {
      throw diskError(error, file, 'open')
    }
  }

  async create(file: string): Promise<NodeDiskFile> {
    try {
      const open = () => promisify(fs.open)(file, OPEN_FLAGS.create)
      return new NodeDiskFile(file, await this.#callFor(file, 'write', open), this.#callsOf(file))
    } catch (error) {
      throw diskError(error, file, 'open')
    }
  }

  readWhole(file: string): Buffer | undefined {
    try {
      // Check first: many of these files do not exist, and a stat costs a tenth of an exception.
      if (fs.statSync(file, { throwIfNoEntry: false }) === undefined) return undefined
      return fs.readFileSync(file)
    } catch (error) {
      if (isSystemError(error, 'ENOENT')) return undefined
      throw diskError(error, file, 'read')
    }
  }

  async readPart(
    file: string,
    target: Buffer,
    position: number,
    isDirect: boolean,
  ): Promise<number> {
    try {
      const read = () => readPart(file, target, position, isDirect)
      return await this.#callsOf(file).run('read', read, target.length)
    } catch (error) {
      throw diskError(error, file, 'read')
    }
  }

  async replaceWhole(file: string, content: Buffer): Promise<void> {
    const temporary = `${file}.tmp`
    try {
      await this.#callFor(file, 'sync', () => writeDurably(temporary, content))
      this.#callsOf(file).noteSynced()
      if (process.platform === 'win32') renameWithRetries(temporary, file)
      else await this.#callFor(file, 'write', () => fs.promises.rename(temporary, file))
    } catch (error) {
      throw diskError(error, file, 'replace')
    }
    await this.syncDirectory(path.dirname(file))
  }

  rename(from: string, to: string): void {
    try {
      renameWithRetries(from, to)
    } catch (error) {
      throw diskError(error, from, 'rename')
    }
  }

  async remove(target: string): Promise<void> {
    // Most targets are files, for which `rm` would make three trips to a thread.
    const remove = () =>
      fs.promises
        .unlink(target)
        .catch(() => fs.promises.rm(target, { recursive: true, force: true }))
    // If this fails, the removal reports why.
    const measure = () =>
      new Promise<number>((done) => fs.lstat(target, (_, stats) => done(stats?.size ?? 0)))
    try {
      const sizeBytes = scheduler.hasLiveTraffic ? await this.#callFor(target, 'read', measure) : 0
      await this.#callsOf(target).remove(remove, sizeBytes)
    } catch (error) {
      throw diskError(error, target, 'remove')
    }
  }

  async syncDirectory(directory: string): Promise<void> {
    // Windows cannot open directories for syncing, and NTFS journals file names itself.
    if (process.platform === 'win32') return
    try {
      await this.#callFor(directory, 'sync', async () => {
        const handle = await fs.promises.open(directory, 'r')
        try {
          await fsync(handle)
          this.#callsOf(directory).noteSynced()
        } finally {
          await handle.close()
        }
      })
    } catch (error) {
      // Some file systems, mostly read-only ones, have no sync for directories.
      if (!isSystemError(error, 'EINVAL')) throw diskError(error, directory, 'fsync')
    }
  }

  prioritize(target: string): void {
    this.#calls.set(path.resolve(target), this.#callsOf(path.dirname(target)).withPriority())
  }

  completedSyncs(directory: string): number {
    return this.#callsOf(directory).completedSyncs
  }

  descriptorLimit(): number {
    return Math.floor(descriptorLimit() / Math.max(1, inUse.size))
  }

  isSlow(): boolean {
    return diskCalls.isSlow
  }

  async whenWritable(directory: string): Promise<void> {
    // Probe by setting a time, which needs the file system's journal, as creating a file does.
    const touch = () => new Promise((done) => fs.utimes(directory, new Date(), new Date(), done))
    await this.#callFor(directory, 'write', touch)
  }

  space(directory: string): Promise<DiskSpace> {
    return this.#callFor(directory, 'write', async () => {
      // A frozen file system still answers statfs, but blocks this rmdir, which changes nothing.
      await new Promise((done) => fs.rmdir(path.join(directory, NO_SUCH_FOLDER), done))
      try {
        // `bsize` is the best size of a transfer, and 256 times as large in Docker Desktop.
        const { bavail, blocks, frsize } = await fs.promises.statfs(directory)
        return { freeBytes: bavail * frsize, totalBytes: blocks * frsize }
      } catch (error) {
        throw diskError(error, directory, 'statfs')
      }
    })
  }

  async lockDirectory(directory: string): Promise<DirectoryLock> {
    try {
      this.#calls.set(path.resolve(directory), new DeviceCalls(fs.statSync(directory).dev))
    } catch (error) {
      throw diskError(error, directory, 'stat')
    }
    const lock = await lockDirectory(directory)
    inUse.add(this)
    const release = () => {
      inUse.delete(this)
      lock.release()
    }
    return { release }
  }

  identityOf(directory: string): string {
    try {
      const { dev, ino } = fs.statSync(directory, { bigint: true })
      return `${bootId()}:${dev}:${ino}`
    } catch (error) {
      throw diskError(error, directory, 'stat')
    }
  }

  #callFor<Result>(file: string, kind: CallKind, call: () => Promise<Result>): Promise<Result> {
    return this.#callsOf(file).run(kind, call)
  }

  /** Finds a path's device without a system call, since even a stat waits on a hung mount. */
  #callsOf(target: string): DeviceCalls {
    for (let at = path.resolve(target); ; at = path.dirname(at)) {
      const calls = this.#calls.get(at)
      if (calls !== undefined || at === path.dirname(at)) return calls ?? OTHER_DEVICE
    }
  }
}

/** Identifies the machine's current boot. Outside Linux, the minute of its start has to do. */
function bootId(): string {
  const file = '/proc/sys/kernel/random/boot_id'
  if (fs.existsSync(file)) return fs.readFileSync(file, 'utf8').trim()
  return `${os.hostname()}@${Math.round((Date.now() / 1_000 - os.uptime()) / 60)}`
}

/**
 * Builds an entry that reads its size and time only on access, since a log with many segments can
 * have hundreds of thousands of files.
 */
function entryOf(directory: string, found: fs.Dirent): DirectoryEntry {
  const { name } = found
  const file = `${directory}/${name}`
  const isFolder = found.isSymbolicLink() ? linksToDirectory(file) : found.isDirectory()
  const stats = () => (isFolder ? undefined : fs.statSync(file, { throwIfNoEntry: false }))
  return {
    name,
    isDirectory: isFolder,
    isLink: found.isSymbolicLink(),
    get sizeBytes() {
      return stats()?.size ?? 0
    },
    get modifiedMs() {
      return stats()?.mtimeMs
    },
  }
}

const OPEN_FLAGS = {
  create: fs.constants.O_RDWR | fs.constants.O_CREAT,
  existing: fs.constants.O_RDWR,
  read: fs.constants.O_RDONLY,
}

async function writeDurably(file: string, content: Buffer): Promise<void> {
  const handle = await fs.promises.open(file, 'w')
  try {
    let written = 0
    while (written < content.length) {
      const { bytesWritten } = await handle.write(content, written, content.length - written)
      if (bytesWritten === 0) throw new DiskError('EIO', file, 'write')
      written += bytesWritten
    }
    await fsync(handle)
  } finally {
    await handle.close()
  }
}

/**
 * On Windows, no file can be replaced and no folder renamed while another program has something
 * open there, as virus scanners have for a moment. The event loop waits, too, since the next step
 * relies on the new name.
 */
function renameWithRetries(from: string, to: string): void {
  for (let attempt = 1; ; attempt++) {
    try {
      fs.renameSync(from, to)
      return
    } catch (error) {
      const mayBeHeld =
        process.platform === 'win32' &&
        ['EPERM', 'EACCES', 'EBUSY'].some((code) => isSystemError(error, code))
      if (!mayBeHeld || attempt === MAX_RENAMES) throw error
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RENAME_AGAIN_MS)
  }
}

function mkdirFailure(directory: string): unknown {
  try {
    fs.mkdirSync(directory)
    return undefined
  } catch (error) {
    return error
  }
}

/** Checks existence first, since a user's link may be circular or lead to a forbidden place. */
function linksToDirectory(link: string): boolean {
  return fs.existsSync(link) && isDirectory(link)
}

function isDirectory(name: string): boolean {
  return fs.statSync(name, { throwIfNoEntry: false })?.isDirectory() ?? false
}
