// The folder .ottla, in which each start with --detach gets a number for its file and its log.
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { DirectoryInUse, type DirectoryLock } from '../../../env/env.ts'
import { lockDirectory } from '../../../env/node/disk/directory-lock.ts'
import type { StartFlags } from '../../options.ts'
import { complain } from '../failure.ts'
import { forget } from '../stop.ts'
import { allInstances, currentFolder } from './find.ts'
import { presenceOf } from './health.ts'
import { DETACHED_FOLDER, type Instance, isDetached, writeInstance } from './instance-file.ts'
import { newInstance } from './own-instance.ts'

const KEPT_LOGS = 10
const OLD_LOG = /^old-(\d+)\.log$/
const LOCK_AGAIN_MS = 50

export interface Reservation {
  readonly reserved: Instance & { readonly log: string }
  /** What runs in this folder with other options. */
  readonly others: readonly Instance[]
}

export type Hashes = Required<Pick<Instance, 'fingerprint' | 'variablesHash' | 'variableMarks'>>

/** Resolves to the instance that runs with these hashes, or else to the files for a new one. */
export async function reserve(
  flags: StartFlags,
  hashes: Hashes,
): Promise<Reservation | { readonly same: Instance }> {
  const folder = join(currentFolder() ?? '', DETACHED_FOLDER)
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, '.gitignore'), '*.json\n*.log\n.gitignore\n')
  const lock = await waitForLock(folder)
  try {
    const others = await runningHere(folder)
    const same = others.find(
      ({ fingerprint, variablesHash }) =>
        fingerprint === hashes.fingerprint && variablesHash === hashes.variablesHash,
    )
    if (same !== undefined) return { same }
    for (let number = 1; ; number++) {
      const [path, log] = [join(folder, `${number}.json`), join(folder, `${number}.log`)]
      if (existsSync(path) || others.some((it) => it.log === log)) continue
      setAside(folder, log)
      writeFileSync(log, '')
      const instance = newInstance(flags)
      if (instance.paths.length === 0) {
        complain('warning: your list of instances cannot be written; OTTLA_STATE_DIR moves it')
      }
      const reserved = { ...instance, ...hashes, log, paths: [path, ...instance.paths] }
      writeInstance(reserved)
      return { reserved, others }
    }
  } finally {
    lock.release()
  }
}

async function waitForLock(folder: string): Promise<DirectoryLock> {
  for (;;) {
    try {
      return await lockDirectory(folder)
    } catch (error) {
      if (!(error instanceof DirectoryInUse)) throw error
      await pause(LOCK_AGAIN_MS)
    }
  }
}

/** Resolves to the instances that run in the current folder, and forgets those that have ended. */
async function runningHere(folder: string): Promise<Instance[]> {
  const running: Instance[] = []
  for (const each of allInstances().filter((it) => it.folder === currentFolder())) {
    if (!isDetached(each)) continue
    if ((await presenceOf(each)) !== 'gone') running.push(each)
    else if ((await forget(each))?.code !== 0) {
      const kept = each.log && setAside(folder, each.log)
      const where = kept ? `; its log is now ${kept}` : ''
      complain(`warning: an earlier ${each.command} has failed or was killed${where}`)
    }
  }
  return running
}

/** Renames a log if it exists, and returns its new path. Only the newest are kept. */
function setAside(folder: string, log: string): string | undefined {
  if (!existsSync(log)) return undefined
  const pathOf = (number: number) => join(folder, `old-${number}.log`)
  const numbers = readdirSync(folder)
    .flatMap((name) => OLD_LOG.exec(name)?.[1] ?? [])
    .map(Number)
  const next = Math.max(0, ...numbers) + 1
  renameSync(log, pathOf(next))
  for (const old of numbers) if (old <= next - KEPT_LOGS) rmSync(pathOf(old), { force: true })
  return pathOf(next)
}
