import { type IncomingMessage, request } from 'node:http'
import { basic, type Needs } from './callers.ts'
import { type Answer, type Door, filled, type Row, type Visit } from './door.ts'
import type { OpenPort, SecuredNode } from './node.ts'

export interface Options extends Pick<Row, 'without'> {
  /** The path, if the parameters of the route stand for something unusual. */
  readonly at?: string
  /** Another status than 2xx that comes only behind the check of rights. */
  readonly served?: number
  /** How the port says that the topic is missing, if it hides it so. */
  readonly refused?: RegExp
  readonly headers?: Readonly<Record<string, string>>
}

/** The route may have a query. An object as the body is sent as JSON. */
export type HttpRow = readonly [route: string, needs: Needs, body?: unknown, options?: Options]

/** What a parameter of a route stands for, by the segment before it. Default: `$id`. */
const PARAMETERS: Readonly<Record<string, string>> = {
  topics: '$topic',
  assignments: '$topic',
  lags: '$topic',
  clusters: '$cluster',
  partitions: '0',
  records: '0',
  ':partition': '0',
  tasks: '0',
  brokers: '1',
  replicas: '1',
  versions: '1',
  ':name': '1',
}

/** Every port has them. */
const HEALTH_CHECKS = ['GET /livez', 'GET /readyz', 'GET /healthz']

export function portOf(node: SecuredNode, api: string): OpenPort {
  const port = node.httpPorts.find((each) => each.api === api)
  if (port === undefined) throw new Error(`${api} is not open`)
  return port
}

export function headersOf({ caller: { user, browser } }: Visit): Record<string, string> {
  return { ...(user === undefined ? {} : { authorization: basic(user) }), ...browser }
}

/** A port with one operation for each route. */
export class HttpDoor {
  readonly api: string
  readonly #parameters: typeof PARAMETERS

  /** `parameters` adds to `PARAMETERS`. */
  constructor(api: string, parameters: typeof PARAMETERS = {}) {
    this.api = api
    this.#parameters = { ...PARAMETERS, ...parameters }
  }

  with(rows: readonly (HttpRow | Row)[]): Pick<Door, 'api' | 'operations' | 'rows'> {
    return {
      api: this.api,
      operations: (node) => portOf(node, this.api).routes,
      rows: [...this.healthRows(), ...rows.map((row) => ('send' in row ? row : this.row(row)))],
    }
  }

  healthRows(): Row[] {
    const headers = { host: 'balancer.test' }
    return HEALTH_CHECKS.map((route) => this.row([route, 'open', undefined, { headers }]))
  }

  row([route, needs, body, options]: HttpRow): Row {
    const send = (visit: Visit) => this.send(visit, route, body, options)
    return { operation: route.replace(/\?\S*/, ''), needs, without: options?.without, send }
  }

  /** The text of the answer is its status and its body. */
  async send(visit: Visit, route: string, body?: unknown, options: Options = {}): Promise<Answer> {
    const [method = '', pattern = ''] = route.split(' ')
    const path = (options.at ?? pattern)
      .split('/')
      .map((part, at, all) =>
        part.replace(/^[:*]\w+/, () => this.#parameters[all[at - 1] ?? ''] ?? '$id'),
      )
    const text = filled(typeof body === 'string' ? body : (JSON.stringify(body) ?? ''), visit)
    const headers = {
      'content-type': 'application/json',
      'content-length': Buffer.byteLength(text),
      ...headersOf(visit),
      ...options.headers,
    }
    const url = portOf(visit.node, this.api).url + filled(path.join('/'), visit)
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(url, { method, headers }, resolve).on('error', reject).end(text)
    })
    const isEndless = /event-?stream/.test(response.headers['content-type'] ?? '')
    const chunks = isEndless ? [] : await response.toArray()
    if (isEndless) response.destroy()
    return answerOf(response.statusCode ?? 0, Buffer.concat(chunks).toString(), options)
  }
}

/** A 404 is a refusal, since the super user finds the same target. */
export function answerOf(status: number, body: string, options: Options = {}): Answer {
  const text = `${status} ${body}`
  if (options.refused?.test(text)) return { verdict: 'refused', text }
  if (status < 300 || status === options.served) return { verdict: 'served', text }
  if (status === 401) return { verdict: 'not logged in', text }
  return { verdict: status === 403 || status === 404 ? 'refused' : 'failed', text }
}
