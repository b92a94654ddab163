import { type Disk, DiskError, type DiskFile } from '../../../env/env.ts'
import {
  decodeFrame,
  decodeHeader,
  frameLengthAt,
  PAGE_BYTES,
  WAL_FILES,
  type WalEntry,
  type WalHeader,
  wholePages,
} from './format.ts'

const WINDOW_BYTES = 1024 * 1024

export interface FoundWalFile {
  readonly path: string
  readonly sizeBytes: number
  readonly header: WalHeader | 'empty' | 'damaged'
}

export type WalFrame =
  | { readonly position: number; readonly sizeBytes: number; readonly entries: WalEntry[] }
  /** Bytes that had been synced and cannot be read. */
  | { readonly position: number; readonly sizeBytes: number; readonly entries: undefined }

/** Returns the files of a log directory, oldest first. Throws for those of a later release. */
export function findWalFiles(disk: Disk, directory: string): FoundWalFile[] {
  const found = WAL_FILES.flatMap((name) => examine(disk, `${directory}/${name}`) ?? [])
  const age = ({ header }: FoundWalFile) => (typeof header === 'string' ? -1 : header.sequence)
  return found.sort((one, other) => age(one) - age(other))
}

function examine(disk: Disk, path: string): FoundWalFile | undefined {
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
    const header = decodeHeader(page)
    if (header === 'newer') throw new DiskError('EPROTO', path, 'replay of a later format')
    return { path, sizeBytes: file.sizeBytes(), header }
  } finally {
    file.close()
  }
}

/**
 * Yields the frames of a file in order. Each frame is synced before the next is written, so an
 * invalid one is a torn write if it is the last, and damage if a valid one follows. The memory of
 * the entries is not reused.
 */
export async function* walFrames(disk: Disk, found: FoundWalFile): AsyncGenerator<WalFrame> {
  const { path, sizeBytes, header } = found
  if (header === 'damaged') yield { position: 0, sizeBytes, entries: undefined }
  if (typeof header === 'string') return
  const file = disk.open(path, 'read')
  try {
    const window = new Window(file, sizeBytes)
    let expected = PAGE_BYTES
    for (let position = PAGE_BYTES; position < sizeBytes; ) {
      const page = window.held(position, PAGE_BYTES) ?? (await window.read(position, PAGE_BYTES))
      const length = frameLengthAt(page, 0, header.salt)
      const frame =
        length && (window.held(position, length) ?? (await window.read(position, length)))
      const entries = frame && frame.length === length ? decodeFrame(frame) : undefined
      if (length === undefined || entries === undefined) {
        position += PAGE_BYTES
        continue
      }
      if (position > expected) {
        yield { position: expected, sizeBytes: position - expected, entries: undefined }
      }
      yield { position, sizeBytes: wholePages(length), entries }
      position += wholePages(length)
      expected = position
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
