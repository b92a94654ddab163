import { type KeyPage, KeyReader } from '../../../client/keys.ts'
import type { HttpRequest } from '../../../env/env.ts'
import type { Handler } from '../../../http/http-port.ts'
import { logIn } from '../../../http/listener-security.ts'
import { response, withHeaders } from '../../../http/responses.ts'
import { shownKey } from '../../../services/input/key-encodings.ts'
import { eventJson } from '../../../services/push/event-json.ts'
import { charge, checkMayRead } from '../access.ts'
import { CodedError, entityTag, errorBody } from '../errors.ts'
import { type Gateway, type GatewayPart, REALM } from '../gateway.ts'
import { NO_OPTIONS } from '../native/record-options.ts'
import { encodedRecords } from '../native/schema-records.ts'
import { checkName } from '../parameters.ts'
import { refusalOfTopic } from '../publish.ts'
import { type KeyOptions, keyOptionsOf } from './key-options.ts'

const NO_SUCH_KEY = 40410

export function keyRoutes(gateway: Gateway): GatewayPart {
  const { client, security } = gateway
  const encoder = gateway.context.schemas.encoder()
  const reader = new KeyReader(client)
  const handler: Handler = async (request, { topic = '', key: inPath }) => {
    const user = await logIn(security, request, REALM)
    checkMayRead(user, topic)
    checkName('topic', topic)
    const options = keyOptionsOf(inPath, request.query)
    let { key } = options
    if (options.keySchema !== undefined) {
      const caller = { request, user, clock: client.world.clock }
      const body = { records: [{ key, value: null }], placeOf: () => 'the address' }
      const schemas = { ...NO_OPTIONS, keySchema: options.keySchema }
      key = (await encodedRecords(encoder, caller, body, schemas))[0]?.key ?? key
    }
    const page = await reader.read(topic, key, options.selection).catch((error: unknown) => {
      throw refusalOfTopic(error)
    })
    const { status, json } = answerOf(request, topic, options, page)
    charge({ gateway, user }, 'reading', (quota) => quota.fetched(Buffer.byteLength(json)))
    return withHeaders(response(status, 'application/json', json), entityTag(page.expectedOffset))
  }
  return {
    routes: [
      ['GET', '/v1/topics/:topic/keys', handler],
      ['GET', '/v1/topics/:topic/keys/*key', handler],
    ],
  }
}

function answerOf(
  request: HttpRequest,
  topic: string,
  { key, isHistory, selection }: KeyOptions,
  { partition, records, expectedOffset, next }: KeyPage,
): { readonly status: number; readonly json: string } {
  const [first] = records
  const isRange = selection.fromOffset !== undefined || selection.beforeOffset !== undefined
  if (isHistory && (first !== undefined || isRange)) {
    const head = { topic, partition, expectedOffset, next: next ? addressOf(request, next) : null }
    const list = records.map(eventJson).join()
    return { status: 200, json: `${JSON.stringify(head).slice(0, -1)},"records":[${list}]}` }
  }
  if (first !== undefined && first.value !== null) {
    return { status: 200, json: `{"expectedOffset":${expectedOffset},${eventJson(first).slice(1)}` }
  }
  const when = selection.asOfMs === undefined ? '' : ' as of that time'
  const why = first === undefined ? '' : `: it was deleted at offset ${first.offset}`
  const error = new CodedError(NO_SUCH_KEY, `${topic} has no key ${shownKey(key)}${when}${why}`)
  return { status: 404, json: JSON.stringify({ ...errorBody(error), expectedOffset }) }
}

function addressOf({ path, query }: HttpRequest, next: NonNullable<KeyPage['next']>): string {
  const changed = new URLSearchParams(query)
  if (next.oldestFirst) changed.set('from', String(next.fromOffset))
  else changed.set('before', String(next.beforeOffset))
  return `${path}?${changed}`
}
