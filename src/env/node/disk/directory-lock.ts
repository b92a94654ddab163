import { randomBytes } from 'node:crypto'
import fs from 'node:fs'
import net from 'node:net'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { lacksDescriptor } from '../../../base/descriptors.ts'
import { DirectoryInUse, type DirectoryLock, DiskError } from '../../env.ts'
import { commandOutput } from '../process/command-output.ts'
import { diskError, isSystemError } from './disk-file.ts'

/**
 * Ensures that only one running process uses a directory, without flock, which Node does not offer.
 *
 * Each process that starts creates an entry in the directory. Its name identifies the process:
 *
 *     .lock.<created>.<pid>.<process start>.<boot>.<pid namespace>.<random>      numbers in base 36
 *
 * Then it checks the other entries, and has the lock if none of them belongs to a running process.
 * Since each process creates its entry first, at least one of two processes that start at the same
 * time sees the other. The entry is a listening unix socket, so the kernel can tell (by connect)
 * whether its owner is running. That works for killed and paused owners and reused pids and, unlike
 * /proc, across containers, in each of which the broker is pid 1. On Windows the entry is an empty
 * file, and the socket a named pipe. On macOS most paths are too long for a socket. The entry is
 * then a FIFO, which its owner keeps open for reading. Where neither can be created, the entry is a
 * plain file, and pid, process start and boot must match a running process. Releases up to 0.2.0
 * judge a FIFO in that way too.
 */
const ENTRY = /^\.lock\.[0-9a-z]{9}(\.[0-9a-z]+){4}\.[0-9a-f]{8}$/

/**
 * After this many checks, a newer lock entry counts as the lock's holder, and not as another
 * starting process. It is no duration, since a busy machine may keep all of them from running.
 */
const MAX_LOOKS = 50
const LOOK_AGAIN_MS = 20
/** The longest path of a unix socket on macOS, in bytes. */
const MAX_SOCKET_PATH = 103
export const isTooLong = (socketPath: string): boolean =>
  Buffer.byteLength(socketPath) > MAX_SOCKET_PATH
const hasPipes = () => process.platform === 'win32'

export interface Identity {
  readonly pid: number
  readonly processStart: string
  readonly boot: string
  readonly namespace: string
}

export async function lockDirectory(directory: string): Promise<DirectoryLock> {
  const entry = await LockEntry.create(directory)
  try {
    for (let looks = 1; ; looks++) {
      const living = await entry.livingOthers()
      const [first] = living
      if (first === undefined) return entry
      if (first < entry.name || looks === MAX_LOOKS) {
        throw new DirectoryInUse(directory, `process ${identityOf(first)?.pid ?? 'unknown'}`)
      }
      await sleep(LOOK_AGAIN_MS)
    }
  } catch (error) {
    entry.release()
    throw diskErrorUnlessInUse(error, directory)
  }
}

function diskErrorUnlessInUse(error: unknown, directory: string): Error {
  return error instanceof DirectoryInUse ? error : diskError(error, directory, 'lock')
}

class LockEntry implements DirectoryLock {
  readonly name: string
  readonly #directory: string
  /** The open directory. It shortens socket paths, which the kernel limits to about 100 bytes. */
  readonly #descriptor: number
  #server: net.Server | undefined
  #fifo: number | undefined
  #released = false

  private constructor(directory: string, name: string, descriptor: number) {
    this.#directory = directory
    this.name = name
    this.#descriptor = descriptor
  }

  static async create(directory: string): Promise<LockEntry> {
    let entry: LockEntry | undefined
    try {
      const descriptor = fs.openSync(directory, fs.constants.O_RDONLY)
      entry = new LockEntry(directory, nameOf(ownIdentity()), descriptor)
      await entry.#enter()
      return entry
    } catch (error) {
      entry?.release()
      throw diskError(error, directory, 'lock')
    }
  }

