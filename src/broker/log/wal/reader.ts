import { dirname } from 'node:path'
import { keyOfPartition } from '../../../base/partition-key.ts'
import { type Disk, DiskError, type DiskFile } from '../../../env/env.ts'
import {
  decodeFrame,
  decodeHeader,
  type FrameContent,
  frameLengthAt,
  mendHeader,
  PAGE_BYTES,
  WAL_FILES,
  type WalEntry,
  type WalHeader,
  wholePages,
} from './format.ts'
import { Revocations, type Revoked } from './revocations.ts'

const WINDOW_BYTES = 1024 * 1024

export interface FoundWalFile {
  readonly path: string
  readonly sizeBytes: number
  readonly header: WalHeader | 'empty' | 'damaged'
  /** True even if `header` could be mended. */
  readonly hasDamagedHeader: boolean
  readonly revoked?: Revoked
}

export interface Pages {
  readonly position: number
  readonly sizeBytes: number
}

/** Its `entries` are without the `revoked` ones. */
type ValidFrame = Pages & FrameContent & { readonly revoked: readonly WalEntry[] }

/** A frame, or without `entries` bytes that had been synced and cannot be read. */
export type WalFrame =
  | ValidFrame
  | (Pages & {
      readonly entries: undefined
      readonly folders?: undefined
      readonly revoked?: undefined
    })

/** Returns the files of a log directory, oldest first. Throws for those of a later release. */
export function findWalFiles(disk: Disk, directory: string): FoundWalFile[] {
  const found = WAL_FILES.flatMap((name) => walFileAt(disk, `${directory}/${name}`) ?? [])
  const age = ({ header }: FoundWalFile) => (typeof header === 'string' ? -1 : header.sequence)
  return found.sort((one, other) => age(one) - age(other))
}

/** Reads the header of a file of any name. Returns undefined if there is no such file. */
export function walFileAt(disk: Disk, path: string): FoundWalFile | undefined {
  let file: DiskFile
  try {
    file = disk.open(path, 'read')
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return undefined
    throw error
  }
  try {
    const page = Buffer.alloc(PAGE_BYTES)
    file.readSync(page, 0)
    const decoded = decodeHeader(page)
    if (decoded === 'newer') throw new DiskError('EPROTO', path, 'replay of a later format')
    const hasDamagedHeader = decoded === 'damaged'
    const header = hasDamagedHeader ? mendHeader(page) : decoded
    const found = { path, sizeBytes: file.sizeBytes(), header, hasDamagedHeader }
    if (typeof header === 'string') return found
    const revocations = new Revocations(disk, dirname(path))
    // Without the list, any frame may have records that were truncated since.
    if (revocations.isDamaged) return { ...found, header: 'damaged', hasDamagedHeader: true }
    return { ...found, revoked: revocations.of(header.salt) }
  } finally {
    file.close()
  }
}

/**
 * Yields the frames of a file in order. An invalid frame is damage if a later one was written after
 * its sync, and otherwise a torn write. The memory of the entries is not reused.
 */
export async function* walFrames(disk: Disk, found: FoundWalFile): AsyncGenerator<WalFrame> {
  if (found.hasDamagedHeader) {
    const sizeBytes = found.header === 'damaged' ? found.sizeBytes : PAGE_BYTES
    yield { position: 0, sizeBytes, entries: undefined }
  }
  const undecided: ValidFrame[] = []
  let expected = PAGE_BYTES
  for await (const latest of validFrames(disk, found)) {
    undecided.push(latest)
    for (let next = undecided[0]; next !== undefined; next = undecided[0]) {
      if (next.position > expected) {
        if ((latest.unsyncedFrom ?? latest.position) <= expected) break
        yield { position: expected, sizeBytes: next.position - expected, entries: undefined }
      }
      yield next
      undecided.shift()
      expected = next.position + next.sizeBytes
    }
  }
  yield* undecided
}

/** Returns the pages of a frame that was begun at `position`, behind the last valid one. */
export function tornFrameAt(disk: Disk, { path, header }: FoundWalFile, position: number): Pages[] {
  if (typeof header === 'string') return []
  const file = disk.open(path, 'read')
  try {
    const page = Buffer.alloc(PAGE_BYTES)
    file.readSync(page, position)
    const length = frameLengthAt(page, 0, header.salt)
    if (length === undefined) return []
    return [{ position, sizeBytes: Math.min(wholePages(length), file.sizeBytes() - position) }]
  } finally {
    file.close()
  }
}

async function* validFrames(disk: Disk, found: FoundWalFile): AsyncGenerator<ValidFrame> {
  const { path, sizeBytes, header } = found
  if (typeof header === 'string') return
  const file = disk.open(path, 'read')
  try {
    const window = new Window(file, sizeBytes)
    for (let position = PAGE_BYTES; position < sizeBytes;) {
      const page = window.held(position, PAGE_BYTES) ?? (await window.read(position, PAGE_BYTES))
      const length = frameLengthAt(page, 0, header.salt)
      const frame =
        length && (window.held(position, length) ?? (await window.read(position, length)))
      const content = frame && frame.length === length ? decodeFrame(frame) : undefined
      if (length === undefined || content === undefined) {
        position += PAGE_BYTES
        continue
      }
      const isRevoked = ({ topicId, partition }: WalEntry) =>
        position < (found.revoked?.get(keyOfPartition(topicId, partition)) ?? 0)
      const revoked = found.revoked?.size ? content.entries.filter(isRevoked) : []
      const entries = content.entries.filter((entry) => revoked.length === 0 || !isRevoked(entry))
      yield { ...content, position, sizeBytes: wholePages(length), entries, revoked }
      position += wholePages(length)
    }
  } finally {
    file.close()
  }
}

/** Reads a file forwards in large steps. */
class Window {
  readonly #file: DiskFile
  readonly #fileBytes: number
  #bytes = Buffer.alloc(0)
  #position = 0

  constructor(file: DiskFile, fileBytes: number) {
    this.#file = file
    this.#fileBytes = fileBytes
  }

  /** Returns these bytes of the file if the last read has covered them, else undefined. */
  held(position: number, length: number): Buffer | undefined {
    const at = position - this.#position
    return at + length <= this.#bytes.length ? this.#bytes.subarray(at, at + length) : undefined
  }

  /** Reads a new window, and returns its first `length` bytes, or fewer at the end of the file. */
  async read(position: number, length: number): Promise<Buffer> {
    const wanted = Math.min(Math.max(length, WINDOW_BYTES), this.#fileBytes - position)
    const bytes = Buffer.allocUnsafe(wanted)
    this.#bytes = bytes.subarray(0, await this.#file.read(bytes, position))
    this.#position = position
    return this.#bytes.subarray(0, length)
  }
}
