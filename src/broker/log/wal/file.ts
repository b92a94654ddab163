import { dirname } from 'node:path'
import type { DiskFile } from '../../../env/env.ts'
import { isRetriable } from '../disk-errors.ts'
import type { LogContext } from '../log-context.ts'
import type { KeptFiles } from '../recovery/kept-files.ts'
import { encodeHeader, PAGE_BYTES, SALT_BYTES, wholePages } from './format.ts'
import type { Frame, SyncedLog } from './frame.ts'
import type { FoundWalFile } from './reader.ts'

/** A file doubles as it grows, by at least the first and at most the second of these steps. */
const MIN_STEP_BYTES = 32 * 1024
const MAX_STEP_BYTES = 1024 * 1024
/** Larger frames are written by another thread. */
const MAX_SYNC_WRITE_BYTES = 256 * 1024
const ZEROS_BYTES = 256 * 1024

let zeros: Buffer | undefined

/**
 * One of the two files of a write-ahead log. It is filled with zeros ahead of its frames and then
 * reused, since a sync is much cheaper when no block is allocated and no size changes.
 */
export class WalFile {
  readonly path: string
  /** The logs that may have entries in this file, by topic id and partition (`keyOfPartition`). */
  readonly logs = new Map<string, { readonly log: SyncedLog; sizeBytes: number }>()
  /** The most bytes that one log has in this file. */
  mostBytesOfLog = 0
  openedAtMs = 0
  /** How long a frame has been on its way to the disk since the file was opened. */
  busyMs = 0
  /** An `open` file takes frames, a `sealed` one waits for its checkpoint to free it. */
  state: 'free' | 'open' | 'sealed' = 'free'
  /** Position of the next frame. */
  position = PAGE_BYTES
  /** No frame of this use of the file lies beyond it. It exceeds `position` after a failed write. */
  endPosition = PAGE_BYTES
  /** A frame below this position would count as revoked for some log. */
  revokedBelow = 0
  salt: Buffer = Buffer.alloc(0)
  /** See `WalHeader.isRevocable`. */
  isRevocable = true
  sizeBytes = 0
  exists = false
  /** The position up to which frames were written since the file was last filled with zeros. */
  usedBytes = 0
  /** True if the next checkpoint of the file must zero its frames, and not only its header. */
  needsWipe = false
  /** True for the file of an earlier process, which may have had records to wipe. */
  isAdopted = false
  /** Set if the file is the evidence of a loss. It is then set aside, and never erased. */
  keptIn: KeptFiles | undefined
  readonly #context: LogContext
  /**
   * The file, opened once for each frame in flight. The kernel reports a failure to one sync of a
   * descriptor, and another one that runs at the same time would succeed.
   */
  readonly #descriptors = new Map<number, DiskFile>()
  #isNameDurable = false
  /** The file's header until it is written, together with the first frame. */
  #header: Buffer | undefined

  constructor(context: LogContext, path: string) {
    this.#context = context
    this.path = path
    context.env.disk.prioritize?.(path)
  }

  /** Takes over the file of an earlier process. */
  found({ sizeBytes, header, revoked }: FoundWalFile): void {
    if (typeof header !== 'string') {
      this.salt = header.salt
      this.isRevocable = header.isRevocable
    }
    for (const position of revoked?.values() ?? []) {
      this.revokedBelow = Math.max(this.revokedBelow, position)
    }
    this.endPosition = sizeBytes
    this.exists = true
    this.sizeBytes = sizeBytes - (sizeBytes % PAGE_BYTES)
    this.usedBytes = sizeBytes
    this.isAdopted = true
    this.state = 'sealed'
  }

  open(sequence: number): void {
    this.state = 'open'
    this.position = PAGE_BYTES
    this.endPosition = PAGE_BYTES
    this.isRevocable = true
    this.mostBytesOfLog = 0
    this.openedAtMs = this.#context.env.clock.monotonicMs()
    this.busyMs = 0
    this.salt = this.#context.env.random.bytes(SALT_BYTES)
    this.#header = encodeHeader({ sequence, salt: this.salt })
  }

  /** Lets the synced file of an earlier process take further frames. */
  resume(position: number): void {
    this.state = 'open'
    this.position = position
    this.endPosition = position
    this.openedAtMs = this.#context.env.clock.monotonicMs()
  }

