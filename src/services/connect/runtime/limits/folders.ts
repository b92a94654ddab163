import { isWithin, realPath } from '../../../../env/node/disk/real-path.ts'
import { LIMIT_KEYS } from './keys.ts'
import type { Limits } from './limits.ts'

/**
 * Returns why a connector must not use a path, as words that follow the path in a message. Symbolic
 * links are resolved first.
 */
export function refusePath(
  { folders, dataFolders }: Pick<Limits, 'folders' | 'dataFolders'>,
  path: string,
): string | undefined {
  if (folders !== null && !isAmong(folders, path))
    return `is not in a folder that ${LIMIT_KEYS.folders} allows`
  if (isAmong(dataFolders, path)) return "is in the broker's own folder (log.dirs)"
  return undefined
}

/** True if the path is in one of the folders. An unresolvable path is not, to reveal nothing. */
export function isAmong(folders: readonly string[], path: string): boolean {
  return folders.some((folder) => {
    try {
      return isWithin(realPath(folder), realPath(path))
    } catch {
      return false
    }
  })
}
