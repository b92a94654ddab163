import type { DiskFile } from '../../../env/env.ts'

const REWRITE_BYTES = 1024 * 1024

/**
 * Writes [start, end) again with the same content, so that the pages are dirty, and syncs them
 * before the file can be closed.
 */
export async function rewrite(file: DiskFile, start: number, end: number): Promise<void> {
  const window = Buffer.allocUnsafe(Math.min(REWRITE_BYTES, Math.max(0, end - start)))
  for (let position = start; position < end;) {
    const filled = await file.read(window.subarray(0, end - position), position)
    if (filled === 0) break
    await file.write([window.subarray(0, filled)], position)
    position += filled
  }
  await file.sync()
}
