import type { HttpRequest, HttpResponse } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import type { Handler } from '../../../http/http-port.ts'
import { logIn, whenLoginEnds } from '../../../http/listener-security.ts'
import { readText } from '../../../http/request-body.ts'
import { jsonResponse, withHeaders } from '../../../http/responses.ts'
import type { Route } from '../../../http/router.ts'
import { checkMayRead } from '../access.ts'
import { errorResponse } from '../errors.ts'
import { type Gateway, type GatewayPart, REALM } from '../gateway.ts'
import { logInCaller } from './caller.ts'
import { eventStream } from './event-stream.ts'
import { Hub } from './hub.ts'
import { checkFields, parseMessage } from './messages.ts'
import { ACTIONS, type Action, FIELDS_OF, settle } from './settlements.ts'
import { SocketSession } from './socket-session.ts'

/** A record of the default `max.message.bytes` fits, also in Base64. */
const MAX_MESSAGE_BYTES = 2 * 1024 * 1024

export function eventRoutes(gateway: Gateway): GatewayPart {
  const hub = new Hub(gateway)
  return {
    routes: [
      [
        'GET',
        '/v1/topics/:topic/events',
        (request, { topic = '' }) => eventStream(hub, request, topic),
      ],
      ['GET', '/v1/websocket', (request) => webSocket(hub, request)],
      ...ACTIONS.map((action) => settlementRoute(hub, action)),
    ],
    restored: () => hub.failAll('the data of the broker has been replaced'),
    close: () => hub.close(),
  }
}

async function webSocket(hub: Hub, request: HttpRequest): Promise<HttpResponse> {
  const caller = await logInCaller(hub.gateway.security, request)
  request.onClose(hub.subscriberLimit.take(caller))
  const refusal = errorResponse(new HttpError(426, 'this is the address of a WebSocket'))
  return {
    ...withHeaders(refusal, { upgrade: 'websocket' }),
    webSocket: {
      maxMessageBytes: MAX_MESSAGE_BYTES,
      open: (socket) => {
        const session = new SocketSession(hub, caller, socket)
        request.onClose(() => session.closed())
        whenLoginEnds(caller.user, request, (error) => session.end(error))
        return session
      },
    },
  }
}

function settlementRoute(hub: Hub, action: Action): Route<Handler> {
  const handler: Handler = async (request, { topic = '', group: groupId = '' }) => {
    const user = await logIn(hub.gateway.security, request, REALM)
    checkMayRead(user, topic, groupId)
    const body = parseMessage(await readText(request), 'the body')
    checkFields(body, FIELDS_OF[action])
    return jsonResponse(200, await settle(hub, user, { topic, groupId }, action, body))
  }
  return ['POST', `/v1/topics/:topic/groups/:group/${action}`, handler]
}
