import type { Disk } from '../../../env/env.ts'

export interface FilePart {
  readonly path: string
  readonly position: number
  readonly sizeBytes: number
}

const COPY_BYTES = 1024 * 1024

/** Writes the parts one after the other as the new content of `path`, and syncs it. */
export async function copyParts(
  disk: Disk,
  parts: readonly (FilePart | Buffer)[],
  path: string,
): Promise<void> {
  const target = disk.open(path, 'create')
  try {
    target.truncate(0)
    let written = 0
    for (const part of parts) {
      if (Buffer.isBuffer(part)) {
        await target.write([part], written)
        written += part.length
        continue
      }
      if (part.sizeBytes === 0) continue
      const source = disk.open(part.path, 'read')
      try {
        for (let done = 0; done < part.sizeBytes;) {
          const chunk = Buffer.alloc(Math.min(COPY_BYTES, part.sizeBytes - done))
          await source.read(chunk, part.position + done)
          await target.write([chunk], written)
          done += chunk.length
          written += chunk.length
        }
      } finally {
        source.close()
      }
    }
    await target.sync()
  } finally {
    target.close()
  }
}
