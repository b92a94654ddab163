import { hasRole } from '../config/node-roles.ts'
import { ClusterBackup } from './backup/cluster-backup.ts'
import type { makeNode } from './node.ts'
import type { BrokerOptions } from './options.ts'
import { storeSettingsOf } from './tiered/store-settings.ts'

/** Returns undefined without a bucket, and on a node that is only a controller. */
export function makeBackup(
  { env, config, openObjectStore, clusterClock, connectionClock }: BrokerOptions,
  { brokerId, metadata, metadataLog, replicas, lifecycle }: ReturnType<typeof makeNode>,
): ClusterBackup | undefined {
  const settings = storeSettingsOf(config)
  if (!settings || !openObjectStore || !hasRole(config, 'broker')) return undefined
  return new ClusterBackup({
    clock: clusterClock ?? connectionClock ?? env.clock,
    wallClock: env.clock,
    logger: env.logger.child({ room: 'backup' }),
    config,
    brokerId,
    metadata,
    replicas,
    isInTouch: () => lifecycle?.isInTouch ?? true,
    origin: () => metadataLog.origin,
    openStore: () => openObjectStore(settings),
  })
}
