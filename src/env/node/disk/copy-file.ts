import fs from 'node:fs'
import { diskError } from './disk-file.ts'
import { fsync } from './file-sync.ts'

const OWNER_MAY_WRITE = 0o200

/**
 * Copies a file with its modification time, without using more space if the file system can share
 * it. The copy can be written, even if the original is read-only. Resolves to the number of bytes
 * when the copy is durable. Rejects with `DiskError`.
 */
export async function copyFile(from: string, to: string): Promise<number> {
  try {
    await fs.promises.copyFile(from, to, fs.constants.COPYFILE_FICLONE)
    const { mode, mtime, size } = await fs.promises.stat(from)
    await fs.promises.chmod(to, mode | OWNER_MAY_WRITE)
    await fs.promises.utimes(to, mtime, mtime)
    const handle = await fs.promises.open(to, 'r+')
    try {
      await fsync(handle)
    } finally {
      await handle.close()
    }
    return size
  } catch (error) {
    throw diskError(error, to, 'copy')
  }
}
