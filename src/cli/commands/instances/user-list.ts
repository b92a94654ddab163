// The list of a user's instances: a private folder with one file for each.
import { accessSync, constants, lstatSync, mkdirSync, readdirSync, statSync } from 'node:fs'
import { homedir, hostname, tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { NodeDisk } from '../../../env/node/disk/disk.ts'
import { type Instance, isAlive, orNothing, readInstance, removeInstance } from './instance-file.ts'

/** With this many files in the list, a start removes those of processes that have ended. */
const MAX_FILES = 100
const OF_OTHERS = 0o077

/**
 * Returns where the list may be, the preferred place first. XDG variables and TMPDIR do not count,
 * since an editor, a terminal and a cron job differ in them, and must see the same list.
 */
function places(): string[] {
  const chosen = process.env['OTTLA_STATE_DIR']
  if (chosen) return [resolve(chosen, 'instances')]
  const uid = process.getuid?.()
  const temporary = uid === undefined ? join(tmpdir(), 'ottla-instances') : `/tmp/ottla-${uid}`
  // Under sudo, the home may be that of another user.
  const hasHome = orNothing(() => statSync(homedir()).uid === (uid ?? 0))
  return hasHome ? [resolve(homedir(), '.local/state/ottla/instances'), temporary] : [temporary]
}

/** Returns undefined unless the folder is private. In /tmp, another user may have made it. */
function filesIn(folder: string): string[] | undefined {
  return orNothing(() => {
    const stats = lstatSync(folder)
    const uid = process.getuid?.()
    const isPrivate = uid === undefined || (stats.uid === uid && (stats.mode & OF_OTHERS) === 0)
    if (!stats.isDirectory() || !isPrivate) return undefined
    return readdirSync(folder).flatMap((name) => (name.endsWith('.json') ? join(folder, name) : []))
  })
}

/** Returns the path for a new file in the list, or undefined if no place can be written. */
export function pathInList(id: string): string | undefined {
  for (const folder of places()) {
    const files = orNothing(() => {
      new NodeDisk().makeDirectory(dirname(folder))
      orNothing(() => mkdirSync(folder, 0o700))
      accessSync(folder, constants.W_OK)
      return filesIn(folder)
    })
    if (files === undefined) continue
    for (const path of files.length < MAX_FILES ? [] : files) {
      const instance = readInstance(path)
      // The copy in its project still tells of a failure.
      if (instance && !isAlive(instance)) removeInstance({ ...instance, paths: [path] })
    }
    return join(folder, `${id}.json`)
  }
  return undefined
}

/** Returns the instances of this machine, which may share the home folder with others. */
export function listedInstances(): Instance[] {
  return places()
    .flatMap((folder) => filesIn(folder) ?? [])
    .flatMap((path) => readInstance(path) ?? [])
    .filter((it) => it.host === hostname() || isAlive(it))
}
