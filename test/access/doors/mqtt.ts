import { once } from 'node:events'
import type { Socket } from 'node:net'
import type { Packet } from 'mqtt-packet'
import { createWebSocketStream, WebSocket } from 'ws'
import { Type } from '../../../src/gateways/mqtt/packets/packets.ts'
import { type ConnectOptions, WireClient } from '../../unit/gateways/mqtt/wire-client.ts'
import { type Needs, passwordOf } from '../callers.ts'
import { type Answer, type Door, type Row, served, type Visit } from '../door.ts'
import { answerOf, HttpDoor, portOf } from '../http.ts'

const port = new HttpDoor('the MQTT gateway')
/** With 401, IoT Hub also says that a right is missing. */
const RIGHT = { refused: /^401 .* needs / }
const ANY = { headers: { 'if-match': '*' }, ...RIGHT }
const TWIN = { properties: { desired: { a: 1 } } }

/** The topics of these rights are those of the hub. A confined user gets nothing but `/hub`. */
export const iotHub: Door = {
  name: 'hub',
  namesAnyTopic: false,
  prepare: (visit) => served(port.send(visit, 'PUT /devices/$id', {})),
  ...port.with([
    // A WebSocket has its login in CONNECT.
    ['GET /', 'open', undefined, { served: 426 }],
    ['GET /*path', 'open', undefined, { served: 426 }],
    ['GET /hub', 'login'],
    ['GET /devices', 'cluster', undefined, RIGHT],
    ['GET /devices/:id', 'cluster', undefined, RIGHT],
    ['PUT /devices/:id', 'cluster', {}, ANY],
    ['POST /devices/:id/messages/deviceBound', 'topic', 'a', RIGHT],
    ['POST /devices/:id/messages/devicebound', 'topic', 'a', RIGHT],
    ['GET /twins/:id', 'read', undefined, RIGHT],
    ['PATCH /twins/:id', 'topic', TWIN, RIGHT],
    ['PUT /twins/:id', 'topic', TWIN, RIGHT],
    // The device is not online.
    ['POST /twins/:id/methods', 'topic', { methodName: 'a' }, { served: 404, ...RIGHT }],
    ['POST /devices/:id/adopt', 'cluster', undefined, RIGHT],
    ['DELETE /devices/:id', 'cluster', undefined, ANY],
  ]),
}

type Exchange = (client: WireClient, visit: Visit) => Promise<unknown>
type MqttRow = readonly [
  packet: string,
  Needs,
  Exchange,
  connect?: (visit: Visit) => ConnectOptions,
]

const NOT_AUTHORIZED = 0x87
const BAD_PASSWORD = 0x86
const PROTOCOL_ERROR = 0x82
/** The topic of a device that no caller is. */
const OTHER = 'devices/other/a'

const nothing: Exchange = async () => 0
/** Each user has client ids of its own. */
const resumed: Exchange = async ({ connack }) => (connack?.sessionPresent ? 0 : NOT_AUTHORIZED)
const own = ({ caller }: Visit) => `devices/${caller.user}/a`
const will = (topic: string) => ({ will: { topic, payload: Buffer.from('a') } })
const subscribe = async (client: WireClient, filter: string) => (await client.subscribe(filter))[0]
/** For a packet that concerns only the session of its sender. Without a login it has none. */
const answered =
  (packet: Packet | Buffer): Exchange =>
  async (client) => {
    const answer = await client.send(packet, { cmd: 'pingreq' }).any()
    return answer?.cmd === 'disconnect' && answer.reasonCode !== PROTOCOL_ERROR
      ? answer.reasonCode
      : 0
  }

