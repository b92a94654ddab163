import type { HttpResponse, Logger } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import type { Handler, HttpApi } from '../../../http/http-port.ts'
import { ANYBODY, type ListenerSecurity, logIn } from '../../../http/listener-security.ts'
import { readText } from '../../../http/request-body.ts'
import { jsonResponse, withHeaders } from '../../../http/responses.ts'
import { Router } from '../../../http/router.ts'
import { printPrincipal } from '../../../security/principal.ts'
import { JobError } from '../../jobs/messages.ts'
import { refusalFor } from '../../refusals.ts'
import type { LocalCall } from '../../service.ts'
import { ConnectError } from '../errors.ts'
import { shortenText } from '../plugins/values.ts'
import { ConfigShapeError } from './config-json.ts'
import { CONFIG_ROUTES } from './config-routes.ts'
import type { Answer, ApiContext, Request, Route, RouteHandler } from './request.ts'
import { STATE_ROUTES } from './state-routes.ts'
import { health, WORKER_ROUTES } from './worker-routes.ts'

const ROUTES = [...WORKER_ROUTES, ...CONFIG_ROUTES, ...STATE_ROUTES]
const STATUSES = { invalid: 400, denied: 403, limit: 429, unavailable: 503 } as const

/** The REST API of Kafka Connect. Unlike there, a client's mistake never gets the status 500. */
export function connectApi(
  worker: ApiContext,
  security: ListenerSecurity,
  logger: Logger,
): HttpApi {
  const handlerOf =
    ([method, , handle, change]: Route): Handler =>
    async (request, { name = '', task = '' }) => {
      const user = await logIn(security, request, 'KafkaConnect')
      const { query, remoteAddress: address } = request
      const body = method === 'GET' ? '' : await readText(request)
      const fields = { name: shortenText(name), user: printPrincipal(user.principal), address }
      const note = (more: object) => void Object.assign(fields, more)
      const caller = { user, address }
      const answer = await answered(handle, { caller, name, task, query, body, note, ...worker })
      if (change !== undefined) {
        const { status } = answer
        logger.info({ ...fields, status }, `connect: ${status < 400 ? '' : 'failed to '}${change}`)
      }
      return responseOf(answer)
    }
  return {
    name: 'the Connect service',
    routes: [
      ['GET', '/health', async () => responseOf(await health(worker))],
      ...ROUTES.map((row) => [row[0], row[1], handlerOf(row)] as const),
    ],
    errorResponse: (error) => responseOf(answerFor(error)),
  }
}

export function localCall(worker: ApiContext): LocalCall {
  const router = new Router(ROUTES.map(([method, path, handle]) => [method, path, handle] as const))
  return (method, target, json) => {
    const [path = '', search] = target.split('?')
    const { handler, parameters } = router.match(method, path)
    return answered(handler, {
      caller: { user: ANYBODY, address: '127.0.0.1' },
      name: parameters['name'] ?? '',
      task: parameters['task'] ?? '',
      query: new URLSearchParams(search),
      body: JSON.stringify(json) ?? '',
      note: () => undefined,
      ...worker,
    })
  }
}

async function answered(handle: RouteHandler, request: Request): Promise<Answer> {
  try {
    return await handle({ ...request, name: request.name.trim() })
  } catch (error) {
    const refusal = connectRefusalFor(error)
    if (refusal === undefined) throw error
    return answerFor(refusal)
  }
}

/** Returns the HTTP error for an expected failure, or undefined if the error is a bug. */
export function connectRefusalFor(error: unknown): HttpError | undefined {
  if (error instanceof ConfigShapeError) return new HttpError(400, error.message)
  if (error instanceof JobError) return new HttpError(STATUSES[error.failure.kind], error.message)
  return error instanceof ConnectError ? new HttpError(409, error.message) : refusalFor(error)
}

function answerFor({ status, message }: HttpError): Answer {
  return { status, json: { error_code: status, message } }
}

function responseOf({ status, json, location }: Answer): HttpResponse {
  if (json === undefined) return { status, headers: {}, body: '' }
  return withHeaders(jsonResponse(status, json), location === undefined ? {} : { location })
}
