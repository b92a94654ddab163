import { readFileSync, type Stats, statSync } from 'node:fs'
import { readFile, stat } from 'node:fs/promises'

/** A trust store with all public certificate authorities has less than 1 MiB. */
const MAX_BYTES = 16 * 1024 * 1024

/**
 * Reads a file that the configuration names, such as a key store. Throws for pipes and devices,
 * which could block the process: clients may change such names.
 */
export function readConfigFile(path: string): Buffer {
  requireSmallFile(statSync(path))
  return readFileSync(path)
}

/** Like `readConfigFile`, on another thread. */
export async function readConfigFileAsync(path: string): Promise<Buffer> {
  requireSmallFile(await stat(path))
  return readFile(path)
}

function requireSmallFile(stats: Stats): void {
  if (!stats.isFile()) throw new Error('it is not a regular file')
  if (stats.size > MAX_BYTES) throw new Error(`it has more than ${MAX_BYTES} bytes`)
}
