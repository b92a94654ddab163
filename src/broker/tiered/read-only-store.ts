import { type ObjectStore, ObjectStoreError } from '../../env/object-store.ts'

/** Wraps the store for a rehearsal, so that every write and deletion is refused. */
export function readOnly(store: ObjectStore): ObjectStore {
  const refuse = () =>
    Promise.reject(new ObjectStoreError('settings', `a rehearsal changes nothing in ${store.url}`))
  return {
    url: store.url,
    read: (key) => store.read(key),
    readRange: (...range) => store.readRange(...range),
    list: (prefix, options) => store.list(prefix, options),
    write: refuse,
    upload: refuse,
    delete: refuse,
    close: () => store.close(),
  }
}
