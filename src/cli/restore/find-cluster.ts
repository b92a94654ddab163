import { sideBySide } from '../../base/side-by-side.ts'
import { backupsFolder } from '../../broker/backup/keys.ts'
import { isBackupKey, ownerKey } from '../../broker/tiered/owner.ts'
import { dateAt } from '../../env/node/date-at.ts'
import { listAll, type ObjectStore } from '../../env/object-store.ts'
import { RestoreError } from './restore-error.ts'
import { AT_ONCE } from './restore-options.ts'

const MAX_NAMED = 10

interface Found {
  readonly clusterId: string
  readonly changedMs: number
}

/** Returns the id of the cluster to restore. Rejects with `RestoreError` or `ObjectStoreError`. */
export async function findCluster(store: ObjectStore, wanted: string | undefined): Promise<string> {
  if (wanted !== undefined && (await clusterIn(store, wanted)) !== undefined) return wanted
  const { folders, objects } = await listAll(store, '', true)
  const found: Found[] = []
  await sideBySide(folders, AT_ONCE, async (folder) => {
    const cluster = await clusterIn(store, folder.slice(0, -1))
    if (cluster !== undefined) found.push(cluster)
  })
  const [only, another] = found.sort((one, other) => other.changedMs - one.changedMs)
  if (only === undefined) {
    const hint = objects.some(({ key }) => key === 'owner')
      ? ": it is a cluster's own folder, so leave out its last part"
      : folders.length === 0
        ? ''
        : `; it has the folders ${listed(folders)}`
    throw new RestoreError(`there is no backup of a cluster in ${store.url}${hint}`)
  }
  if (wanted === undefined && another === undefined) return only.clusterId
  const what = wanted === undefined ? `${found.length} clusters` : `no cluster ${wanted}`
  const names = found.map(
    ({ clusterId, changedMs }) => `${clusterId} (changed ${dateAt(changedMs).toISOString()})`,
  )
  throw new RestoreError(`${store.url} has ${what}. Choose with --cluster-id: ${listed(names)}`)
}

async function clusterIn(store: ObjectStore, clusterId: string): Promise<Found | undefined> {
  // An id with a backslash, or with an empty, `.` or `..` segment, makes no valid object key.
  if (/\\|(^|\/)\.{0,2}(\/|$)/.test(clusterId)) return undefined
  const key = ownerKey(clusterId)
  const [backups, owners] = await Promise.all([
    listAll(store, backupsFolder(clusterId)),
    listAll(store, key, true),
  ])
  const objects = [
    ...backups.objects.filter((object) => isBackupKey(object.key)),
    ...owners.objects.filter((object) => object.key === key),
  ]
  if (objects.length === 0) return undefined
  return {
    clusterId,
    changedMs: objects.reduce((last, { modifiedMs }) => Math.max(last, modifiedMs), 0),
  }
}

function listed(names: readonly string[]): string {
  const rest = names.length - MAX_NAMED
  return names.slice(0, MAX_NAMED).join(', ') + (rest > 0 ? ` and ${rest} more` : '')
}
