/** Part of a file. A socket may send it without reading it into this process. */
export interface FilePart {
  /** Returns the open file. Throws if the part is no longer there. */
  readonly open: () => ReadableFile
  readonly position: number
  /** Size in bytes. */
  readonly length: number
  /**
   * Reads some bytes of the part again, because the page cache has dropped them while they waited
   * to be sent. Rejects if the device has returned other bytes than were stored.
   */
  readonly reload: (file: ReadableFile, position: number, length: number) => Promise<void>
}

/** The memory that a `FilePart` takes, with all that refers to it until it is sent. */
export const FILE_PART_BYTES = 3 * 1024

export interface ReadableFile {
  /**
   * Reads into `target` from `position`. Returns the number of bytes read, which is lower only at
   * the end of the file.
   */
  readSync(target: Buffer, position: number): number
  read(target: Buffer, position: number): Promise<number>
}

/** Part of an encoded message. */
export type Chunk = Buffer | FilePart

/**
 * Returns the bytes of a chunk, read from the file if necessary. Throws if they are no longer
 * there.
 */
export function inMemory(chunk: Chunk): Buffer {
  if (Buffer.isBuffer(chunk)) return chunk
  const bytes = Buffer.allocUnsafe(chunk.length)
  const count = chunk.open().readSync(bytes, chunk.position)
  if (count < chunk.length) throw new RangeError(`${chunk.length - count} bytes are missing`)
  return bytes
}
