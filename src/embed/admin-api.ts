import { KafkaError } from '#protocol'
import type { HttpRequest, HttpResponse } from '../env/env.ts'
import { HttpError } from '../http/http-error.ts'
import type { Handler, HttpApi } from '../http/http-port.ts'
import { readText } from '../http/request-body.ts'
import { response, textResponse } from '../http/responses.ts'
import type { PathParameters, Route } from '../http/router.ts'
import { notReadyResponse, probeRoutes, type WhyNotReady } from '../launch/probes.ts'
import type { AdminBrokers } from './admin-brokers.ts'
import { type AdminHandler, type Body, brokerRoutes } from './admin-routes.ts'

type BrokersHandler = (
  brokers: AdminBrokers,
  request: HttpRequest,
  parameters: PathParameters,
) => Promise<HttpResponse>

const ONE_BROKER = '/v1/test/brokers/:broker'

const routes: readonly Route<BrokersHandler>[] = [
  ['GET', '/v1/test/brokers', async (brokers) => json(200, brokers.list())],
  [
    'POST',
    '/v1/test/brokers',
    async (brokers, request) => json(201, await brokers.add(await bodyOf(request))),
  ],
  [
    'DELETE',
    ONE_BROKER,
    async (brokers, _request, { broker = '' }) => {
      await brokers.remove(broker)
      return json(200, {})
    },
  ],
  ...['/v1/test', ONE_BROKER].flatMap((prefix) =>
    brokerRoutes.map(
      ([method, path, handle]): Route<BrokersHandler> => [method, prefix + path, forBroker(handle)],
    ),
  ),
]

/**
 * The functions of the embedded broker over HTTP, for tests in any language, and the probes.
 * `served` resolves to undefined when the node stops.
 */
export function adminApi(
  served: () => Promise<AdminBrokers | undefined>,
  whyNotReady: WhyNotReady,
): HttpApi {
  const whenServed =
    (handle: BrokersHandler): Handler =>
    async (request, parameters) => {
      const brokers = await served()
      if (brokers === undefined) return notReadyResponse(whyNotReady())
      return handle(brokers, request, parameters).catch((error: unknown) => {
        throw explained(error)
      })
    }
  return {
    name: 'the admin port',
    routes: [
      ...probeRoutes(whyNotReady),
      ...routes.map(([method, path, handle]): Route<Handler> => [method, path, whenServed(handle)]),
    ],
    errorResponse: ({ status, message }) => json(status, { error: message }),
  }
}

function forBroker(handle: AdminHandler): BrokersHandler {
  return async (brokers, request, { broker: id, name = '' }) => {
    const result = await handle({
      broker: id === undefined ? brokers.main : brokers.find(id),
      snapshots: brokers.snapshots,
      name,
      query: request.query,
      body: await bodyOf(request),
    })
    return typeof result === 'string' ? textResponse(200, result) : json(200, result ?? {})
  }
}

async function bodyOf(request: HttpRequest): Promise<Body> {
  const text = await readText(request)
  if (text.trim() === '') return {}
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    throw new HttpError(400, 'the body is not JSON')
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new HttpError(400, 'the body is not a JSON object')
  }
  return { ...value }
}

function json(status: number, body: unknown): HttpResponse {
  return response(status, 'application/json', `${JSON.stringify(body)}\n`)
}

/** The client can cause any error of the library: a timeout, an unknown name, an invalid option. */
function explained(error: unknown): unknown {
  if (error instanceof HttpError || !(error instanceof Error)) return error
  if (error instanceof RangeError) return new HttpError(400, error.message)
  return new HttpError(error instanceof KafkaError ? 404 : 409, error.message)
}
