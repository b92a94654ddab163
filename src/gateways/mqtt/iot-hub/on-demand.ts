import { once } from '../../../base/once.ts'
import type { LimitUse } from '../../../config/limit-use.ts'
import type { TlsServerSettings } from '../../../env/env.ts'
import type { Handler } from '../../../http/http-port.ts'
import type { Route } from '../../../http/router.ts'
import type { Metric } from '../../../services/service.ts'
import type { Login } from '../access/login.ts'
import type { IotHub, IotHubOptions } from './iot-hub.ts'
import { OPERATIONS } from './rest/operations.ts'

export interface IotHubOnDemand {
  readonly routes: readonly Route<Handler>[]
  /** Returns a login that takes devices, and passes all other clients on. */
  before(ofUsers: Login): Login
  readonly list: IotHub['list']
  /** Resolves to the hub's own TLS settings, for a listener that has no TLS. */
  tls(): Promise<TlsServerSettings>
  restored(): void
  metrics(): readonly Metric[]
  limits(): readonly LimitUse[]
  /** Closes the hub. Call it after the connections have ended. */
  close(): Promise<void>
}

const TOKEN_PREFIX = 'SharedAccessSignature '

/** The only part that the gateway loads at its start. The rest comes with its first use. */
export function iotHubOnDemand(options: IotHubOptions): IotHubOnDemand {
  let loaded: IotHub | undefined
  let isClosed = false
  const load = once(async () => {
    const { IotHub } = await import('./iot-hub.ts')
    loaded = new IotHub(options)
    if (isClosed) await loaded.close()
    return loaded
  })
  return {
    routes: OPERATIONS.map(([method, path, name]) => [
      method,
      path,
      async (request, { id }) => (await load()).respond(name, request, id),
    ]),
    before: (ofUsers) => (request) =>
      request.password?.toString('latin1', 0, TOKEN_PREFIX.length) === TOKEN_PREFIX
        ? load().then((hub) => hub.logIn(request))
        : ofUsers(request),
    list: async (user, selection) => (await load()).list(user, selection),
    tls: async () => (await load()).tls(),
    restored: () => loaded?.restored(),
    metrics: () => loaded?.metrics() ?? [],
    limits: () => loaded?.limits() ?? [],
    close: async () => {
      isClosed = true
      await loaded?.close()
    },
  }
}
