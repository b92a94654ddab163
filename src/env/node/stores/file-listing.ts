import { readdir, rm, rmdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { ListedObject, ListOptions, ObjectPage } from '../../object-store.ts'
import { unlessMissing } from './file-calls.ts'

/** Starts the names of the folders in which objects are written. They are never listed. */
export const UNFINISHED = '.ottla-unfinished-'
export const LOCK = `${UNFINISHED}lock-`
/** Matches the UUID that names a draft (an unfinished write): both its folder and its file. */
export const DRAFT_ID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/
/** Pages are larger than those of S3, because each page reads the folder again. */
const PAGE_ENTRIES = 10_000
const ABANDONED_MS = 24 * 3_600_000

/** Lists files as a bucket lists objects, and removes what killed writers have left long ago. */
export async function listFiles(
  root: string,
  prefix: string,
  { page: after = '', isShallow = false }: ListOptions,
): Promise<ObjectPage> {
  const objects: ListedObject[] = []
  const folders: string[] = []
  let last = ''
  const isFull = () => objects.length + folders.length >= PAGE_ENTRIES

  async function visit(folder: string): Promise<void> {
    for (const key of await keysIn(root, folder)) {
      if (isFull()) return
      if (!key.startsWith(prefix)) continue
      if (key.endsWith('/') && !isShallow) {
        if (key > after || after.startsWith(key)) await visit(key)
        continue
      }
      if (key <= after) continue
      last = key
      if (key.endsWith('/')) folders.push(key)
      else {
        const file = await unlessMissing(stat(join(root, key)))
        if (file) objects.push({ key, sizeBytes: file.size, modifiedMs: Math.floor(file.mtimeMs) })
      }
    }
  }

  await visit(prefix.slice(0, prefix.lastIndexOf('/') + 1))
  return { objects, folders, next: isFull() ? last : undefined }
}

/** Returns the sorted keys of a folder's entries. Those of folders end with a slash. */
async function keysIn(root: string, folder: string): Promise<string[]> {
  const entries = await unlessMissing(readdir(join(root, folder), { withFileTypes: true }))
  const keys: string[] = []
  for (const entry of entries ?? []) {
    const { name } = entry
    if (!name.startsWith(UNFINISHED)) keys.push(`${folder}${name}${entry.isDirectory() ? '/' : ''}`)
    // Errors are ignored: the folder may be gone or have other files, or the store be read-only.
    else if (entry.isDirectory())
      await Promise.allSettled([removeAbandoned(join(root, folder, name), name)])
  }
  return keys.sort()
}

/** Removes an old draft or lock folder. It deletes only the one file that a writer puts there. */
async function removeAbandoned(path: string, name: string): Promise<void> {
  const { mtimeMs } = await stat(path)
  if (mtimeMs > Date.now() - ABANDONED_MS) return
  const [id = ''] = name.startsWith(LOCK) ? await readdir(path) : [name.slice(UNFINISHED.length)]
  if (!DRAFT_ID.test(id)) return
  await rm(join(path, id), { force: true })
  await rmdir(path)
}
