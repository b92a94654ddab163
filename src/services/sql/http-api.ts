import type { KafkaClient } from '../../client/kafka-client.ts'
import type { HttpResponse, Logger } from '../../env/env.ts'
import type { Handler, HttpApi } from '../../http/http-port.ts'
import { type ListenerSecurity, logIn } from '../../http/listener-security.ts'
import { jsonResponse } from '../../http/responses.ts'
import { printPrincipal } from '../../security/principal.ts'
import type { Jobs } from '../jobs/jobs.ts'
import { queryDataFor } from './query-data.ts'
import type { Asker, RequestedTasks } from './requested-tasks.ts'
import { errorData, sqlIn, sqlRefusalFor } from './requests.ts'
import { storedScript } from './stored-script.ts'

export interface SqlApiOptions {
  readonly client: KafkaClient
  readonly security: ListenerSecurity
  readonly tasks: RequestedTasks
  readonly queries: Jobs
  readonly logger: Logger
}

type Handle = (asker: Asker, name: string) => Promise<HttpResponse>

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
  const change = (what: string, handle: Handle) =>
    route(async (asker, query) => {
      const response = await handle(asker, query)
      const user = printPrincipal(asker.user.principal)
      logger.info({ query, user, address: asker.request.remoteAddress }, `sql: ${what} a query`)
      return response
    })
  const showing =
    (verb: 'describe' | 'stop' | 'start'): Handle =>
    async ({ user }, name) =>
      jsonResponse(200, queryDataFor(user, await queries[verb](user, name)))

  const ask: Handle = (asker) => tasks.answer(asker)
  const list: Handle = async ({ user }) =>
    jsonResponse(200, { queries: (await queries.list(user)).map((job) => queryDataFor(user, job)) })
  const create: Handle = async (asker, name) => {
    const { user, request } = asker
    const sql = storedScript((await sqlIn(request)).sql)
    const check = () => tasks.check(asker, sql)
    const wish = { name, definition: { sql }, user, address: request.remoteAddress, check }
    const { isNew, job } = await queries.create(wish)
    return jsonResponse(isNew ? 201 : 200, { ...queryDataFor(user, job), isNew })
  }
  const remove: Handle = async ({ user }, name) => {
    await queries.delete(user, name)
    return { status: 204, headers: {}, body: '' }
  }

  return {
    name: 'the SQL service',
    routes: [
      ['POST', '/sql', route(ask)],
      ['GET', '/queries', route(list)],
      ['GET', '/queries/:name', route(showing('describe'))],
      ['PUT', '/queries/:name', change('create', create)],
      ['POST', '/queries/:name/stop', change('stop', showing('stop'))],
      ['POST', '/queries/:name/start', change('start', showing('start'))],
      ['DELETE', '/queries/:name', change('delete', remove)],
    ],
    errorResponse: (error) => jsonResponse(error.status, errorData(error)),
  }
}
