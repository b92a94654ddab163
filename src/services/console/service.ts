import { openHttpPort } from '../../http/http-port.ts'
import { allowedBy } from '../../http/origin-guard.ts'
import type { StartService } from '../service.ts'
import { RequestedTasks } from '../sql/requested-tasks.ts'
import { ConsoleLogin } from './console-login.ts'
import { consoleApi } from './http-api.ts'
import page from './page/index.html'
import { QueryStores } from './query-stores.ts'
import { Sampler } from './sampler.ts'

/** A web page with the topics, records and groups of the cluster. */
export const start: StartService = async (context) => {
  const { env, config, security, schemas, offers, isStandalone = false } = context
  const client = context.client('ottla-console')
  const schemasTopic = config.get('ottla.schema.registry.topic')
  const writes = config.get('ottla.console.write')
  const decoder = schemas.decoder({ isStrict: true })
  const encoder = schemas.encoder()
  const login = new ConsoleLogin({ client, security, schemasTopic, writes, isStandalone })
  const tasks = new RequestedTasks(context)
  const queryStores = new QueryStores()
  const sampler = new Sampler(schemasTopic, env.logger)
  const parts = {
    sampler,
    peerPorts: config.get('ottla.console.peer.ports'),
    offers,
    whyNotReady: context.whyNotReady,
    host: security.host,
    login,
    encoder,
    tasks,
    queryStores,
    decoder,
  }
  const api = consoleApi({ page, writes, logger: env.logger, ...parts })
  const { url, close } = await security.open((tls) =>
    openHttpPort(env, api, {
      host: security.host,
      port: config.get('ottla.console.port') ?? 0,
      allowed: allowedBy(config),
      tls,
    }),
  )
  const watch = () => {
    if (config.get('ottla.console.watch.enable')) sampler.watch(client)
  }
  watch()
  return {
    url,
    restored: () => {
      for (const part of [login, queryStores, sampler]) part.forget()
      watch()
    },
    close: () =>
      close().finally(() => {
        sampler.forget()
        login.close()
        return tasks.close()
      }),
  }
}
