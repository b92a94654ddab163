import { join } from 'node:path'
import { parseStoreUrl } from '../../../../base/store-url.ts'
import type { ObjectStore, OpenObjectStore } from '../../../../env/object-store.ts'
import { ConnectError } from '../../errors.ts'
import { refusePath } from '../limits/folders.ts'
import { AllowedHosts } from '../limits/hosts.ts'
import { LIMIT_KEYS } from '../limits/keys.ts'
import type { Limits } from '../limits/limits.ts'

/** Opens only the stores that the operator allows. */
export function guardedStores(open: OpenObjectStore, limits: Limits): OpenObjectStore {
  const { refuseAddress } = new AllowedHosts(limits.hosts)
  const check = (path: string) => {
    const refusal = refusePath(limits, path)
    if (refusal !== undefined) throw new ConnectError(`${path} ${refusal}`)
  }
  return async (settings) => {
    const location = parseStoreUrl(settings.url)
    if (location !== undefined && 'folder' in location) {
      check(location.folder)
      return checking(await open(settings), (key) => check(join(location.folder, key)))
    }
    if (location !== undefined && !settings.credentials && !limits.lendsAwsCredentials) {
      throw new ConnectError(
        `Set aws.access.key.id and aws.secret.access.key, or let connectors use the credentials of the worker with its key ${LIMIT_KEYS.awsCredentials}=true`,
      )
    }
    return open({ ...settings, refuseAddress })
  }
}

/** Checks the path of each access, because a symbolic link may lead out of the folder. */
function checking(store: ObjectStore, check: (key: string) => void): ObjectStore {
  const checked =
    <More extends unknown[], Result>(call: (key: string, ...more: More) => Promise<Result>) =>
    async (key: string, ...more: More) => {
      check(key)
      return call(key, ...more)
    }
  return {
    url: store.url,
    read: checked(store.read.bind(store)),
    readRange: checked(store.readRange.bind(store)),
    write: checked(store.write.bind(store)),
    upload: checked(store.upload.bind(store)),
    list: checked(store.list.bind(store)),
    async delete(keys) {
      for (const key of keys) check(key)
      await store.delete(keys)
    },
    close: () => store.close(),
  }
}
