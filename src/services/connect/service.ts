import { openHttpPort } from '../../http/http-port.ts'
import { allowedBy } from '../../http/origin-guard.ts'
import type { StartService } from '../service.ts'
import { connectApi, localCall } from './rest/http-api.ts'
import { connectOffer } from './rest/offer.ts'
import { Connectors } from './runtime/connectors.ts'
import { defaultsOf } from './runtime/prepare.ts'

/** Answers the REST API of Kafka Connect, and keeps the connectors of the cluster running. */
export const start: StartService = async (context) => {
  const { env, config, security, whyNotReady } = context
  const connectors = new Connectors(context, { host: security.host })
  const worker = { connectors, client: context.client('ottla-connect'), whyNotReady }
  const api = connectApi(worker, security, env.logger)
  const place = { host: security.host, port: config.get('ottla.connect.port') ?? 0 }
  const { url, close } = await security
    .open((tls) => openHttpPort(env, api, { allowed: allowedBy(config), tls, ...place }))
    .catch(async (error: unknown) => {
      await connectors.close()
      throw error
    })
  return {
    url,
    call: localCall(worker),
    offers: { connect: connectOffer(connectors, defaultsOf(config), security.host) },
    restored: () => connectors.restored(),
    limits: () => connectors.limits(),
    metrics: () => connectors.metrics(),
    close: () => close().finally(() => connectors.close()),
  }
}
