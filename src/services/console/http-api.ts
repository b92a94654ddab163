import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { type HttpRequest, type HttpResponse, NetworkError } from '../../env/env.ts'
import { HttpError } from '../../http/http-error.ts'
import type { HttpApi } from '../../http/http-port.ts'
import {
  clientName,
  type EndUser,
  type ListenerSecurity,
  logIn,
} from '../../http/listener-security.ts'
import { jsonResponse, response } from '../../http/responses.ts'
import type { Route } from '../../http/router.ts'
import { Operation, ResourceType } from '../../security/acls/acl.ts'
import type { RecordDecoder } from '../registry/record-decoder.ts'
import type { ProblemData } from './data.ts'
import { groupDetails, groupsData } from './groups.ts'
import { recordsData } from './records.ts'
import { clusterData, topicDetails, topicsData } from './topics.ts'

interface ConsoleRequest {
  readonly client: KafkaClient
  readonly decoder: RecordDecoder
  /** Sees what a client with this login would. */
  readonly user: EndUser
  /** Tells the clients of the console apart. */
  readonly asker: string
  /** The name in the path; empty if there is none. */
  readonly name: string
  readonly query: URLSearchParams
}

type DataHandler = (request: ConsoleRequest) => Promise<unknown>

const REALM = 'ottla-console'
/** Of the fields of a page. A record may have thousands of headers, and each a long text as JSON. */
const MAX_DECODED = 500
const { READ, DESCRIBE } = Operation
const { TOPIC, GROUP } = ResourceType

export const routes: readonly Route<DataHandler>[] = [
  ['GET', '/api/cluster', ({ client, user }) => clusterData(client, user)],
  ['GET', '/api/topics', ({ client, user }) => topicsData(client, user)],
  [
    'GET',
    '/api/topics/:name',
    ({ client, user, name }) => {
      if (!user.may(DESCRIBE, TOPIC, name)) throw forbidden(`describe the topic ${name}`)
      return topicDetails(client, name, user)
    },
  ],
  ['GET', '/api/topics/:name/records', records],
  ['GET', '/api/groups', ({ client, user }) => groupsData(client, user)],
  [
    'GET',
    '/api/groups/:name',
    ({ client, user, name }) => {
      if (!user.may(DESCRIBE, GROUP, name)) throw forbidden(`describe the group ${name}`)
      return groupDetails(client, name, user)
    },
  ],
]

/** Serves `page`, a single HTML file, and its data as JSON. Changes nothing in the cluster. */
export function consoleApi(
  client: KafkaClient,
  security: ListenerSecurity,
  page: string,
  decoder: RecordDecoder,
): HttpApi {
  const respond = async (handle: DataHandler, request: HttpRequest, name: string) => {
    const user = await logIn(security, request, REALM)
    try {
      const [{ query }, asker] = [request, clientName(user, request)]
      return jsonResponse(200, await handle({ client, decoder, user, asker, name, query }))
    } catch (error) {
      if (error instanceof BrokerError) return problem(statusOf(error), error.message)
      if (error instanceof NetworkError) return problem(503, error.message)
      throw error
    }
  }
  const showPage = async (request: HttpRequest) => {
    await logIn(security, request, REALM)
    return response(200, 'text/html; charset=utf-8', page)
  }
  return {
    name: 'the console',
    routes: [
      ['GET', '/', showPage],
      ...routes.map(([method, path, handle]): HttpApi['routes'][number] => [
        method,
        path,
        (request, { name = '' }) => respond(handle, request, name),
      ]),
    ],
    errorResponse: ({ status, message }) =>
      problem(status, status === 405 ? 'the console only reads' : message),
  }
}

async function records(request: ConsoleRequest): Promise<unknown> {
  const { client, decoder, user, asker, name, query } = request
  if (!user.may(READ, TOPIC, name)) throw forbidden(`read the topic ${name}`)
  let left = user.may(READ, TOPIC, decoder.schemasTopic) ? MAX_DECODED : 0
  const data = await recordsData(client, name, query, async (bytes) =>
    left-- > 0 ? decoder.toJson(bytes, { topic: name, client: asker }) : undefined,
  )
  const bytes = data.records.reduce((sum, { value }) => sum + (value?.bytes ?? 0), 0)
  const quota = user.quota(client.settings.clientId)
  if (quota === undefined || quota.fetched(bytes)) return data
  const seconds = String(Math.ceil(quota.throttleMs / 1_000))
  const reason = `your quota for reading is used up; try again in ${seconds} s`
  throw new HttpError(429, reason, { 'retry-after': seconds })
}

function forbidden(action: string): HttpError {
  return new HttpError(403, `you may not ${action}`)
}

const NOT_FOUND: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.INVALID_TOPIC_EXCEPTION,
  ErrorCode.GROUP_ID_NOT_FOUND,
])

function statusOf({ code }: BrokerError): number {
  return NOT_FOUND.has(code) ? 404 : 503
}

function problem(status: number, message: string): HttpResponse {
  return jsonResponse(status, { problem: message } satisfies ProblemData)
}
