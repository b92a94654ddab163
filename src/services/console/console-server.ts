import { ErrorCode } from '#protocol'
import { reachableHostPort } from '../../base/host-port.ts'
import { BrokerError } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { NetworkError } from '../../env/env.ts'
import {
  type HttpRequest,
  type HttpResponse,
  type HttpServer,
  serveHttp,
} from '../../env/node/http-server.ts'
import type { ProblemData } from './data.ts'
import type { ToJson } from './fields.ts'
import { groupDetails, groupsData } from './groups.ts'
import { recordsData } from './records.ts'
import { RequestProblem } from './request-problem.ts'
import { clusterData, topicDetails, topicsData } from './topics.ts'

export interface ConsoleOptions {
  readonly cluster: KafkaClient
  /** Decodes records that have a schema. */
  readonly toJson: ToJson
  readonly host: string
  /** 0 for any free port. */
  readonly port: number
  /** The page, a single HTML file. */
  readonly page: string
  /** Called for a failure that only a bug can cause. */
  readonly failed: (error: unknown) => void
}

interface Question {
  readonly cluster: KafkaClient
  /** The name in the path; empty if there is none. */
  readonly name: string
  readonly query: URLSearchParams
  readonly toJson: ToJson
}

type Route = readonly [path: RegExp, response: (question: Question) => Promise<unknown>]

const routes: readonly Route[] = [
  [/^\/api\/cluster$/, ({ cluster }) => clusterData(cluster)],
  [/^\/api\/topics$/, ({ cluster }) => topicsData(cluster)],
  [/^\/api\/topics\/([^/]+)$/, ({ cluster, name }) => topicDetails(cluster, name)],
  [
    /^\/api\/topics\/([^/]+)\/records$/,
    ({ cluster, name, query, toJson }) => recordsData(cluster, name, query, toJson),
  ],
  [/^\/api\/groups$/, ({ cluster }) => groupsData(cluster)],
  [/^\/api\/groups\/([^/]+)$/, ({ cluster, name }) => groupDetails(cluster, name)],
]

/**
 * Serves the console: a page, and what it shows of the cluster, as JSON. It changes nothing in the
 * cluster.
 */
export class ConsoleServer {
  readonly url: string
  readonly #http: HttpServer

  /** Rejects with `NetworkError` if the port is not available. */
  static async open(options: ConsoleOptions): Promise<ConsoleServer> {
    const { host, port, failed } = options
    const http = await serveHttp(host, port, (request) => respond(options, request), failed)
    return new ConsoleServer(`http://${reachableHostPort(host, http.port)}`, http)
  }

  private constructor(url: string, http: HttpServer) {
    this.url = url
    this.#http = http
  }

  close(): Promise<void> {
    return this.#http.close()
  }
}

async function respond(options: ConsoleOptions, request: HttpRequest): Promise<HttpResponse> {
  const { cluster, host, page, toJson, failed } = options
  if (isLocal(host) && !isLocal(nameIn(request.host))) {
    return problem(421, `this console only answers to localhost, not to ${request.host}`)
  }
  if (request.method !== 'GET') return problem(405, 'the console only reads')
  if (request.path === '/') {
    return { status: 200, contentType: 'text/html; charset=utf-8', body: page }
  }
  const [path, response] = routes.find(([pattern]) => pattern.test(request.path)) ?? []
  if (path === undefined || response === undefined) return problem(404, 'there is nothing here')
  try {
    const [, part = ''] = path.exec(request.path) ?? []
    const name = decoded(part)
    return json(200, await response({ cluster, name, query: request.query, toJson }))
  } catch (error) {
    if (error instanceof RequestProblem) return problem(error.status, error.message)
    if (error instanceof BrokerError) return problem(statusOf(error), error.message)
    if (error instanceof NetworkError) return problem(503, error.message)
    failed(error)
    return problem(500, 'The console has failed. Its output says why.')
  }
}

/**
 * A page from elsewhere can give its own host name the address 127.0.0.1, and would then read this
 * server as its own (DNS rebinding). A browser still sends that name.
 */
function isLocal(name: string): boolean {
  return /^(localhost|(.+\.)localhost|127(\.\d+){3}|\[?::1\]?)$/.test(name)
}

function nameIn(host: string): string {
  return host.replace(/:\d+$/, '')
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    throw new RequestProblem(400, `"${part}" is not a valid part of a path`)
  }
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
  return json(status, { problem: message } satisfies ProblemData)
}

function json(status: number, data: unknown): HttpResponse {
  return { status, contentType: 'application/json', body: JSON.stringify(data) }
}
