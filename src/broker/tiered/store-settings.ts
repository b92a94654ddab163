import type { BrokerConfig } from '../../config/broker-config.ts'
import type { ObjectStoreSettings } from '../../env/object-store.ts'

/** Returns undefined if no bucket is configured. */
export function storeSettingsOf(config: BrokerConfig): ObjectStoreSettings | undefined {
  const url = config.get('ottla.remote.storage.url')
  if (url === null) return undefined
  const accessKeyId = config.get('ottla.remote.storage.access.key.id')
  const secretAccessKey = config.get('ottla.remote.storage.secret.access.key')
  return {
    url,
    endpoint: config.get('ottla.remote.storage.endpoint') ?? undefined,
    region: config.get('ottla.remote.storage.region') ?? undefined,
    isPathStyle: config.get('ottla.remote.storage.path.style') ?? undefined,
    ...(accessKeyId !== null &&
      secretAccessKey !== null && { credentials: { accessKeyId, secretAccessKey } }),
  }
}
