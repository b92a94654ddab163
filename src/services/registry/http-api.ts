import { BrokerError } from '../../client/broker-error.ts'
import { type HttpRequest, type HttpResponse, NetworkError } from '../../env/env.ts'
import { HttpError } from '../../http/http-error.ts'
import type { HttpApi } from '../../http/http-port.ts'
import { type ListenerSecurity, logIn } from '../../http/listener-security.ts'
import { readText } from '../../http/request-body.ts'
import { response } from '../../http/responses.ts'
import type { PathParameters } from '../../http/router.ts'
import { Operation, ResourceType } from '../../security/acls/acl.ts'
import { isObject, type JsonObject, parsedJson } from './json.ts'
import type { Registry } from './registry.ts'
import { RegistryError, RegistryErrorCode } from './registry-error.ts'
import { RawText, type RegistryFacts, type RegistryHandler, routes } from './routes.ts'

const CONTENT_TYPE = 'application/vnd.schemaregistry.v1+json'
/** The words of Confluent's. */
const MESSAGES: ReadonlyMap<number, string> = new Map([
  [404, 'HTTP 404 Not Found'],
  [405, 'HTTP 405 Method Not Allowed'],
])

/** Serves the routes with the media type, the paging and the errors of Confluent's registry. */
export function registryApi(
  registry: Registry,
  facts: RegistryFacts,
  security: ListenerSecurity,
): HttpApi {
  const respond = async (handle: RegistryHandler, request: HttpRequest, inPath: PathParameters) => {
    const user = await logIn(security, request, 'schema-registry')
    const operation = isChange(request) ? Operation.WRITE : Operation.READ
    if (!user.may(operation, ResourceType.TOPIC, facts.topic)) throw new HttpError(403, 'Forbidden')
    const { query } = request
    try {
      const body = parsed(await readText(request))
      const result = await handle({ registry, facts, path: withoutContext(inPath), query, body })
      return reply(200, Array.isArray(result) ? pageOf(result, query) : result)
    } catch (error) {
      if (error instanceof RegistryError) return failure(error.code, error.message, error.status)
      if (!(error instanceof BrokerError || error instanceof NetworkError)) throw error
      return failure(RegistryErrorCode.STORE_FAILED, `The cluster: ${error.message}`, 500)
    }
  }
  return {
    name: 'the schema registry',
    routes: routes.map(([method, path, handle]) => [
      method,
      path,
      (request, parameters) => respond(handle, request, parameters),
    ]),
    errorResponse: ({ status, message }) => failure(status, MESSAGES.get(status) ?? message),
  }
}

/**
 * Whether the request could change schemas or settings. Schemas are looked up and compared with
 * POST.
 */
function isChange({ method, path }: HttpRequest): boolean {
  if (method === 'GET' || method === 'HEAD') return false
  return method !== 'POST' || /^\/subjects\/[^/]+\/versions/.test(path)
}

/** `:.:` before a subject names the default context, which is the only one. */
function withoutContext(parameters: PathParameters): PathParameters {
  const { subject } = parameters
  return subject === undefined
    ? parameters
    : { ...parameters, subject: subject.replace(/^:\.:/, '') }
}

function parsed(body: string): JsonObject {
  if (body === '') return {}
  const json = parsedJson(body)
  if (isObject(json)) return json
  throw new HttpError(400, 'The body of the request is not a JSON object')
}

function pageOf(list: readonly unknown[], query: URLSearchParams): readonly unknown[] {
  const offset = Number(query.get('offset') ?? 0)
  const limit = Number(query.get('limit') ?? -1)
  return limit < 0 ? list.slice(offset) : list.slice(offset, offset + limit)
}

function reply(status: number, value: unknown): HttpResponse {
  const body = value instanceof RawText ? value.text : JSON.stringify(value)
  return response(status, CONTENT_TYPE, body)
}

function failure(code: number, message: string, status = code): HttpResponse {
  return reply(status, { error_code: code, message })
}