  #opened(descriptor = 0): DiskFile {
    const file =
      this.#descriptors.get(descriptor) ?? this.#context.env.disk.open(this.path, 'create')
    this.#descriptors.set(descriptor, file)
    this.exists = true
    return file
  }

  /** Reports whether the next frame is small, and changes nothing but its own pages. */
  takesInPlace(frameBytes: number): boolean {
    const isReady = this.#isNameDurable && this.#header === undefined
    return (
      isReady && frameBytes <= MAX_SYNC_WRITE_BYTES && this.position + frameBytes <= this.sizeBytes
    )
  }

  /** Writes a frame at `position`, and advances that at once. Returns false if `sync` must follow. */
  async write(frame: Frame, maxBytes: number, descriptor: number): Promise<boolean> {
    const { position } = this
    const end = position + frame.sizeBytes
    this.position = end
    this.endPosition = Math.max(this.endPosition, end)
    const { env, pace } = this.#context
    // The entries are counted before the write, since even a failed one may leave a valid frame.
    for (const { log, sizeBytes } of frame.entries) this.#count(log, sizeBytes)
    if (!this.exists) await pace.whenWritable(dirname(this.path))
    const file = this.#opened(descriptor)
    if (!this.#isNameDurable) await env.disk.syncDirectory(dirname(this.path))
    this.#isNameDurable = true
    const pages = frame.seal(this.salt)
    this.usedBytes = Math.max(this.usedBytes, end)
    const isWithin = this.#header === undefined && end <= this.sizeBytes
    if (isWithin && file.overwrite !== undefined && (await file.overwrite(pages, position))) {
      return true
    }
    if (isWithin && pages.length <= MAX_SYNC_WRITE_BYTES && pace.writes.allowsSync) {
      const startMs = env.clock.monotonicMs()
      file.writeSync(pages, position)
      pace.writes.observe(startMs)
    } else {
      const sizeBytes = this.#grownTo(end, maxBytes)
      const chunks = [pages, ...zerosOf(sizeBytes > this.sizeBytes ? sizeBytes - end : 0)]
      if (this.#header === undefined) await file.write(chunks, position)
      else await file.write([this.#header, ...chunks], 0)
      this.#header = undefined
      this.sizeBytes = sizeBytes
    }
    return false
  }

  #count(log: SyncedLog, sizeBytes: number): void {
    let share = this.logs.get(log.key)
    if (share === undefined) {
      share = { log, sizeBytes: 0 }
      this.logs.set(log.key, share)
    }
    share.sizeBytes += sizeBytes
    this.mostBytesOfLog = Math.max(this.mostBytesOfLog, share.sizeBytes)
  }

  /** Returns the size of the file once it has a frame that ends at `end`. */
  #grownTo(end: number, maxBytes: number): number {
    if (end <= this.sizeBytes) return this.sizeBytes
    const stepBytes = Math.min(Math.max(this.sizeBytes, MIN_STEP_BYTES), MAX_STEP_BYTES)
    return Math.max(end, Math.min(wholePages(end + stepBytes), maxBytes))
  }

  async sync(descriptor = 0): Promise<void> {
    await this.#opened(descriptor).sync()
  }

  /** Zeroes the header, which voids all frames. `sync` must follow. */
  erase(): Promise<void> {
    return this.#zero(PAGE_BYTES)
  }

  /** Zeroes the frames of a file that is durably erased. `sync` must follow. */
  async wipe(): Promise<void> {
    await this.#zero(this.usedBytes)
    this.usedBytes = 0
    this.needsWipe = false
  }

  async #zero(sizeBytes: number): Promise<void> {
    const file = this.#opened()
    try {
      await file.write(zerosOf(sizeBytes), 0)
    } catch (error) {
      // On a full disk the file is emptied: a copy-on-write file system needs space to overwrite.
      if (!isRetriable(error)) throw error
      file.truncate(0)
      this.sizeBytes = 0
    }
  }

  /** Removes the file, or sets it aside. Its next frame creates it again. */
  async remove(): Promise<void> {
    this.close()
    await (this.keptIn?.move(this.path) ?? this.#context.env.disk.remove(this.path))
    this.keptIn = undefined
    this.exists = false
    this.#isNameDurable = false
    this.isAdopted = false
    this.needsWipe = false
    this.sizeBytes = 0
    this.usedBytes = 0
  }

  close(): void {
    for (const file of this.#descriptors.values()) file.close()
    this.#descriptors.clear()
  }
}

function zerosOf(sizeBytes: number): Buffer[] {
  zeros ??= Buffer.alloc(ZEROS_BYTES)
  const chunks: Buffer[] = []
  for (let left = sizeBytes; left > 0; left -= ZEROS_BYTES) chunks.push(zeros.subarray(0, left))
  return chunks
}
