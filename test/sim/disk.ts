import path from 'node:path'
import {
  type DirectoryEntry,
  DirectoryInUse,
  type DirectoryLock,
  type Disk,
  DiskError,
  type DiskFile,
  type Random,
} from '../../src/env/env.ts'
import { FILE_FAULTS, type FileFault } from '../file-faults.ts'
import { CrashFates, Directory, Inode, type LostWrite, type Node } from './disk-nodes.ts'
import { SeededRandom } from './seeded-random.ts'

export type DiskOperation =
  | 'makeDirectory'
  | 'open'
  | 'create'
  | 'read'
  | 'write'
  | 'sync'
  | 'truncate'
  | 'rename'
  | 'remove'
  | 'syncDirectory'

export interface Fault {
  readonly operation: DiskOperation
  /** Affected paths. Default: all. */
  readonly path?: RegExp
  /** Error code with which the operation fails: EIO, ENOSPC, EROFS … */
  readonly code: string
  /** Number of failures. Default: until the fault is removed. */
  readonly times?: number
}

export interface SimulatedDiskOptions {
  readonly seed?: number
  /** Used instead of `seed`. */
  readonly random?: Random
  /**
   * Schedules the completion of an asynchronous operation. Default: the next turn of the event
   * loop.
   */
  readonly later?: (run: () => void, operation: DiskOperation, path: string) => void
}

/**
 * Thrown by synchronous calls after the machine has crashed; asynchronous calls never settle. It is
 * a `DiskError`, so that the remaining code of the process stops.
 */
export class MachineIsGone extends DiskError {
  override readonly name = 'MachineIsGone'

  constructor(path: string, operation: string) {
    super('EGONE', path, operation)
  }
}

/**
 * A disk that tracks which data was synced.
 * - `cutPower`: each unsynced write is kept, lost, zeroed, or torn at 512 bytes, independently of
 *   the others. Of the unsynced
 * creations, renames and removals in a directory, a prefix survives. Open files and locks are lost.
 * - `killProcess`: open files and locks are lost; written data remains, since the kernel survives.
 * - `inject`, `capacityBytes`, `capacityFiles`, `flipBit`, `damage`: device errors.
 * - `haltAfter`: halts the machine during the n-th modifying operation, for crash-point
 *   enumeration. The operation was issued,
 * but its caller never gets a result.
 */
export class SimulatedDisk implements Disk {
  static #count = 0
  readonly #id = SimulatedDisk.#count++
  /** Number of modifying operations so far. */
  operations = 0
  capacityBytes = Number.MAX_SAFE_INTEGER
  /** The number of inodes for files. */
  capacityFiles: number | undefined
  /**
   * Makes the device confirm the syncs of these files wrongly. It keeps their writes in a cache that
   * a power cut loses, or drops those of the next sync.
   */
  falseSyncs: { readonly path: RegExp; readonly kind: 'cached' | 'dropped once' } | undefined
  /** Called after a modifying operation was issued and before it returns. */
  onOperation: ((operations: number) => void) | undefined
  /** Resolves when `haltAfter` has halted the machine. */
  readonly halted: Promise<void>
  readonly random: Random
  #root = new Directory()
  readonly #later: (run: () => void, operation: DiskOperation, path: string) => void
  readonly #faults = new Set<{ fault: Fault; left: number }>()
  readonly #locks = new Set<string>()
  /** Number of the current process; file handles of earlier ones are invalid. */
  #life = 0
  #haltAt = Number.POSITIVE_INFINITY
  #isHalted = false
  #announceHalt: () => void = () => undefined

  constructor(options: SimulatedDiskOptions) {
    this.random = options.random ?? new SeededRandom(options.seed ?? 0)
    this.#later = options.later ?? ((run) => setImmediate(run))
    this.halted = new Promise((resolve) => {
      this.#announceHalt = resolve
    })
  }

  // Control of the machine.

  cutPower(lostWrite: LostWrite = 'random'): void {
    this.#root.crash(new CrashFates(this.random, lostWrite))
    this.killProcess()
  }

