import { existsSync, lstatSync, readlinkSync, realpathSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path'

const MAX_LINKS = 40

/**
 * Returns the absolute path without links and `..`. Its end need not exist yet. Throws if a folder
 * cannot be read, or links form a circle.
 */
export function realPath(path: string, links = 0): string {
  const absolute = resolve(path)
  // Use the native call: only the system knows where `..` leads after a link.
  if (existsSync(absolute)) return realpathSync.native(absolute)
  const stats = lstatSync(absolute, { throwIfNoEntry: false })
  if (links > MAX_LINKS) throw new Error('it has too many symbolic links')
  if (dirname(absolute) === absolute) return absolute
  const parent = realPath(dirname(absolute), links)
  if (stats === undefined) return join(parent, basename(absolute))
  return realPath(resolve(parent, readlinkSync(absolute)), links + 1)
}

/** Whether `path` is `folder`, or below it. Both are real paths. */
export function isWithin(folder: string, path: string): boolean {
  const way = relative(folder, path)
  return way !== '..' && !way.startsWith(`..${sep}`) && !isAbsolute(way)
}
