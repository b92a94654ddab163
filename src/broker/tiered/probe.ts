import {
  compareAndSwap,
  isConflict,
  type ObjectStore,
  ObjectStoreError,
  type WriteCondition,
} from '../../env/object-store.ts'

/** Matches the object that an interrupted probe has left: its random id and its step. */
const LEFT_OVER = /^([0-9a-f]{16}|[\w-]{22}) \d\n$/

/**
 * Rejects with `ObjectStoreError` unless the store takes the writes whose condition holds, and
 * refuses the others. Without that, a leader that was replaced could overwrite the manifest of its
 * successor. Only this node uses the key `name`.
 *
 * `If-Match` for a missing object is not tried, since MinIO takes it. It replaces nothing.
 */
export async function requireConditions(
  store: ObjectStore,
  name: string,
  unique: string,
): Promise<void> {
  // The probe reads first: some stores create an unknown bucket on a write, but none on a read.
  const found = await store.read(name)
  const isForeign = found !== undefined && !LEFT_OVER.test(found.body.toString('latin1', 0, 32))
  const key = isForeign ? `${name}-${unique}` : name
  const body = (step: number) => Buffer.from(`${unique} ${step}\n`)
  const isRefused = async (condition: WriteCondition, step: number) => {
    try {
      await store.write(key, body(step), condition)
      return false
    } catch (error) {
      if (isConflict(error)) return true
      throw error
    }
  }
  const written = await compareAndSwap(store, key, body(0), isForeign ? undefined : found?.etag)
  const outdated = (await store.read(key))?.etag ?? written
  await compareAndSwap(store, key, body(1), outdated)
  const isObeyed =
    (await isRefused({ ifAbsent: true }, 2)) && (await isRefused({ ifMatch: outdated }, 3))
  await store.delete([key])
  if (isObeyed) return
  throw new ObjectStoreError(
    'settings',
    `${store.url} ignores the conditions of writes (If-Match, If-None-Match), as Google Cloud Storage does. Without them, two leaders could overwrite each other. Use a store that obeys them`,
  )
}
