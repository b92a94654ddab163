import fs from 'node:fs'
import { isSystemError } from './disk-file.ts'

/** Direct reads begin and end at multiples of this. */
const BLOCK_BYTES = 4 * 1024
const MEMORY_BYTES = 512 * 1024

/** The memory of the last direct read, which the next one takes. */
const spare: Uint8Array[] = []

/** Implements `Disk.readPart`. Only on Linux can it bypass the page cache (O_DIRECT). */
export async function readPart(
  file: string,
  target: Buffer,
  position: number,
  isDirect: boolean,
): Promise<number> {
  if (!isDirect || process.platform !== 'linux') return read(file, target, position, undefined)
  // The kernel wants aligned memory, and V8 gives a resizable buffer pages of its own.
  const memory =
    spare.pop() ?? new Uint8Array(new ArrayBuffer(MEMORY_BYTES, { maxByteLength: MEMORY_BYTES }))
  try {
    return await read(file, target, position, memory)
  } catch (error) {
    // EINVAL means that the file system has larger blocks, or does not support direct reads.
    if (isSystemError(error, 'EINVAL')) return await read(file, target, position, undefined)
    throw error
  } finally {
    if (spare.length === 0) spare.push(memory)
  }
}

/** Fills `target` from a file. If `memory` is given, it reads with O_DIRECT through that buffer. */
async function read(
  file: string,
  target: Buffer,
  position: number,
  memory: Uint8Array | undefined,
): Promise<number> {
  const { O_RDONLY, O_DIRECT } = fs.constants
  const handle = await fs.promises.open(file, memory ? O_RDONLY | O_DIRECT : O_RDONLY)
  try {
    let filled = 0
    while (filled < target.length) {
      const rest = target.subarray(filled)
      const count = memory
        ? await readBlocks(handle, rest, position + filled, memory)
        : (await handle.read(rest, 0, rest.length, position + filled)).bytesRead
      if (count === 0) break
      filled += count
    }
    return filled
  } finally {
    await handle.close()
  }
}

async function readBlocks(
  handle: fs.promises.FileHandle,
  target: Buffer,
  position: number,
  memory: Uint8Array,
): Promise<number> {
  const skipped = position % BLOCK_BYTES
  const wanted = Math.ceil((skipped + target.length) / BLOCK_BYTES) * BLOCK_BYTES
  const length = Math.min(wanted, memory.length)
  const { bytesRead } = await handle.read(memory, 0, length, position - skipped)
  const bytes = memory.subarray(skipped, Math.min(bytesRead, skipped + target.length))
  target.set(bytes)
  return bytes.length
}
