import type { HttpRequest, HttpResponse, Logger } from '../../env/env.ts'
import { HttpError } from '../../http/http-error.ts'
import type { Handler, HttpApi } from '../../http/http-port.ts'
import { clientName } from '../../http/listener-security.ts'
import { readText } from '../../http/request-body.ts'
import { jsonResponse, response, withHeaders } from '../../http/responses.ts'
import type { PathParameters, Route } from '../../http/router.ts'
import { ANONYMOUS, printPrincipal } from '../../security/principal.ts'
import type { Offers } from '../offers.ts'
import { refusalFor } from '../refusals.ts'
import type { RecordDecoder } from '../schemas/record-decoder.ts'
import type { SchemaEncoder } from '../schemas/schema-encoder.ts'
import type { RequestedTasks } from '../sql/requested-tasks.ts'
import { Body } from './body.ts'
import { type ConsoleLogin, requireLoggedOut } from './console-login.ts'
import { GAPS_HEADER, HIDDEN_HEADER, type ProblemData, type SessionData } from './data.ts'
import { newExportSlots } from './export.ts'
import { tellingHidden } from './hidden-rows.ts'
import { PAGES } from './pages.ts'
import { unescapeDots } from './path-names.ts'
import { loggedOutPage, refusalPage, wantsPage } from './plain-pages.ts'
import type { QueryStores } from './query-stores.ts'
import { type Action, type ConsoleRequest, Download, forLog, type View } from './request.ts'
import type { Sampler } from './sampler.ts'
import { isForeign } from './write-access.ts'

export interface ConsoleOptions {
  /** The console's page, as a single HTML file. */
  readonly page: string
  readonly writes: boolean
  readonly login: ConsoleLogin
  readonly decoder: RecordDecoder
  readonly encoder: SchemaEncoder
  readonly tasks: RequestedTasks
  readonly queryStores: QueryStores
  readonly sampler: Sampler
  readonly offers: Offers | undefined
  readonly whyNotReady: ConsoleRequest['whyNotReady']
  readonly host: string
  readonly peerPorts: readonly string[]
  readonly logger: Pick<Logger, 'info'>
}

/** The limit on a request body leaves room for a record of 1 MiB, which is larger as JSON. */
const MAX_BODY_BYTES = 4 * 1024 * 1024
const MAX_GAPS_BYTES = 1_000
const ONLY_READS = 'the console only reads'
/** These headers forbid frames, in which another site could trick a visitor into clicks. */
const NO_FRAMES = { 'content-security-policy': "frame-ancestors 'none'", 'x-frame-options': 'DENY' }

export const routes: readonly Route<View[1]>[] = PAGES.flatMap(({ views }) =>
  views.map(
    ([path, show, method]) => [method ?? 'GET', `/api/${path}`, tellingHidden(path, show)] as const,
  ),
)

