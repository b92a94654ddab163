import { isRetriable } from '../disk-errors.ts'
import type { LogEnv } from '../log-context.ts'

/**
 * Writes a file that can be rebuilt or written later. Returns false if there is no space or
 * descriptor for it at present.
 */
export async function storeIfRoom(
  { logger }: LogEnv,
  directory: string,
  write: () => Promise<void>,
): Promise<boolean> {
  try {
    await write()
    return true
  } catch (error) {
    if (!isRetriable(error)) throw error
    logger.warn({ err: error, directory }, 'a file could not be written; will retry')
    return false
  }
}
