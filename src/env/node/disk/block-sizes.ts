import { lacksDescriptor } from '../../../base/descriptors.ts'
import { commandOutput } from '../process/command-output.ts'
import { warn } from '../terminal/warning.ts'

const USUAL_BYTES = 4096

/**
 * Finds the unit in which statfs counts blocks. On Linux that is `frsize`, which only recent
 * versions of Node report. `bsize` is the best size of a transfer, and 256 times as large on the
 * mounts of Docker Desktop.
 */
export class BlockSizes {
  readonly #asked = new Map<string, number>()

  async of(directory: string, stats: { bsize: number; frsize?: number }): Promise<number> {
    const { bsize, frsize } = stats
    if (frsize) return frsize
    if (process.platform !== 'linux' || bsize <= USUAL_BYTES) return bsize
    const bytes = this.#asked.get(directory) ?? (await askSystem(directory)) ?? bsize
    this.#asked.set(directory, bytes)
    return bytes
  }
}

async function askSystem(directory: string): Promise<number | undefined> {
  try {
    const bytes = Number(await commandOutput('stat', ['-f', '-c', '%S', '--', directory]))
    if (bytes > 0) return bytes
  } catch (error) {
    if (lacksDescriptor(error)) throw error
  }
  warn(`the size of the disk of ${directory} is uncertain, since the command stat has failed`)
  return undefined
}