  /**
   * Returns a copy of the disk in its current state, on which a power cut can be tried while this
   * one continues.
   */
  copy(seed: number): SimulatedDisk {
    const copy = new SimulatedDisk({ seed })
    copy.#root = this.#root.copy()
    return copy
  }

  /** Replaces the content of this disk with that of another one. */
  takeOver(other: SimulatedDisk): void {
    this.#root = other.#root.copy()
  }

  killProcess(): void {
    this.#life++
    this.#locks.clear()
    this.#isHalted = false
    this.#haltAt = Number.POSITIVE_INFINITY
  }

  /** Halts the machine during the `count`-th modifying operation from now. */
  haltAfter(count: number): void {
    this.#haltAt = this.operations + count
  }

  /**
   * The disk that is mounted at a top-level directory is lost. Must be called while no process
   * runs.
   */
  loseMount(name: string): void {
    this.#root.lose(name)
  }

  inject(fault: Fault): () => void {
    const entry = { fault, left: fault.times ?? Number.POSITIVE_INFINITY }
    this.#faults.add(entry)
    return () => this.#faults.delete(entry)
  }

  flipBit(file: string, at: number, bit: number): void {
    this.#inode(file, 'flipBit').flipBit(at, bit)
  }

  /** See `FILE_FAULTS`. A process that has a missing file open goes on using it. */
  damage(file: string, fault: FileFault, where: number, older?: Buffer): void {
    const content = FILE_FAULTS[fault](this.readWhole(file)!, where, older)
    if (content === undefined) this.#parentOf(file, 'damage').lose(path.basename(file))
    else this.#inode(file, 'damage').overwrite(content)
  }

  /** True from the halt by `haltAfter` until the next process. */
  get isHalted(): boolean {
    return this.#isHalted
  }

