import type { Random } from '../../src/env/env.ts'
import { ChunkedBytes } from '../../src/env/memory/chunked-bytes.ts'

const SECTOR_BYTES = 512

export type Change =
  | { readonly kind: 'write'; readonly position: number; readonly bytes: Buffer }
  | { readonly kind: 'truncate'; readonly length: number }

/** The content of a file: as processes see it, and as it would be after a power cut. */
export class Inode {
  cached = new ChunkedBytes()
  #durable = new ChunkedBytes()
  /** Changes since the last sync, in order. Each may or may not survive a power cut. */
  #unsynced: Change[] = []
  /** Number of changes removed from `#unsynced`; it keeps overlapping syncs correct. */
  #settled = 0
  /** True while an image may be in use elsewhere: enumeration copies the disk at each operation. */
  #isShared = false

  /** Must be called before an image changes. */
  #unshare(): void {
    if (!this.#isShared) return
    this.cached = copyOf(this.cached)
    this.#durable = copyOf(this.#durable)
    this.#isShared = false
  }

  change(change: Change): void {
    this.#unshare()
    apply(this.cached, change)
    this.#unsynced.push(change)
  }

  /** Starts a sync. The returned function makes the changes up to now durable. */
  beginSync(): () => void {
    const until = this.#settled + this.#unsynced.length
    return () => {
      const count = Math.max(0, until - this.#settled)
      if (count > 0) this.#unshare()
      for (const change of this.#unsynced.splice(0, count)) apply(this.#durable, change)
      this.#settled += count
    }
  }

  /**
   * As in Linux, a failed sync marks the pages clean, so that a later sync succeeds without writing
   * them.
   */
  failSync(): void {
    this.#settled += this.#unsynced.length
    this.#unsynced = []
  }

  crash(fates: CrashFates): void {
    if (this.#unsynced.length > 0) this.#unshare()
    for (const change of this.#unsynced) maybeApply(this.#durable, change, fates)
    this.#settled += this.#unsynced.length
    this.#unsynced = []
    this.cached = this.#durable
    this.#isShared = true
  }

  /** Returns a copy for another disk. */
  copy(): Inode {
    const copy = new Inode()
    copy.cached = this.cached
    copy.#durable = this.#durable
    copy.#isShared = true
    this.#isShared = true
    copy.#unsynced = [...this.#unsynced]
    return copy
  }

  /** Replaces the content, also on the device. */
  overwrite(content: Buffer): void {
    this.failSync()
    this.#durable = new ChunkedBytes()
    this.#durable.write(content, 0)
    this.cached = this.#durable
    this.#isShared = true
  }

  flipBit(at: number, bit: number): void {
    this.#unshare()
    for (const image of [this.cached, this.#durable]) {
      if (at >= image.length) continue
      const byte = Buffer.alloc(1)
      image.read(byte, at)
      byte[0] = byte[0]! ^ (1 << bit)
      image.write(byte, at)
    }
  }
}

function apply(image: ChunkedBytes, change: Change): void {
  if (change.kind === 'truncate') image.truncate(change.length)
  else image.write(change.bytes, change.position)
}

/**
 * What happens to unsynced writes in a power cut. `random` decides for each write; the others apply
 * to all, for enumeration.
 */
export type LostWrite = 'random' | 'kept' | 'lost' | 'torn' | 'zeroed'

export class CrashFates {
  readonly random: Random
  readonly #lostWrite: LostWrite

  constructor(random: Random, lostWrite: LostWrite = 'random') {
    this.random = random
    this.#lostWrite = lostWrite
  }

  ofWrite(): Exclude<LostWrite, 'random'> {
    if (this.#lostWrite !== 'random') return this.#lostWrite
    return FATES[this.random.below(FATES.length)]!
  }

  /** Truncations cannot be torn or zeroed. */
  keepsTruncate(): boolean {
    return this.#lostWrite === 'random' ? this.random.below(2) === 0 : this.#lostWrite === 'kept'
  }

  /** Returns how many of `count` unsynced directory changes survive. */
  namesKept(count: number): number {
    if (this.#lostWrite === 'kept') return count
    return this.#lostWrite === 'lost' ? 0 : this.random.below(count + 1)
  }
}

const FATES = ['kept', 'lost', 'torn', 'zeroed'] as const

function maybeApply(image: ChunkedBytes, change: Change, fates: CrashFates): void {
  if (change.kind === 'truncate') {
    if (fates.keepsTruncate()) apply(image, change)
    return
  }
  const { bytes, position } = change
  const fate = fates.ofWrite()
  if (fate === 'kept') image.write(bytes, position)
  if (fate === 'zeroed') {
    // Bytes that are written again as they are stored stay, as recovery does that after a failure.
    const stored = Buffer.alloc(bytes.length)
    image.read(stored, position)
    for (let at = 0; at < bytes.length; at++) if (stored[at] !== bytes[at]) stored[at] = 0
    image.write(stored, position)
  }
  if (fate !== 'torn') return
  let start = 0
  while (start < bytes.length) {
    const end = Math.min(bytes.length, start + SECTOR_BYTES - ((position + start) % SECTOR_BYTES))
    if (fates.random.below(2) === 0) image.write(bytes.subarray(start, end), position + start)
    start = end
  }
}

function copyOf(image: ChunkedBytes): ChunkedBytes {
  const content = Buffer.alloc(image.length)
  image.read(content, 0)
  const copy = new ChunkedBytes()
  copy.write(content, 0)
  return copy
}

export type Node = Inode | Directory

/** Directory entries that change atomically, such as both names of a rename. */
export type NameChange = ReadonlyMap<string, Node | undefined>

export class Directory {
  entries = new Map<string, Node>()
  #durable = new Map<string, Node>()
  #unsynced: NameChange[] = []
  #settled = 0

  change(change: NameChange): void {
    applyNames(this.entries, change)
    this.#unsynced.push(change)
  }

  /** Removes an entry and all traces of it. */
  lose(name: string): void {
    this.entries.delete(name)
    this.#durable.delete(name)
    this.#unsynced = this.#unsynced.filter((change) => !change.has(name))
  }

  beginSync(): () => void {
    const until = this.#settled + this.#unsynced.length
    return () => {
      const count = Math.max(0, until - this.#settled)
      for (const change of this.#unsynced.splice(0, count)) applyNames(this.#durable, change)
      this.#settled += count
    }
  }

  /** Journaling file systems keep the order of directory changes: a prefix of them survives. */
  crash(fates: CrashFates): void {
    const kept = this.#unsynced.slice(0, fates.namesKept(this.#unsynced.length))
    for (const change of kept) applyNames(this.#durable, change)
    this.#settled += this.#unsynced.length
    this.#unsynced = []
    this.entries = new Map(this.#durable)
    for (const node of this.entries.values()) node.crash(fates)
  }

  /** Returns a copy for another disk. A node with several names remains one node. */
  copy(copies = new Map<Node, Node>()): Directory {
    const copy = new Directory()
    copies.set(this, copy)
    const copyOfNode = (node: Node): Node => {
      let known = copies.get(node)
      if (known === undefined) {
        known = node instanceof Inode ? node.copy() : node.copy(copies)
        copies.set(node, known)
      }
      return known
    }
    const copyOfNames = (names: ReadonlyMap<string, Node>) =>
      new Map([...names].map(([name, node]) => [name, copyOfNode(node)]))
    copy.entries = copyOfNames(this.entries)
    copy.#durable = copyOfNames(this.#durable)
    copy.#unsynced = this.#unsynced.map(
      (change) => new Map([...change].map(([name, node]) => [name, node && copyOfNode(node)])),
    )
    return copy
  }
}

function applyNames(names: Map<string, Node>, change: NameChange): void {
  for (const [name, node] of change) {
    if (node === undefined) names.delete(name)
    else names.set(name, node)
  }
}
