import fs, { type Stats } from 'node:fs'

/** A trust store with all public certificate authorities has less than 1 MiB. */
const MAX_BYTES = 16 * 1024 * 1024

/**
 * Reads a file that the configuration names, such as a key store. Throws for pipes and devices,
 * which could block the process: clients may change such names.
 */
export function readConfigFile(path: string): Buffer {
  requireSmallFile(fs.statSync(path))
  return fs.readFileSync(path)
}

/** Like `readConfigFile`, on another thread. */
export async function readConfigFileAsync(path: string): Promise<Buffer> {
  requireSmallFile(await fs.promises.stat(path))
  return fs.promises.readFile(path)
}

function requireSmallFile(stats: Stats): void {
  if (!stats.isFile()) throw new Error('it is not a regular file')
  if (stats.size > MAX_BYTES) throw new Error(`it has more than ${MAX_BYTES} bytes`)
}