  /** Sorted paths of all files. */
  files(): string[] {
    return filesBelow(this.#root, '')
  }

  sizeOf(file: string): number {
    return this.#inode(file, 'stat').cached.length
  }

  usedBytes(): number {
    return usedBytes(this.#root)
  }

  // Implementation of `Disk`.

  makeDirectory(directory: string): boolean {
    this.#check('makeDirectory', directory)
    let current = this.#root
    let isNew = false
    for (const name of partsOf(directory)) {
      let next = current.entries.get(name)
      if (next === undefined) {
        next = new Directory()
        current.change(new Map([[name, next]]))
        this.#issued()
        isNew = true
      }
      if (!(next instanceof Directory)) throw new DiskError('ENOTDIR', directory, 'mkdir')
      current = next
    }
    return isNew
  }

  list(directory: string): DirectoryEntry[] {
    this.#check('read', directory)
    const node = this.#find(directory)
    if (!(node instanceof Directory)) return []
    return [...node.entries.keys()].sort().map((name) => {
      const entry = node.entries.get(name)
      const sizeBytes = entry instanceof Inode ? entry.cached.length : 0
      return { name, isDirectory: entry instanceof Directory, sizeBytes }
    })
  }

  open(file: string, mode: 'create' | 'existing' | 'read'): DiskFile {
    this.#check('open', file)
    if (mode === 'create' && this.#find(file) === undefined) {
      this.#check('create', file)
      if (this.capacityFiles !== undefined && this.files().length >= this.capacityFiles)
        throw new DiskError('ENOSPC', file, 'create')
      const parent = this.#parentOf(file, 'open')
      parent.change(new Map([[path.basename(file), new Inode()]]))
      this.#issued()
    }
    return new SimulatedFile(this, file, this.#inode(file, 'open'), this.#life)
  }

  readWhole(file: string): Buffer | undefined {
    this.#check('read', file)
    if (this.#find(file) === undefined) return undefined
    const { cached } = this.#inode(file, 'read')
    const content = Buffer.alloc(cached.length)
    cached.read(content, 0)
    return content
  }

  replaceWhole(file: string, content: Buffer): Promise<void> {
    return unlessGone(() => this.#replaceWhole(file, content))
  }

  async #replaceWhole(file: string, content: Buffer): Promise<void> {
    const temporary = this.open(`${file}.tmp`, 'create')
    temporary.truncate(0)
    await temporary.write([content], 0)
    await temporary.sync()
    this.rename(`${file}.tmp`, file)
    await this.syncDirectory(path.dirname(file))
  }

  rename(from: string, to: string): void {
    this.#check('rename', from)
    const node = this.#find(from)
    if (node === undefined) throw new DiskError('ENOENT', from, 'rename')
    const source = this.#parentOf(from, 'rename')
    const target = this.#parentOf(to, 'rename')
    const gone: [string, Node | undefined] = [path.basename(from), undefined]
    const there: [string, Node | undefined] = [path.basename(to), node]
    if (source === target) source.change(new Map([gone, there]))
    else {
      target.change(new Map([there]))
      source.change(new Map([gone]))
    }
    this.#issued()
  }

  remove(target: string): Promise<void> {
    return unlessGone(() => this.#remove(target))
  }

  async #remove(target: string): Promise<void> {
    this.#check('remove', target)
    const parent = this.#find(path.dirname(target))
    if (parent instanceof Directory && parent.entries.has(path.basename(target))) {
      parent.change(new Map([[path.basename(target), undefined]]))
      this.#issued()
    }
    await this.complete('remove', target, () => undefined)
  }

  syncDirectory(directory: string): Promise<void> {
    return unlessGone(() => this.#syncDirectory(directory))
  }

  async #syncDirectory(directory: string): Promise<void> {
    this.#check('syncDirectory', directory)
    const node = this.#find(directory)
    if (!(node instanceof Directory)) throw new DiskError('ENOENT', directory, 'fsync')
    const finish = node.beginSync()
    this.#issued()
    await this.complete('syncDirectory', directory, finish)
  }

  space(): { freeBytes: number; totalBytes: number } {
    const freeBytes = Math.max(0, this.capacityBytes - this.usedBytes())
    return { freeBytes, totalBytes: this.capacityBytes }
  }

  identityOf(directory: string): string {
    return `${this.#id}:${directory}`
  }

  async lockDirectory(directory: string): Promise<DirectoryLock> {
    if (this.#locks.has(directory)) throw new DirectoryInUse(directory, 'a living process')
    this.#locks.add(directory)
    const life = this.#life
    return {
      release: () => {
        if (life === this.#life) this.#locks.delete(directory)
      },
    }
  }

  // Used by `SimulatedFile`.

  /** Throws if the process has ended, the machine is halted, or an injected fault applies. */
  #check(operation: DiskOperation, target: string, life = this.#life): void {
    if (this.#isHalted || life !== this.#life) {
      throw new MachineIsGone(target, operation)
    }
    for (const entry of this.#faults) {
      const { fault } = entry
      if (fault.operation !== operation || !(fault.path?.test(target) ?? true)) continue
      entry.left--
      if (entry.left <= 0) this.#faults.delete(entry)
      throw new DiskError(fault.code, target, operation)
    }
  }

  #issued(): void {
    this.operations++
    this.onOperation?.(this.operations)
    if (this.operations < this.#haltAt) return
    this.#isHalted = true
    this.#announceHalt()
    throw new MachineIsGone('/', `operation ${this.operations}`)
  }

  change(
    operation: 'write' | 'truncate' | 'sync',
    file: SimulatedFile,
    growsBytes: number,
    issue: () => void,
  ): void {
    this.#check(operation, file.path, file.life)
    const limited = this.capacityBytes < Number.MAX_SAFE_INTEGER
    if (limited && growsBytes > 0 && this.usedBytes() + growsBytes > this.capacityBytes) {
      throw new DiskError('ENOSPC', file.path, operation)
    }
    issue()
    this.#issued()
  }

  requireReadable(file: SimulatedFile): void {
    this.#check('read', file.path, file.life)
  }

  complete<T>(operation: DiskOperation, target: string, finish: () => T): Promise<T> {
    const life = this.#life
    return new Promise((resolve, reject) => {
      const run = () => {
        // The calling process has ended: the promise never settles.
        if (this.#isHalted || life !== this.#life) return
        try {
          resolve(finish())
        } catch (error) {
          reject(error)
        }
      }
      this.#later(run, operation, target)
    })
  }

  #find(target: string): Node | undefined {
    let node: Node | undefined = this.#root
    for (const name of partsOf(target)) {
      if (!(node instanceof Directory)) return undefined
      node = node.entries.get(name)
    }
    return node
  }

  #inode(file: string, operation: string): Inode {
    const node = this.#find(file)
    if (node === undefined) throw new DiskError('ENOENT', file, operation)
    if (node instanceof Directory) throw new DiskError('EISDIR', file, operation)
    return node
  }

  #parentOf(target: string, operation: string): Directory {
    const parent = this.#find(path.dirname(target))
    if (!(parent instanceof Directory)) throw new DiskError('ENOENT', target, operation)
    return parent
  }
}

class SimulatedFile implements DiskFile {
  readonly path: string
  readonly life: number
  readonly #disk: SimulatedDisk
  readonly #inode: Inode

  constructor(disk: SimulatedDisk, file: string, inode: Inode, life: number) {
    this.#disk = disk
    this.path = file
    this.#inode = inode
    this.life = life
  }

  sizeBytes(): number {
    this.#disk.requireReadable(this)
    return this.#inode.cached.length
  }

  readSync(target: Buffer, position: number): number {
    this.#disk.requireReadable(this)
    return this.#inode.cached.read(target, position)
  }

  read(target: Buffer, position: number): Promise<number> {
    return this.#disk.complete('read', this.path, () => this.readSync(target, position))
  }

  canSend(): boolean {
    return true
  }

  writeSync(chunk: Buffer, position: number): void {
    if (chunk.length === 0) return
    const bytes = Buffer.from(chunk)
    this.#disk.change('write', this, this.#growth(position + bytes.length), () => {
      this.#inode.change({ kind: 'write', position, bytes })
    })
  }

  write(chunks: readonly Buffer[], position: number): Promise<void> {
    return unlessGone(() => this.#write(chunks, position))
  }

  async #write(chunks: readonly Buffer[], position: number): Promise<void> {
    const before = Buffer.concat(chunks)
    this.writeSync(before, position)
    await this.#disk.complete('write', this.path, () => {
      if (!Buffer.concat(chunks).equals(before)) {
        throw new Error(`the chunks were changed while being written to ${this.path}`)
      }
    })
  }

  sync(): Promise<void> {
    return unlessGone(() => this.#sync())
  }

  async #sync(): Promise<void> {
    let finish: () => void = () => undefined
    try {
      this.#disk.change('sync', this, 0, () => {
        const { falseSyncs } = this.#disk
        if (!falseSyncs?.path.test(this.path)) finish = this.#inode.beginSync()
        else if (falseSyncs.kind === 'dropped once') {
          this.#inode.failSync()
          this.#disk.falseSyncs = undefined
        }
      })
    } catch (error) {
      if (error instanceof DiskError && !this.#disk.isHalted) {
        this.#inode.failSync()
      }
      throw error
    }
    await this.#disk.complete('sync', this.path, finish)
  }

  truncate(length: number): void {
    this.#disk.change('truncate', this, this.#growth(length), () => {
      this.#inode.change({ kind: 'truncate', length })
    })
  }

  close(): void {}

  #growth(length: number): number {
    return length - this.#inode.cached.length
  }
}

/** Returns a promise that never settles if the machine has crashed. */
async function unlessGone(run: () => Promise<void>): Promise<void> {
  try {
    await run()
  } catch (error) {
    if (error instanceof MachineIsGone) return new Promise(() => undefined)
    throw error
  }
}

function filesBelow(directory: Directory, parent: string): string[] {
  return [...directory.entries].flatMap(([name, node]) =>
    node instanceof Directory ? filesBelow(node, `${parent}/${name}`) : [`${parent}/${name}`],
  )
}

function usedBytes(node: Node): number {
  if (node instanceof Inode) return node.cached.length
  let sum = 0
  for (const child of node.entries.values()) sum += usedBytes(child)
  return sum
}

function partsOf(target: string): string[] {
  return path.posix
    .normalize(target)
    .split('/')
    .filter((part) => part !== '' && part !== '.')
}
