import { type Disk, DiskError, type DiskFile } from '../../../env/env.ts'
import { decodeFrame, frameLengthAt, PAGE_BYTES } from '../wal/format.ts'
import { type FoundWalFile, type WalFrame, walFileAt, walFrames } from '../wal/reader.ts'

/**
 * Like `walFrames`, for a file that a broker may be writing, reusing or removing. Ends where the
 * file has changed under the reader, which would otherwise look like damage.
 */
export async function* walkWal(disk: Disk, found: FoundWalFile): AsyncGenerator<WalFrame> {
  try {
    for await (const frame of walFrames(disk, found)) {
      if (frame.entries === undefined && !isStillDamaged(disk, found, frame.position)) return
      yield frame
    }
  } catch (error) {
    if (!isMissing(error)) throw error
  }
}

/**
 * Reads a frame again, and reports whether it is still invalid in the same use of the file. The
 * header is read last, since it is erased before any frame is overwritten.
 */
function isStillDamaged(disk: Disk, { path, header }: FoundWalFile, position: number): boolean {
  if (typeof header === 'string' || position === 0)
    return walFileAt(disk, path)?.hasDamagedHeader === true
  const isValid = withFile(disk, path, (file) => {
    const length = frameLengthAt(bytesAt(file, position, PAGE_BYTES), 0, header.salt)
    return length !== undefined && decodeFrame(bytesAt(file, position, length)) !== undefined
  })
  const now = walFileAt(disk, path)?.header
  return isValid === false && typeof now === 'object' && now.salt.equals(header.salt)
}

function bytesAt(file: DiskFile, position: number, length: number): Buffer {
  const bytes = Buffer.alloc(length)
  file.readSync(bytes, position)
  return bytes
}

function withFile<Result>(
  disk: Disk,
  path: string,
  read: (file: DiskFile) => Result,
): Result | undefined {
  let file: DiskFile | undefined
  try {
    file = disk.open(path, 'read')
    return read(file)
  } catch (error) {
    if (isMissing(error)) return undefined
    throw error
  } finally {
    file?.close()
  }
}

function isMissing(error: unknown): boolean {
  return error instanceof DiskError && error.code === 'ENOENT'
}
