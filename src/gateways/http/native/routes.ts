import { once } from '../../../base/once.ts'
import { version } from '../../../base/version.ts'
import { requireKeyIndex } from '../../../client/keys.ts'
import type { Handler } from '../../../http/http-port.ts'
import { logIn } from '../../../http/listener-security.ts'
import { response } from '../../../http/responses.ts'
import type { SchemaEncoder } from '../../../services/schemas/schema-encoder.ts'
import { openApiDocument } from '../document.ts'
import { checkName } from '../events/options.ts'
import { type Gateway, type GatewayPart, REALM } from '../gateway.ts'
import { keyRoutes } from '../keys/routes.ts'
import { checkMayPublish, publish, refusalOfTopic } from '../publish.ts'
import { completed, recordsOfBody } from './body-records.ts'
import { expectedOffsetIn, expecting } from './expected-offset.ts'
import { inTurns } from './in-turns.ts'
import { receipt } from './receipt.ts'
import { NO_OPTIONS, recordOptionsOf } from './record-options.ts'
import { encodedRecords } from './schema-records.ts'

/** For a person who opens the address. It needs no login, and tells nothing of the cluster. */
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

/** Publishing, reading by key, and the description of the gateway. */
export function nativeRoutes(gateway: Gateway): GatewayPart {
  const encoder = gateway.context.schemas.encoder()
  const readable = (value: unknown) =>
    response(200, 'application/json', `${JSON.stringify(value, null, 2)}\n`)
  return {
    routes: [
      ['POST', '/v1/topics/:topic/records', postRecords(gateway, encoder)],
      ...keyRoutes(gateway, encoder),
      ['GET', '/', once(() => readable(FRONT_PAGE))],
      ['GET', '/openapi.json', once(() => readable(openApiDocument()))],
    ],
  }
}

function postRecords(gateway: Gateway, encoder: SchemaEncoder): Handler {
  const maxBytes = gateway.context.config.get('ottla.http.max.body.bytes')
  const { clock } = gateway.client.world
  return async (request, { topic = '' }) => {
    const user = await logIn(gateway.security, request, REALM)
    checkMayPublish(user, topic)
    const options = recordOptionsOf(request.query)
    const expectedOffset = expectedOffsetIn(request)
    return gateway.bodies.with(request, user, async (body) => {
      let { records, placeOf } = await inTurns(clock, recordsOfBody(request, body, options))
      if (options !== NO_OPTIONS) {
        records = await inTurns(clock, completed(records, options, 4 * maxBytes))
      }
      if (options.keySchema !== undefined || options.valueSchema !== undefined) {
        records = await encodedRecords(
          encoder,
          { request, user, clock },
          { records, placeOf },
          options,
        )
      }
      if (expectedOffset !== undefined) {
        checkName('topic', topic)
        await requireKeyIndex(gateway.client, topic).catch((error: unknown) => {
          throw refusalOfTopic(error)
        })
        records = await inTurns(clock, expecting(expectedOffset, records, placeOf))
      }
      const outcomes = await publish(gateway, user, topic, records)
      return inTurns(clock, receipt(topic, outcomes, placeOf))
    })
  }
}
