import { type ObjectStore, ObjectStoreError, type WriteCondition } from '../../env/object-store.ts'

/**
 * Rejects with `ObjectStoreError` unless the store obeys the conditions of writes. Without them, a
 * leader that was replaced could overwrite the manifest of its successor. Only this node uses `key`.
 */
export async function requireConditions(
  store: ObjectStore,
  key: string,
  unique: string,
): Promise<void> {
  // Some stores create an unknown bucket with the first write, but none does for a read.
  await store.read(key)
  const body = (step: number) => Buffer.from(`${unique} ${step}\n`)
  const isRefused = async (condition: WriteCondition, step: number) => {
    try {
      await store.write(key, body(step), condition)
      return false
    } catch (error) {
      if (error instanceof ObjectStoreError && error.failure === 'condition') return true
      throw error
    }
  }
  const outdated = await store.write(key, body(0))
  await store.write(key, body(1))
  const isObeyed =
    (await isRefused({ ifAbsent: true }, 2)) && (await isRefused({ ifMatch: outdated }, 3))
  await store.delete([key])
  if (isObeyed) return
  throw new ObjectStoreError(
    'settings',
    `${store.url} ignores the conditions of writes (If-Match, If-None-Match), without which two leaders could overwrite each other. Use a store that obeys them`,
  )
}
