import { KafkaError } from '#protocol'
import {
  type ExactJson,
  exactText,
  isExactObject,
  isList,
  JsonNumber,
  parseExactJson,
} from '../../base/json/exact-json.ts'
import { isObject, MAX_VALUES } from '../../base/json/json.ts'
import { didYouMean } from '../../base/nearest.ts'
import { once } from '../../base/once.ts'
import type { HttpRequest, HttpResponse } from '../../env/env.ts'
import { notReadyResponse } from '../../http/health.ts'
import { HttpError } from '../../http/http-error.ts'
import type { Handler, HttpApi } from '../../http/http-port.ts'
import { jsonOfBody, readText } from '../../http/request-body.ts'
import { response, textResponse } from '../../http/responses.ts'
import type { PathParameters, Route } from '../../http/router.ts'
import { probeRoutes, type WhyNotReady } from '../../launch/probes.ts'
import { checkOptions } from '../options/checked-options.ts'
import { jsonTextIn } from '../records/json-text.ts'
import { HEAP_BYTES, heapRoom } from '../view/heap-room.ts'
import { type AdminBrokers, NEW_BROKER } from './admin-brokers.ts'
import { type AdminRequest, type AdminRoute, brokerRoutes } from './admin-routes.ts'

type Input = Pick<AdminRequest<object>, 'given' | 'exact'>

interface PortRoute extends Omit<AdminRoute, 'handle'> {
  handle(brokers: AdminBrokers, input: Input, parameters: PathParameters): Promise<HttpResponse>
}

const BROKERS = '/v1/test/brokers'
const ONE_BROKER = `${BROKERS}/:broker`
/** A longer path gets no suggestion, since the search costs the square of its length. */
const MAX_SUGGESTED_LENGTH = 300
/** The fields besides records that may have numbers of 64 bits. */
const SETTINGS = ['topics', 'properties', 'keySchema', 'valueSchema']

export const adminRoutes: readonly PortRoute[] = [
  {
    method: 'GET',
    path: BROKERS,
    fields: {},
    handle: async (brokers) => json(200, brokers.list()),
  },
  {
    method: 'POST',
    path: BROKERS,
    fields: NEW_BROKER,
    handle: async (brokers, { given }) => json(201, await brokers.add(given)),
  },
  {
    method: 'DELETE',
    path: ONE_BROKER,
    fields: {},
    async handle(brokers, _input, { broker = '' }) {
      await brokers.remove(broker)
      return json(200, {})
    },
  },
  ...['/v1/test', ONE_BROKER].flatMap((prefix) => brokerRoutes.map((it) => forBroker(prefix, it))),
]

/**
 * Returns the HTTP API with the embedded broker's functions, for tests in any language, and the
 * health probes. `served` resolves to undefined when the node stops, and rejects for a forbidden
 * caller.
 */
export function adminApi(
  served: (request: HttpRequest) => Promise<AdminBrokers | undefined>,
  whyNotReady: WhyNotReady,
): HttpApi {
  const whenServed =
    (route: PortRoute): Handler =>
    async (request, parameters) => {
      const brokers = await served(request)
      if (brokers === undefined) return notReadyResponse(whyNotReady())
      try {
        return await route.handle(brokers, await inputOf(request, route), parameters)
      } catch (error) {
        throw explained(error)
      }
    }
  return {
    name: 'the admin port',
    routes: [
      ...probeRoutes(whyNotReady),
      ['GET', '/openapi.json', described],
      ...adminRoutes.map((route): Route<Handler> => [route.method, route.path, whenServed(route)]),
    ],
    errorResponse: ({ status, message }, { path }) =>
      json(status, { error: status === 404 ? message + nearestPath(path) : message }),
  }
}

async function described(): Promise<HttpResponse> {
  const { adminDocument } = await import('./admin-openapi.ts')
  return json(200, adminDocument(adminRoutes))
}

/** Reports whether a request only waits, for records or for consumers. */
export function isWait({ method, path }: HttpRequest): boolean {
  return method === 'POST' && (path.endsWith('/wait') || path.endsWith('/caught-up'))
}

function forBroker(prefix: string, { path, handle, ...route }: AdminRoute): PortRoute {
  return {
    ...route,
    path: prefix + path,
    async handle(brokers, input, { broker: id, name = '' }) {
      const broker = id === undefined ? brokers.main : brokers.find(id)
      const result = await handle({ broker, snapshots: brokers.snapshots, name, ...input })
      return typeof result === 'string' ? textResponse(200, result) : json(200, result ?? {})
    },
  }
}

/** Returns the checked query of a GET, or body of any other request. Refuses the other part. */
async function inputOf(request: HttpRequest, route: PortRoute): Promise<Input> {
  const { method, path, fields } = route
  const text = (await readText(request, route.limits?.bytes)).trim() || '{}'
  const [query, body] = [Object.fromEntries(request.query), bodyOf(text, route)]
  const call = `${method} ${path}`
  const [given, other] = method === 'GET' ? [query, body] : [body, query]
  if (Object.keys(other).length > 0) {
    throw new HttpError(400, `${call} takes no ${method === 'GET' ? 'body' : 'query'}`)
  }
  checkOptions(call, given, fields)
  const exact = once(() => Object(parseExactJson(text)))
  for (const name of SETTINGS.filter((it) => it in given)) {
    Reflect.set(given, name, withAllDigits(exact()[name], name))
  }
  return { given, exact }
}

/** Returns plain JSON in which a schema, and a number that JavaScript would round, are texts. */
function withAllDigits(json: ExactJson, name = ''): unknown {
  if (name === 'schema' && typeof json !== 'string') return exactText(json)
  if (json instanceof JsonNumber)
    return /^-?\d{16,}$/.test(json.text) ? json.text : Number(json.text)
  if (isList(json)) return json.map((item) => withAllDigits(item))
  if (!isExactObject(json)) return json
  return Object.fromEntries(Object.entries(json).map(([key, it]) => [key, withAllDigits(it, key)]))
}

function bodyOf(text: string, { limits }: PortRoute): object {
  const fitting = Math.floor(heapRoom() / HEAP_BYTES.jsonValue)
  const value = jsonOfBody(text, Math.min(limits?.values ?? MAX_VALUES, fitting))
  if (value === undefined) throw new HttpError(400, 'the body is not JSON')
  if (!isObject(value)) throw new HttpError(400, 'the body is not a JSON object')
  // Null fields are dropped, since many languages write null for a field that is not set.
  return Object.fromEntries(Object.entries(value).filter(([, field]) => field !== null))
}

/** Returns a "did you mean" hint for a path that no route has, or an empty text. */
function nearestPath(path: string): string {
  if (path.length > MAX_SUGGESTED_LENGTH) return ''
  const segments = path.split('/')
  const filled = (pattern: string, index: number) =>
    pattern.startsWith(':') ? (segments[index] ?? pattern) : pattern
  const paths = adminRoutes.map((route) => route.path.split('/').map(filled).join('/'))
  return paths.includes(path) ? '' : didYouMean(path, paths)
}

function json(status: number, body: unknown): HttpResponse {
  return response(status, 'application/json', `${jsonTextIn(body) ?? JSON.stringify(body)}\n`)
}

/** Maps errors of the test API to 4xx statuses, since the HTTP client can cause any of them. */
function explained(error: unknown): unknown {
  if (error instanceof HttpError || !(error instanceof Error)) return error
  const isSlip = [RangeError, TypeError, SyntaxError].some((type) => error instanceof type)
  if (isSlip) return new HttpError(400, error.message)
  return new HttpError(error instanceof KafkaError ? 404 : 409, error.message)
}
