import { errorText } from '../../base/error-text.ts'
import { version } from '../../base/version.ts'
import { SCHEMAS_LOST } from '../../config/own-topics.ts'
import { logLimit } from '../../env/log-limit.ts'
import { openHttpPort } from '../../http/http-port.ts'
import { allowedBy } from '../../http/origin-guard.ts'
import type { StartService } from '../service.ts'
import { correctAndTell } from '../state/review.ts'
import { registryApi } from './http-api.ts'
import { registryOffer } from './offer.ts'
import { Registry } from './registry.ts'

/** A Schema Registry over HTTP, which keeps its schemas in a topic. */
export const start: StartService = async (context) => {
  const { env, config, security, schemas } = context
  const client = context.client('schema-registry')
  const { topic, log, stored, clock } = schemas.cache
  // The broker that deletes the topic warns too, but it may be on another machine, or be Kafka.
  const onLoss = () => env.logger.warn({ topic }, SCHEMAS_LOST)
  // Settings are corrected on opening, since another program may have created and filled the topic.
  const onOpen = () =>
    correctAndTell(client, topic, env.logger).catch((error: unknown) => {
      env.logger.warn({ topic, reason: errorText(error) }, 'retention may delete the schemas')
    })
  schemas.cache.observer = { onLoss, onOpen }
  const mayLog = logLimit(clock)
  const registry = new Registry({
    clock,
    workers: schemas,
    log,
    stored,
    defaultLevel: config.get('ottla.schema.registry.compatibility.level'),
    firstId: config.get('ottla.schema.registry.first.id'),
    isModeMutable: config.get('ottla.schema.registry.mode.mutability'),
    onIgnoredField: (field) => {
      if (mayLog()) env.logger.warn({ field }, 'a setting of the registry has no effect')
    },
  })
  if (config.get('ottla.schema.registry.warm.up')) {
    // A failure does not stop the start, since each request tries to start a worker again.
    await schemas.warmUp().catch((error: unknown) => {
      env.logger.warn({ reason: errorText(error) }, 'the registry could not warm up')
    })
  }
  const clusterId = async () => (await client.metadata([])).clusterId ?? ''
  const api = registryApi(registry, { version, clusterId, topic }, security, clock)
  const port = await security.open((tls) =>
    openHttpPort(env, api, {
      host: security.host,
      port: config.get('ottla.schema.registry.port') ?? 0,
      allowed: allowedBy(config),
      tls,
    }),
  )
  return { ...port, offers: { registry: registryOffer(registry, topic, security.host) } }
}
