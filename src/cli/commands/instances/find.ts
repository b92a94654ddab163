// Finds the instances of a folder, of its project and of the user.
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import {
  brokersOf,
  DETACHED_FOLDER,
  type Instance,
  isAlive,
  isDetached,
  isSame,
  orNothing,
  readInstance,
  reread,
} from './instance-file.ts'
import { listedInstances } from './user-list.ts'

/** The mode bit of folders that all users share, such as /tmp. */
const STICKY = 0o1000

/** Returns the current folder without symbolic links, or undefined if it was deleted. */
export function currentFolder(): string | undefined {
  return orNothing(() => realpathSync.native('.'))
}

/**
 * Returns a folder and those above it, up to the root of its Git repository. The home folder, /tmp
 * and / belong to no project below them.
 */
export function foldersUpFrom(folder: string | undefined): string[] {
  if (folder === undefined) return []
  const parent = dirname(folder)
  const isLast =
    existsSync(join(folder, '.git')) ||
    parent === dirname(parent) ||
    parent === orNothing(() => realpathSync.native(homedir())) ||
    orNothing(() => statSync(parent).mode & STICKY)
  return isLast ? [folder] : [folder, ...foldersUpFrom(parent)]
}

/** Returns all that run, and those in the background whose end is not reported yet. */
export function allInstances(): Instance[] {
  const near = foldersUpFrom(currentFolder()).flatMap(detachedIn)
  const others = listedInstances().filter((it) => !near.some((known) => isSame(it, known)))
  return [...near, ...others]
    .filter((it) => isDetached(it) || isAlive(it))
    .sort((one, other) => one.startedMs - other.startedMs)
}

/** Returns those that were started in, above or below the current folder, or in its repository. */
export function projectInstances(): Instance[] {
  const above = foldersUpFrom(currentFolder())
  const root = above.find((it) => existsSync(join(it, '.git'))) ?? above[0]
  return allInstances().filter(
    ({ folder }) =>
      above.some((it) => it === folder) || foldersUpFrom(folder).some((it) => it === root),
  )
}

/** Returns the addresses of the brokers of each instance that runs in this project. */
export function projectBrokers(): string[][] {
  return orNothing(() => projectInstances().filter(isAlive).map(brokersOf)) ?? []
}

function detachedIn(folder: string): Instance[] {
  const names = orNothing(() => readdirSync(join(folder, DETACHED_FOLDER))) ?? []
  return names.flatMap((name) => {
    const path = join(folder, DETACHED_FOLDER, name)
    const found = /^\d+\.json$/.test(name) ? readInstance(path) : undefined
    if (found === undefined || isCopied(found, path)) return []
    const log = path.replace(/json$/, 'log')
    // The folder may have been moved, and the process then writes only to the list.
    return { ...found, ...reread(found), paths: found.paths, folder, log }
  })
}

/** Reports whether the file has come with a copy of the project, and its original still exists. */
function isCopied(found: Instance, path: string): boolean {
  const [original = path] = found.paths
  const isOther = orNothing(() => statSync(dirname(original)).ino !== statSync(dirname(path)).ino)
  return isOther === true && isSame(found, readInstance(original))
}