export function consoleApi(options: ConsoleOptions): HttpApi {
  const { page, login, logger, peerPorts, ...parts } = options
  const { writes } = parts
  const shared = { exportSlots: newExportSlots(), ...parts }
  const requestOf = async (request: HttpRequest, parameters: PathParameters) => {
    const caller = await login.of(request)
    return {
      http: request,
      callerName: clientName(caller.user, request),
      name: unescapeDots(parameters['name'] ?? ''),
      parameters,
      query: request.query,
      gaps: [],
      hidden: [],
      ...shared,
      ...caller,
    } satisfies ConsoleRequest
  }
  const showing = (show: View[1]) =>
    handlerOf(async (http, parameters) => {
      const request = await requestOf(http, parameters)
      const data = await show(request)
      const headers = headersOf(request)
      if (Object.keys(headers).length === 0) return data
      return new Download(withHeaders(jsonResponse(200, data ?? {}), headers))
    })
  const acting = (action: Action) =>
    handlerOf(async (request, parameters) => {
      if (!writes) throw new HttpError(405, ONLY_READS, { allow: 'GET' })
      // This comes before the login, or the browser would ask for a password on a foreign page.
      if (isForeign(request))
        throw new HttpError(403, 'only pages of the console may change things')
      return run(action, await requestOf(request, parameters), logger)
    })
  const html = withHeaders(response(200, 'text/html; charset=utf-8', page), writes ? NO_FRAMES : {})
  return {
    name: 'the console',
    routes: [
      ['GET', '/', showing(async () => new Download(html))],
      ['GET', '/logout', logOut],
      ['GET', '/api/session', showing(async (request) => sessionData(request, peerPorts))],
      ...routes.map(([method, path, show]) => [method, path, showing(show)] as const),
      ...PAGES.flatMap(({ actions = [] }) =>
        actions.map((action) => [action[0], `/api/${action[1]}`, acting(action)] as const),
      ),
    ],
    errorResponse: ({ status, message }, request) => {
      const problem = status === 405 && !writes ? ONLY_READS : message
      if (wantsPage(request)) return refusalPage(status, problem)
      return jsonResponse(status, { problem } satisfies ProblemData)
    },
  }
}

function logOut(request: HttpRequest): HttpResponse {
  requireLoggedOut(request)
  return loggedOutPage()
}

/** Returns the headers in which a view says what it lacks. */
function headersOf({ gaps, hidden }: ConsoleRequest): HttpResponse['headers'] {
  const text = Buffer.from(gaps.join(' ')).toString('utf8', 0, MAX_GAPS_BYTES)
  return {
    ...(gaps.length > 0 && { [GAPS_HEADER]: encodeURIComponent(text) }),
    ...(hidden.length > 0 && { [HIDDEN_HEADER]: hidden.join(' ') }),
  }
}

function handlerOf(handle: (...given: Parameters<Handler>) => Promise<unknown>): Handler {
  return async (...given): Promise<HttpResponse> => {
    try {
      const result = await handle(...given)
      return result instanceof Download ? result.response : jsonResponse(200, result ?? {})
    } catch (error) {
      throw refusalFor(error) ?? error
    }
  }
}

/** Runs an action and logs it. A failure is logged too, since a part may have been done. */
async function run(
  [, , what, act]: Action,
  request: ConsoleRequest,
  logger: ConsoleOptions['logger'],
): Promise<unknown> {
  const { http } = request
  const fields = { user: printPrincipal(request.user.principal), address: http.remoteAddress }
  const note = (more: object) => void Object.assign(fields, more)
  for (const [name, text] of Object.entries(request.parameters))
    note({ [name]: forLog(unescapeDots(text)) })
  try {
    if (request.whyReadOnly !== undefined) throw new HttpError(403, request.whyReadOnly)
    const body = Body.of(await readText(http, MAX_BODY_BYTES))
    const result = await act({ body, note, ...request })
    logger.info(fields, `console: ${what}`)
    return result
  } catch (error) {
    logger.info(
      { ...fields, status: refusalFor(error)?.status ?? 500 },
      `console: failed to ${what}`,
    )
    throw error
  }
}

function sessionData(
  { user, whyReadOnly, writes, offers, http }: ConsoleRequest,
  peerPorts: readonly string[],
): SessionData {
  const { name } = user.principal
  const hasPassword = /^basic /i.test(http.header('authorization') ?? '')
  const reason = writes ? whyReadOnly : 'it was started without --write'
  return {
    pages: PAGES.map(({ name, title, service, worksAlone }) => ({
      name,
      title,
      ...(service && !(offers ? offers[service] : worksAlone) && { isOff: true }),
    })),
    peerPorts,
    ...(offers === undefined ? {} : { services: Object.keys(offers) }),
    ...(name === ANONYMOUS.name ? {} : { user: name }),
    ...(name !== ANONYMOUS.name && hasPassword && { canLogOut: true }),
    ...(reason === undefined ? {} : { whyReadOnly: reason }),
  }
}
