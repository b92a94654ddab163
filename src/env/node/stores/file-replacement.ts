import { readdir, rename, rm, rmdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ObjectStoreError } from '../../object-store.ts'
import { codeOf, type FileCalls, unlessMissing } from './file-calls.ts'
import { DRAFT_ID, LOCK } from './file-listing.ts'

const POLL_MS = 5
/** If this many polls find the same holder of a lock, that holder counts as killed or suspended. */
const MAX_POLLS = 200

export interface Replacement {
  readonly path: string
  /** A folder beside `path`, whose only file has the new content and the unique `name`. */
  readonly draft: string
  readonly name: string
  /** Reports whether the condition of the write holds for the file's present content. */
  readonly holds: () => Promise<boolean>
}

/**
 * Replaces a file if a condition holds, atomically among processes. The lock is a folder with the
 * new content in it, which is renamed from there. So breaking a lock is always safe: it deletes the
 * content, and a holder that wakes up has nothing left to rename.
 */
export async function replaceIf(calls: FileCalls, replacement: Replacement): Promise<boolean> {
  const { path, draft, name, holds } = replacement
  const lock = join(dirname(path), `${LOCK}${basename(path)}`)
  await acquire(calls, draft, lock)
  try {
    return await calls.run(async () => {
      if (!(await holds())) return false
      await rename(join(lock, name), path)
      return true
    })
  } finally {
    await calls.cleanUp(() => release(lock, name))
  }
}

async function acquire(calls: FileCalls, draft: string, lock: string): Promise<void> {
  let holder: string | undefined
  let polls = 0
  for (;;) {
    const present = await calls.run(() => takeOrLook(draft, lock))
    if (present === undefined) return
    polls = present === holder ? polls + 1 : 0
    holder = present
    if (present === '' || polls >= MAX_POLLS) await calls.run(() => release(lock, present))
    await sleep(POLL_MS)
  }
}

/** Tries to take the lock. Resolves to undefined on success, else to the holder's name or ''. */
async function takeOrLook(draft: string, lock: string): Promise<string | undefined> {
  try {
    await rename(draft, lock)
    return undefined
  } catch (error) {
    const isTaken = process.platform === 'win32' ? /^EPERM$/ : /^(ENOTEMPTY|EEXIST)$/
    if (!isTaken.test(codeOf(error))) throw error
  }
  const [holder = ''] = (await unlessMissing(readdir(lock))) ?? []
  if (holder === '' || DRAFT_ID.test(holder)) return holder
  throw new ObjectStoreError(
    'settings',
    `${join(lock, holder)} was not written by Ottla. Move it away`,
  )
}

async function release(lock: string, name: string): Promise<void> {
  if (name !== '') await rm(join(lock, name), { force: true })
  try {
    await rmdir(lock)
  } catch (error) {
    // Another writer has the lock by now.
    if (!/^(ENOTEMPTY|EEXIST|ENOENT)$/.test(codeOf(error))) throw error
  }
}
