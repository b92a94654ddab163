import { HttpError } from '../../../http/http-error.ts'
import type { Handler } from '../../../http/http-port.ts'
import { logIn } from '../../../http/listener-security.ts'
import type { Route } from '../../../http/router.ts'
import { type Gateway, type GatewayPart, REALM } from '../gateway.ts'
import type { ProxyRoute } from './call.ts'
import { Instances } from './consuming/instances.ts'
import { Polls } from './consuming/polls.ts'
import { Schemas } from './schemas.ts'
import { consumerRoutes } from './v2/consumers.ts'
import { metadataRoutes } from './v2/metadata.ts'
import { produceRoutes } from './v2/produce.ts'
import { v3Routes } from './v3/routes.ts'

/** Names are limited, because they go into Kafka requests on connections that all users share. */
const MAX_NAME_LENGTH = 4_096

/** Confluent's REST Proxy: v2, and parts of v3. */
export function restProxy(gateway: Gateway): GatewayPart {
  const schemas = new Schemas(gateway)
  const instances = new Instances(gateway)
  const loggedIn = ([method, pattern, handle]: ProxyRoute): Route<Handler> => [
    method,
    pattern,
    async (request, path) => {
      const user = await logIn(gateway.security, request, REALM)
      if (Object.values(path).some(({ length }) => length > MAX_NAME_LENGTH)) {
        throw new HttpError(414, `a name in a path has at most ${MAX_NAME_LENGTH} characters`)
      }
      return handle({ gateway, schemas, request, user, path })
    },
  ]
  const consuming = consumerRoutes(instances, new Polls())
  return {
    routes: [...metadataRoutes, ...produceRoutes, ...consuming, ...v3Routes()].map(loggedIn),
    restored: () => instances.forget(),
    close: () => instances.close(),
  }
}
