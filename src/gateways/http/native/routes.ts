import { requireKeyIndex } from '../../../client/keys.ts'
import type { Handler } from '../../../http/http-port.ts'
import { logIn } from '../../../http/listener-security.ts'
import { type Gateway, type GatewayPart, REALM } from '../gateway.ts'
import { checkName } from '../parameters.ts'
import { checkMayPublish, publish, refusalOfTopic } from '../publish.ts'
import { applyDefaults, recordsOfBody } from './body-records.ts'
import { addExpectedOffset, expectedOffsetIn } from './expected-offset.ts'
import { inTurns } from './in-turns.ts'
import { receipt } from './receipt.ts'
import { NO_OPTIONS, recordOptionsOf } from './record-options.ts'
import { encodedRecords } from './schema-records.ts'

export function nativeRoutes(gateway: Gateway): GatewayPart {
  return { routes: [['POST', '/v1/topics/:topic/records', postRecords(gateway)]] }
}

function postRecords(gateway: Gateway): Handler {
  const encoder = gateway.context.schemas.encoder()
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
        records = await inTurns(clock, applyDefaults(records, options, 4 * maxBytes))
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
        records = await inTurns(clock, addExpectedOffset(expectedOffset, records, placeOf))
      }
      const outcomes = await publish(gateway, user, topic, records)
      return inTurns(clock, receipt(topic, outcomes, placeOf))
    })
  }
}
