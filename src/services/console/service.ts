import { openHttpPort } from '../../http/http-port.ts'
import { allowedBy } from '../../http/origin-guard.ts'
import { RecordDecoder } from '../schemas/record-decoder.ts'
import { SchemaEncoder } from '../schemas/schema-encoder.ts'
import { SchemaWorkers } from '../schemas/schema-workers.ts'
import type { StartService } from '../service.ts'
import { RequestedTasks } from '../sql/requested-tasks.ts'
import { listenerForUsers } from '../user-listener.ts'
import { consoleApi } from './http-api.ts'
import page from './page/index.html'
import { QueryStores } from './query-stores.ts'
import { Visitors } from './visitors.ts'

/** A web page with the topics, records and groups of the cluster. */
export const start: StartService = async (context) => {
  const { env, config, startWorker, isStandalone = false } = context
  const listener = config.get('ottla.console.listener') ?? listenerForUsers(config)
  const security = context.security(listener)
  const client = context.client('ottla-console')
  const schemasTopic = config.get('ottla.schema.registry.topic')
  const writes = config.get('ottla.console.write')
  const workers = new SchemaWorkers(client.world.clock, startWorker)
  const decoderThat = (isStrict: boolean) =>
    new RecordDecoder(client, schemasTopic, startWorker, { workers, isStrict })
  const decoders = { decoder: decoderThat(false), strictDecoder: decoderThat(true) }
  const encoder = new SchemaEncoder(client, schemasTopic, startWorker)
  const visitors = new Visitors({ client, security, schemasTopic, writes, isStandalone })
  const tasks = new RequestedTasks(context)
  const queryStores = new QueryStores()
  const parts = { visitors, encoder, tasks, queryStores, ...decoders }
  const api = consoleApi({ page, writes, logger: env.logger, ...parts })
  const { url, close } = await security.open((tls) =>
    openHttpPort(env, api, {
      host: security.host,
      port: config.get('ottla.console.port') ?? 0,
      allowed: allowedBy(config),
      tls,
    }),
  )
  return {
    url,
    restored: () => {
      for (const part of [visitors, encoder, queryStores]) part.forget()
    },
    close: () =>
      close().finally(() => {
        for (const part of [visitors, workers, encoder]) part.close()
        return tasks.close()
      }),
  }
}
