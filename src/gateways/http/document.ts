import { once } from '../../base/once.ts'
import { version } from '../../base/version.ts'
import { response } from '../../http/responses.ts'
import * as events from './events/openapi.ts'
import type { GatewayPart } from './gateway.ts'
import * as keys from './keys/openapi.ts'
import * as native from './native/openapi.ts'
import { jsonAnswer } from './openapi-parts.ts'
import * as restProxy from './rest-proxy/openapi.ts'
import * as subscriptions from './subscriptions/openapi.ts'

/** What the `openapi.ts` of each part of the gateway exports. */
interface Description {
  /** The OpenAPI operations, by path and then by method. */
  readonly paths: Readonly<Record<string, Readonly<Record<string, unknown>>>>
  readonly schemas: Readonly<Record<string, unknown>>
}

export const DESCRIPTIONS: readonly Description[] = [native, keys, events, subscriptions, restProxy]

const ERROR = {
  type: 'object',
  required: ['error_code', 'message'],
  properties: {
    error_code: { type: 'integer', description: 'Its first three digits are the status.' },
    message: { type: 'string' },
    currentOffset: {
      type: 'integer',
      format: 'int64',
      description: 'After a conflict: the offset of the last record of the key, or -1 for none.',
    },
  },
}

/** The default response of every operation, since the port or the cluster can refuse any. */
const OTHER_RESPONSES = jsonAnswer('An error.')

/** The answer to `GET /`. It needs no login, and tells nothing about the cluster. */
const FRONT_PAGE = {
  name: 'Ottla HTTP gateway',
  version,
  openapi: 'GET /openapi.json',
  topics: 'GET /topics',
  publish: 'POST /v1/topics/TOPIC/records',
  key: 'GET /v1/topics/TOPIC/keys?key=KEY',
  subscribe: 'GET /v1/topics/TOPIC/events?from=start',
  webhooks: 'GET /v1/subscriptions',
}

export function documentRoutes(): GatewayPart {
  const readable = (value: unknown) =>
    response(200, 'application/json', `${JSON.stringify(value, null, 2)}\n`)
  return {
    routes: [
      ['GET', '/', once(() => readable(FRONT_PAGE))],
      ['GET', '/openapi.json', once(() => readable(openApiDocument()))],
    ],
  }
}

/** Describes all routes of the gateway, in OpenAPI 3.1. */
export function openApiDocument(): object {
  const paths: Record<string, Record<string, unknown>> = {}
  for (const [path, item] of DESCRIPTIONS.flatMap((part) => Object.entries(part.paths))) {
    const entries = Object.entries(item).map(([name, value]) => [name, withOtherResponses(value)])
    paths[path] = { ...paths[path], ...Object.fromEntries(entries) }
  }
  const schemas = DESCRIPTIONS.flatMap((part) => Object.entries(part.schemas))
  return {
    openapi: '3.1.0',
    info: {
      title: 'Ottla HTTP gateway',
      version,
      description:
        'Kafka topics over HTTP. The gateway has the TLS, users, ACLs and quotas of a listener.',
    },
    servers: [{ url: '/' }],
    // The empty alternative is for listeners without SASL.
    security: [{ basic: [] }, { bearer: [] }, {}],
    paths,
    components: {
      securitySchemes: {
        basic: { type: 'http', scheme: 'basic', description: 'A user of SASL PLAIN or SCRAM.' },
        bearer: { type: 'http', scheme: 'bearer', description: 'A token of SASL OAUTHBEARER.' },
      },
      schemas: { Error: ERROR, ...Object.fromEntries(schemas) },
    },
  }
}

/** Adds the default response to an operation. Other members of a path are returned unchanged. */
function withOtherResponses(member: unknown): unknown {
  if (typeof member !== 'object' || member === null || !('responses' in member)) return member
  return { ...member, responses: Object.assign({ default: OTHER_RESPONSES }, member.responses) }
}
