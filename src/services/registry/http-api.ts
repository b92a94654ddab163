import { isObject, type JsonObject } from '../../base/json/json.ts'
import { BrokerError } from '../../client/broker-error.ts'
import { type Clock, type HttpRequest, type HttpResponse, NetworkError } from '../../env/env.ts'
import { othersTurn } from '../../env/pause.ts'
import { HttpError } from '../../http/http-error.ts'
import type { HttpApi } from '../../http/http-port.ts'
import { clientName, type ListenerSecurity, logIn } from '../../http/listener-security.ts'
import { jsonOfBody, readText } from '../../http/request-body.ts'
import { response } from '../../http/responses.ts'
import type { PathParameters, Route } from '../../http/router.ts'
import { RegistryError, RegistryErrorCode } from '../schemas/registry-error.ts'
import { SubjectRights } from '../schemas/subject-rights.ts'
import { contextNamed, qualifySubject } from '../schemas/subjects.ts'
import { mustBeSupported } from './http-fields.ts'
import type { Registry } from './registry.ts'
import { RawText, type RegistryHandler, type RegistryInfo, routes } from './routes.ts'

const CONTENT_TYPE = 'application/vnd.schemaregistry.v1+json'
/** The messages of Confluent's registry for these statuses. */
const MESSAGES: ReadonlyMap<number, string> = new Map([
  [404, 'HTTP 404 Not Found'],
  [405, 'HTTP 405 Method Not Allowed'],
])

/** A list is sent in parts of this size, and the event loop runs other work in between. */
const PART_CHARACTERS = 256 * 1024

/** Serves the routes with the media type and the errors of Confluent's registry. */
export function registryApi(
  registry: Registry,
  info: RegistryInfo,
  security: ListenerSecurity,
  clock: Clock,
): HttpApi {
  const respond = async (
    route: Route<RegistryHandler>,
    request: HttpRequest,
    path: PathParameters,
  ) => {
    const user = await logIn(security, request, 'schema-registry')
    const use = isChange(route) ? 'WRITE' : 'READ'
    const rights = new SubjectRights(user, info.topic)
    if (!rights.maySome(use)) throw new HttpError(403, 'Forbidden')
    const [, , handle] = route
    const { query } = request
    try {
      mustBeSupported(query)
      const body = parsed(await readText(request))
      const context = contextNamed(path['context'] ?? '')
      const subject = qualifySubject(path['subject'] ?? '', context)
      const client = clientName(user, request)
      // The other routes find schemas in any subject, and check those that they have found.
      const hasScope = use === 'WRITE' || /:subject|\/(config|mode)$/.test(route[1])
      if (hasScope) await registry.guard.check(rights, use, subject, body)
      const result = await handle({
        registry,
        info,
        path,
        context,
        subject,
        query,
        body,
        client,
        rights,
      })
      if (result === undefined) return { status: 204, headers: {}, body: '' }
      return Array.isArray(result) ? listResponse(result, clock) : reply(200, result)
    } catch (error) {
      if (error instanceof RegistryError) return failure(error.code, error.message, error.status)
      if (!(error instanceof BrokerError || error instanceof NetworkError)) throw error
      return failure(RegistryErrorCode.STORE_FAILED, `The cluster: ${error.message}`, 500)
    }
  }
  return {
    name: 'the schema registry',
    routes: routes.map((route) => [
      route[0],
      route[1],
      (request, parameters) => respond(route, request, parameters),
    ]),
    errorResponse: ({ status, message }) => failure(status, MESSAGES.get(status) ?? message),
  }
}

/**
 * Whether the route could change schemas or settings. Schemas are looked up and compared with POST.
 */
function isChange([method, path]: Route<RegistryHandler>): boolean {
  if (method !== 'POST') return method !== 'GET'
  return path.includes('/versions') && !path.includes('/compatibility/')
}

function parsed(body: string): JsonObject {
  if (body === '') return {}
  const json = jsonOfBody(body)
  if (isObject(json)) return json
  throw new HttpError(400, 'The body of the request is not a JSON object')
}

function listResponse(list: readonly unknown[], clock: Clock): HttpResponse {
  let at = 0
  const nextPart = () => {
    let part = at === 0 ? '[' : ''
    for (; at < list.length && part.length < PART_CHARACTERS; at++) {
      part += (at === 0 ? '' : ',') + JSON.stringify(list[at])
    }
    return at < list.length ? part : `${part}]`
  }
  const first = nextPart()
  async function* parts(): AsyncGenerator<string> {
    yield first
    while (at < list.length) {
      await othersTurn(clock)
      yield nextPart()
    }
  }
  return response(200, CONTENT_TYPE, at < list.length ? parts() : first)
}

function reply(status: number, value: unknown): HttpResponse {
  const body = value instanceof RawText ? value.text : JSON.stringify(value)
  return response(status, CONTENT_TYPE, body)
}

function failure(code: number, message: string, status = code): HttpResponse {
  return reply(status, { error_code: code, message })
}