  /** Creates the entry, also on a full disk: only a node that runs can free it. */
  async #enter(): Promise<void> {
    if (await findsRoom(this.#listen())) return
    // The entry of a killed process makes room for this one.
    await this.livingOthers()
    this.#server?.close()
    if (await findsRoom(this.#listen())) return
    // A second name for a file takes no inode, and a full XFS allows nothing else.
    const existing = path.join(this.#directory, 'meta.properties')
    if (!fs.existsSync(existing)) throw new DiskError('ENOSPC', this.#directory, 'lock')
    fs.linkSync(existing, path.join(this.#directory, this.name))
  }

  async #listen(): Promise<void> {
    const server = net.createServer((visitor) => visitor.destroy())
    const socketPath = this.#socketPath(this.name)
    const listening = await new Promise<boolean>((resolve) => {
      if (isTooLong(socketPath)) return resolve(false)
      // The listener stays, since a visitor that finds no descriptor is an error too.
      server.on('error', () => resolve(false))
      server.listen(socketPath, () => resolve(true))
    })
    if (listening) this.#server = server.unref()
    else if (process.platform !== 'linux' && !hasPipes() && (await this.#openFifo())) return
    // On Windows the file is created after the pipe, since others remove files without a pipe.
    if (!listening || hasPipes()) {
      fs.closeSync(fs.openSync(path.join(this.#directory, this.name), 'wx'))
    }
  }

  /** Returns false if the system or the file system cannot make a FIFO. */
  async #openFifo(): Promise<boolean> {
    const entry = path.resolve(this.#directory, this.name)
    // The FIFO gets its name once it is open, since others remove an entry without a reader.
    const unopened = `${entry}.new`
    try {
      await commandOutput('mkfifo', [unopened])
      this.#fifo = fs.openSync(unopened, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK)
      fs.renameSync(unopened, entry)
      return true
    } catch {
      this.#closeFifo()
      fs.rmSync(unopened, { force: true })
      return false
    }
  }

  #closeFifo(): void {
    if (this.#fifo !== undefined) fs.closeSync(this.#fifo)
    this.#fifo = undefined
  }

  #socketPath(name: string): string {
    if (hasPipes()) return `\\\\.\\pipe\\ottla${name}`
    if (process.platform === 'linux') return `/proc/self/fd/${this.#descriptor}/${name}`
    return path.join(this.#directory, name)
  }

  /** Returns the names of the other entries with a running owner, sorted, and removes the rest. */
  async livingOthers(): Promise<string[]> {
    const living: string[] = []
    for (const name of fs.readdirSync(this.#directory).sort()) {
      if (!ENTRY.test(name) || name === this.name) continue
      if (await this.#isAlive(name)) living.push(name)
      else fs.rmSync(path.join(this.#directory, name), { force: true })
    }
    return living
  }

  async #isAlive(name: string): Promise<boolean> {
    const stats = fs.statSync(path.join(this.#directory, name), { throwIfNoEntry: false })
    if (stats === undefined) return false
    if (stats.isFIFO()) return hasReader(path.join(this.#directory, name))
    // The owner of a socket may know the directory by a shorter path.
    const canVisit = hasPipes() || (stats.isSocket() && !isTooLong(this.#socketPath(name)))
    if (!canVisit) return isSameProcessAlive(identityOf(name))
    return new Promise((resolve) => {
      const visitor = net.connect(this.#socketPath(name))
      visitor.once('connect', () => {
        visitor.destroy()
        resolve(true)
      })
      // Any other error, such as EAGAIN for a full backlog, means that the socket has a listener.
      visitor.once('error', (error) => {
        resolve(!isSystemError(error, 'ECONNREFUSED') && !isSystemError(error, 'ENOENT'))
      })
    })
  }

  release(): void {
    if (this.#released) return
    this.#released = true
    fs.rmSync(path.join(this.#directory, this.name), { force: true })
    this.#server?.close()
    this.#closeFifo()
    fs.closeSync(this.#descriptor)
  }
}

async function findsRoom(creating: Promise<void>): Promise<boolean> {
  try {
    await creating
    return true
  } catch (error) {
    if (isSystemError(error, 'ENOSPC') || isSystemError(error, 'EDQUOT')) return false
    throw error
  }
}

function hasReader(fifo: string): boolean {
  try {
    fs.closeSync(fs.openSync(fifo, fs.constants.O_WRONLY | fs.constants.O_NONBLOCK))
    return true
  } catch (error) {
    return !isSystemError(error, 'ENXIO') && !isSystemError(error, 'ENOENT')
  }
}

function nameOf(identity: Identity): string {
  const created = Date.now().toString(36).padStart(9, '0')
  const { pid, processStart, boot, namespace } = identity
  const random = randomBytes(4).toString('hex')
  return [`.lock`, created, pid.toString(36), processStart, boot, namespace, random].join('.')
}

function identityOf(name: string): Identity | undefined {
  const [, , , pid, processStart, boot, namespace] = name.split('.')
  if (pid === undefined || processStart === undefined) return undefined
  if (boot === undefined || namespace === undefined) return undefined
  return { pid: Number.parseInt(pid, 36), processStart, boot, namespace }
}

export function ownIdentity(): Identity {
  return {
    pid: process.pid,
    processStart: processStartOf(process.pid) ?? '0',
    boot: firstOf(() => fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').slice(0, 8)),
    namespace: firstOf(() =>
      Number(fs.readlinkSync('/proc/self/ns/pid').replace(/\D/g, '')).toString(36),
    ),
  }
}

/** Returns what `read` finds in /proc, or '0' on systems without /proc. */
function firstOf(read: () => string): string {
  try {
    return read()
  } catch (error) {
    if (error instanceof Error && 'code' in error && !lacksDescriptor(error)) return '0'
    throw error
  }
}

/**
 * Returns the start of a running process in clock ticks since boot, or undefined if there is no
 * such process.
 */
function processStartOf(pid: number): string | undefined {
  let text: string
  try {
    text = fs.readFileSync(`/proc/${pid}/stat`, 'latin1')
  } catch (error) {
    if (error instanceof Error && 'code' in error && !lacksDescriptor(error)) return undefined
    throw error
  }
  // The command name may contain spaces and parentheses, so fields are counted from the last
  // closing one.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
  const state = fields[0]
  if (state === 'Z' || state === 'X') return undefined
  return Number(fields[19]).toString(36)
}

export function isSameProcessAlive(identity: Identity | undefined): boolean {
  if (identity === undefined) return false
  const own = ownIdentity()
  if (identity.boot !== own.boot || identity.namespace !== own.namespace) return false
  if (own.processStart !== '0') return processStartOf(identity.pid) === identity.processStart
  try {
    process.kill(identity.pid, 0)
    return true
  } catch (error) {
    return !isSystemError(error, 'ESRCH')
  }
}
