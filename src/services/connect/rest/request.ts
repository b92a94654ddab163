import { type ExactJson, parseExactJson } from '../../../base/json/exact-json.ts'
import { checkJsonLimits, JsonLimitError } from '../../../base/json/json.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { HttpError } from '../../../http/http-error.ts'
import type { Method } from '../../../http/router.ts'
import type { ServiceContext } from '../../service.ts'
import type { Caller, Connectors } from '../runtime/connectors.ts'

export interface ApiContext {
  readonly connectors: Connectors
  readonly client: KafkaClient
  readonly whyNotReady: ServiceContext['whyNotReady']
}

export interface Request extends ApiContext {
  readonly caller: Caller
  /** The name in the path, which is that of a connector, a plugin or a logger. */
  readonly name: string
  readonly task: string
  readonly query: URLSearchParams
  readonly body: string
  /** Adds fields to the log line of this request. */
  note(fields: object): void
}

export interface Answer {
  readonly status: number
  readonly json?: unknown
  readonly location?: string
}

export type RouteHandler = (request: Request) => Answer | Promise<Answer>

/** A route that changes something has `change`, which describes that for the log. */
export type Route = readonly [method: Method, path: string, handle: RouteHandler, change?: string]

export function ok(json: unknown): Answer {
  return { status: 200, json }
}

export function jsonIn({ body }: Pick<Request, 'body'>): ExactJson {
  if (body.trim() === '') throw new HttpError(400, 'The request needs a body in JSON')
  try {
    checkJsonLimits(body)
    return parseExactJson(body)
  } catch (error) {
    if (error instanceof JsonLimitError) throw new HttpError(400, `The body ${error.message}`)
    throw error instanceof SyntaxError ? new HttpError(400, `The body is ${error.message}`) : error
  }
}

export function isSet({ query }: Request, name: string): boolean {
  return query.get(name)?.toLowerCase() === 'true'
}
