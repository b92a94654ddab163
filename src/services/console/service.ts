import { openHttpPort } from '../../http/http-port.ts'
import { allowedBy } from '../../http/origin-guard.ts'
import { RecordDecoder } from '../registry/record-decoder.ts'
import type { StartService } from '../service.ts'
import { listenerForUsers } from '../user-listener.ts'
import { consoleApi } from './http-api.ts'
import page from './page/index.html'

/** A web page with the topics, records and groups of the cluster. */
export const start: StartService = async (context) => {
  const { env, config } = context
  const listener = config.get('ottla.console.listener') ?? listenerForUsers(config)
  const security = context.security(listener)
  const client = context.client('ottla-console')
  const decoder = new RecordDecoder(
    client,
    config.get('ottla.schema.registry.topic'),
    context.startWorker,
  )
  const api = consoleApi(client, security, page, decoder)
  const { url, close } = await security.open((tls) =>
    openHttpPort(env, api, {
      host: security.host,
      port: config.get('ottla.console.port') ?? 0,
      allowed: allowedBy(config),
      tls,
    }),
  )
  return { url, close: () => close().finally(() => decoder.close()) }
}
