import { version } from '../../base/version.ts'
import { openHttpPort } from '../../http/http-port.ts'
import { allowedBy } from '../../http/origin-guard.ts'
import type { StartService } from '../service.ts'
import { registryApi } from './http-api.ts'
import { Registry } from './registry.ts'
import { SchemaLog } from './schema-log.ts'
import { SCHEMAS_TOPIC } from './schemas-topic.ts'
import { StoredSchemas } from './stored-schemas.ts'

/** A Schema Registry over HTTP, which keeps its schemas in a topic. */
export const start: StartService = async (context) => {
  const { env, config } = context
  const client = context.client('schema-registry')
  const stored = new StoredSchemas()
  const log = new SchemaLog({ cluster: client, topic: SCHEMAS_TOPIC, state: stored })
  const registry = new Registry({ clock: client.world.clock, log, stored })
  const clusterId = async () => (await client.metadata([])).clusterId ?? ''
  const security = context.security(config.get('ottla.schema.registry.listener'))
  const api = registryApi(registry, { version, clusterId }, security)
  const { url, close } = await security.open((tls) =>
    openHttpPort(env, api, {
      host: security.host,
      port: config.get('ottla.schema.registry.port') ?? 0,
      allowed: allowedBy(config),
      tls,
    }),
  )
  return { url, close, restored: () => log.forget() }
}