const ROWS: MqttRow[] = [
  ['connect', 'login', nothing],
  ['connect (with a will)', 'topic', nothing, () => will(OTHER)],
  [
    'connect (to the session of another user)',
    'super',
    resumed,
    ({ id }) => ({ clientId: id, clean: false }),
  ],
  ['publish', 'topic', (client) => client.publish(OTHER, 'a')],
  ['publish (QoS 2)', 'topic', (client) => client.publish(OTHER, 'a', { qos: 2 })],
  ['publish (retained)', 'topic', (client) => client.publish(`${OTHER}/b`, '', { retain: true })],
  ['publish (by a route)', 'topic', (client, { id }) => client.publish(`${id}/a`, 'a')],
  ['publish (to its own topic)', 'own', (client, visit) => client.publish(own(visit), 'a')],
  ['subscribe', 'read', (client) => subscribe(client, OTHER)],
  ['subscribe (to all)', 'read', (client) => subscribe(client, '#')],
  [
    'subscribe (shared)',
    'read group',
    (client, { id }) => subscribe(client, `$share/${id}-s/${OTHER}`),
  ],
  ['subscribe (to its own topic)', 'describe', (client, visit) => subscribe(client, own(visit))],
  [
    'unsubscribe',
    'login',
    answered({ cmd: 'unsubscribe', messageId: 1, unsubscriptions: [OTHER] }),
  ],
  ...(['puback', 'pubrec', 'pubrel', 'pubcomp'] as const).map(
    (cmd): MqttRow => [cmd, 'login', answered({ cmd, messageId: 1 })],
  ),
  ...(['pingreq', 'disconnect'] as const).map((cmd): MqttRow => [cmd, 'login', answered({ cmd })]),
  // No client may send these.
  ...(['connack', 'suback', 'unsuback', 'pingresp', 'auth'] as const).map(
    (name): MqttRow => [name, 'login', nothing],
  ),
]

function loginOf({ caller: { user } }: Visit): ConnectOptions {
  return user === undefined ? {} : { username: user, password: Buffer.from(passwordOf(user)) }
}

function rowOf(
  [operation, needs, exchange, connect]: MqttRow,
  open: (visit: Visit) => Promise<WireClient | Answer>,
): Row {
  const send = async (visit: Visit): Promise<Answer> => {
    const client = await open(visit)
    if (!(client instanceof WireClient)) return client
    try {
      const connack = await client.connect({ ...loginOf(visit), ...connect?.(visit) })
      const code = connack === 0 ? await exchange(client, visit) : connack
      const text = `${code} ${connack === 0 ? '' : client.connack?.properties?.reasonString}`
      if (code === BAD_PASSWORD || text.includes('needs a login'))
        return { verdict: 'not logged in', text }
      return {
        verdict: code === NOT_AUTHORIZED ? 'refused' : Number(code) < 0x80 ? 'served' : 'failed',
        text,
      }
    } finally {
      client.socket.destroy()
    }
  }
  return { operation, needs, send }
}

const overTcp = ({ node }: Visit) =>
  WireClient.open(Number(new URL(portOf(node, port.api).url).port), 5)

async function overWebSocket({ node, caller }: Visit): Promise<WireClient | Answer> {
  const socket = new WebSocket(`${portOf(node, port.api).url}/mqtt`, 'mqtt', {
    headers: { ...caller.browser },
  })
  return once(socket, 'open').then(
    () => {
      const stream = createWebSocketStream(socket)
      return new WireClient(stream.on('end', () => stream.destroy()) as Socket, 5)
    },
    (error: Error) => answerOf(Number(/\d{3}/.exec(error.message)?.[0] ?? 500), error.message),
  )
}

export const mqtt: Door = {
  name: 'tcp',
  namesAnyTopic: false,
  operations: () => Object.keys(Type),
  rows: ROWS.map((row) => rowOf(row, overTcp)),
  prepare: async (visit) => {
    const client = await overTcp(visit)
    const properties = { sessionExpiryInterval: 600 }
    await client.connect({ clientId: visit.id, properties, ...loginOf(visit) })
    await client.leave()
  },
}

export const mqttOverWebSocket: Door = {
  ...mqtt,
  name: 'websocket',
  without: ['reader', 'wildcard'],
  api: port.api,
  rows: ROWS.map((row) => rowOf(row, overWebSocket)),
}
