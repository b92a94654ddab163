import { readdirSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Returns the relative paths of the files below a folder that a broker is changing. Node's own
 * recursive listing fails if a subfolder, such as the lock of an object, goes away meanwhile.
 */
export function filesBelow(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    if (!entry.isDirectory()) return entry.isFile() ? [entry.name] : []
    try {
      return filesBelow(join(folder, entry.name)).map((name) => join(entry.name, name))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
      throw error
    }
  })
}
