import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'

/** Resolves to a file's size. Rejects for a pipe or a device, which cannot be read twice. */
export async function sizeOfFile(path: string): Promise<number> {
  const stats = await stat(path)
  if (!stats.isFile()) throw new Error('it is not a regular file')
  return stats.size
}

/** Reads a file in chunks. Throws like `sizeOfFile`. */
export async function* chunksOfFile(path: string): AsyncGenerator<Buffer> {
  await sizeOfFile(path)
  yield* createReadStream(path)
}
