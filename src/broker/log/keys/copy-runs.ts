import { type Disk, DiskError, type DiskFile } from '../../../env/env.ts'
import { runNamesIn } from './run-names.ts'

const COPY_BYTES = 1024 * 1024
/** Files are copied in rounds, since merges replace them. The rest is read from the log. */
const MAX_ROUNDS = 3

/**
 * Copies the files of a key index for a log that moves to another directory, so that it need not be
 * built there. `copied` is called after each part, and may throw.
 */
export async function copyRuns(
  disk: Disk,
  from: string,
  to: string,
  copied: (sizeBytes: number) => Promise<void>,
): Promise<void> {
  for (let round = 0; round < MAX_ROUNDS; round++) {
    const present = new Set(runNamesIn(disk.list(to)).map(({ name }) => name))
    for (const { name } of runNamesIn(disk.list(from))) {
      const source = present.has(name) ? undefined : openIfThere(disk, `${from}/${name}`)
      if (source === undefined) continue
      try {
        await copyFile(disk, source, `${to}/${name}`, copied)
      } finally {
        source.close()
      }
    }
  }
}

function openIfThere(disk: Disk, path: string): DiskFile | undefined {
  try {
    return disk.open(path, 'read')
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return undefined
    throw error
  }
}

async function copyFile(
  disk: Disk,
  source: DiskFile,
  path: string,
  copied: (sizeBytes: number) => Promise<void>,
): Promise<void> {
  const target = disk.open(`${path}.tmp`, 'create')
  try {
    const part = Buffer.allocUnsafe(Math.min(COPY_BYTES, source.sizeBytes()))
    for (let position = 0; ;) {
      const filled = await source.read(part, position)
      if (filled === 0) break
      await target.write([part.subarray(0, filled)], position)
      position += filled
      await copied(filled)
    }
    await target.sync()
  } finally {
    target.close()
  }
  disk.rename(target.path, path)
}
