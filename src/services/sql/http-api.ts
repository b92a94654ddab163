import type { KafkaClient } from '../../client/kafka-client.ts'
import type { HttpResponse, Logger } from '../../env/env.ts'
import { HttpError } from '../../http/http-error.ts'
import type { Handler, HttpApi } from '../../http/http-port.ts'
import { type ListenerSecurity, logIn } from '../../http/listener-security.ts'
import { jsonResponse } from '../../http/responses.ts'
import { printPrincipal } from '../../security/principal.ts'
import type { Jobs } from '../jobs/jobs.ts'
import { createQuery, replaceQuery } from './query-changes.ts'
import { queryDataFor } from './query-data.ts'
import type { Caller, RequestedTasks } from './requested-tasks.ts'
import { errorData, sqlIn, sqlRefusalFor } from './requests.ts'

export interface SqlApiOptions {
  readonly client: KafkaClient
  readonly security: ListenerSecurity
  readonly tasks: RequestedTasks
  readonly queries: Jobs
  readonly logger: Logger
}

type Handle = (caller: Caller, name: string) => Promise<HttpResponse>

export function sqlApi({ client, security, tasks, queries, logger }: SqlApiOptions): HttpApi {
  const route =
    (handle: Handle): Handler =>
    async (request, { name = '' }) => {
      try {
        const user = await logIn(security, request, 'ottla-sql')
        return await handle({ request, user, client }, name)
      } catch (error) {
        throw sqlRefusalFor(error) ?? error
      }
    }
  const log = ({ user, request }: Caller, query: string, what: string) => {
    const fields = { query, user: printPrincipal(user.principal), address: request.remoteAddress }
    logger.info(fields, `sql: ${what} a query`)
  }
  const change = (what: string, handle: Handle) =>
    route(async (caller, query) => {
      const response = await handle(caller, query)
      log(caller, query, what)
      return response
    })
  const describing =
    (verb: 'describe' | 'stop' | 'start' | 'accept'): Handle =>
    async ({ user }, name) =>
      jsonResponse(200, queryDataFor(user, await queries[verb](user, name)))

  const ask: Handle = (caller) => tasks.answer(caller)
  const list: Handle = async ({ user }) =>
    jsonResponse(200, { queries: (await queries.list(user)).map((job) => queryDataFor(user, job)) })
  const put: Handle = async (caller, name) => {
    const { sql: text, replace } = await sqlIn(caller.request)
    if (replace !== undefined && typeof replace !== 'boolean')
      throw new HttpError(400, 'replace must be true or false')
    const parts = { tasks, queries }
    const { job, ...outcome } = replace
      ? await replaceQuery(parts, caller, name, text)
      : await createQuery(parts, caller, { name, text, replacesFailed: replace === undefined })
    log(caller, name, outcome.isReplaced ? 'replace' : 'create')
    return jsonResponse(outcome.isNew ? 201 : 200, {
      ...queryDataFor(caller.user, job),
      ...outcome,
    })
  }
  const adopt: Handle = async ({ user, request }, name) =>
    jsonResponse(200, queryDataFor(user, await queries.adopt(user, request.remoteAddress, name)))
  const remove: Handle = async ({ user }, name) => {
    await queries.delete(user, name)
    return { status: 204, headers: {}, body: '' }
  }

  return {
    name: 'the SQL service',
    routes: [
      ['POST', '/sql', route(ask)],
      ['GET', '/queries', route(list)],
      ['GET', '/queries/:name', route(describing('describe'))],
      ['PUT', '/queries/:name', route(put)],
      ['POST', '/queries/:name/stop', change('stop', describing('stop'))],
      ['POST', '/queries/:name/start', change('start', describing('start'))],
      ['POST', '/queries/:name/accept', change('accept the notices of', describing('accept'))],
      ['POST', '/queries/:name/adopt', change('adopt', adopt)],
      ['DELETE', '/queries/:name', change('delete', remove)],
    ],
    errorResponse: (error) => jsonResponse(error.status, errorData(error)),
  }
}
