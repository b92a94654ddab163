import { once } from 'node:events'
import { createWebSocketStream, WebSocket } from 'ws'
import { encode } from '../../../src/gateways/event-hubs/amqp/encoder.ts'
import { OPERATIONS } from '../../../src/gateways/event-hubs/operations.ts'
import {
  event,
  partitionOf,
  signature,
  WireClient,
} from '../../unit/gateways/event-hubs/wire-client.ts'
import { type Needs, passwordOf } from '../callers.ts'
import type { Answer, Door, Row, Visit } from '../door.ts'
import { answerOf, HttpDoor } from '../http.ts'

const port = new HttpDoor('the gateway for Event Hubs')

type Exchange = (client: WireClient, visit: Visit) => Promise<unknown>
type AmqpRow = readonly [operation: string, Needs, Exchange]

const keyOf = ({ caller: { user = 'nobody' } }: Visit) => ({
  username: user,
  password: passwordOf(user),
})
const read = (type: string): AmqpRow => [
  `$management READ ${type}`,
  'describe',
  (client, { topic: name }) =>
    client.request('$management', { operation: 'READ', type, name, partition: '0' }).then(encode),
]
const send =
  (below: string): Exchange =>
  async (client, { topic }) =>
    (await client.attach(false, topic + below)).send(event('a'))
const receive =
  (ownerLevel?: number): Exchange =>
  async (client, { topic, id }) => {
    const link = await client.attach(true, partitionOf(topic, id), { ownerLevel })
    return link
      .flow(1)
      .text()
      .finally(() => link.detach())
  }

const ROWS: AmqpRow[] = [
  read('com.microsoft:eventhub'),
  read('com.microsoft:partition'),
  ['$cbs put-token', 'login', (client, visit) => client.putToken('', signature('', keyOf(visit)))],
  ['send', 'topic', send('')],
  ['send (to a partition)', 'topic', send('/Partitions/0')],
  ['receive', 'read group', receive()],
  ['receive (with an owner level)', 'read group', receive(1)],
]

function rowOf(
  [operation, needs, exchange]: AmqpRow,
  connect: (visit: Visit) => Promise<WireClient | Answer>,
): Row {
  const send = async (visit: Visit): Promise<Answer> => {
    const client = await connect(visit)
    if (!(client instanceof WireClient)) return client
    const { user } = visit.caller
    try {
      // The broker does not have the password of a stored user, who therefore cannot sign.
      await client.open(user === 'deleted' ? keyOf(visit) : undefined)
      if (user && user !== 'deleted') await client.putToken('', signature('', keyOf(visit)))
      return { verdict: 'served', text: String(await exchange(client, visit)) }
    } catch (error) {
      const text = String(error)
      if (text.includes('has no ACL')) return { verdict: 'refused', text }
      return {
        verdict: /unauthorized|login is refused/.test(text) ? 'not logged in' : 'failed',
        text,
      }
    } finally {
      client.socket.destroy()
    }
  }
  return { operation, needs, send }
}

function overWebSocket({ node, caller }: Visit): Promise<WireClient | Answer> {
  const url = `ws://127.0.0.1:${node.eventHubsPort}/$servicebus/websocket`
  const socket = new WebSocket(url, 'AMQPWSB10', { headers: { ...caller.browser } })
  return once(socket, 'open').then(
    () => new WireClient(createWebSocketStream(socket)),
    (error: Error) => answerOf(Number(/\d{3}/.exec(error.message)?.[0] ?? 500), error.message),
  )
}

const overTcp = async ({ node }: Visit) => WireClient.to(`sb://127.0.0.1:${node.eventHubsPort}`)

export const amqp: Door = {
  name: 'amqp',
  namesAnyTopic: true,
  operations: () => [...OPERATIONS.keys(), 'send', 'receive'],
  rows: ROWS.map((row) => rowOf(row, overTcp)),
}

const upgrades = port.with([
  ['GET /', 'open', undefined, { served: 426 }],
  ['GET /*path', 'open', undefined, { served: 426 }],
])

export const amqpOverWebSocket: Door = {
  name: 'amqp-websocket',
  api: port.api,
  namesAnyTopic: false,
  without: ['reader', 'wildcard'],
  operations: (node) => [...amqp.operations(node), ...upgrades.operations(node)],
  rows: [...ROWS.map((row) => rowOf(row, overWebSocket)), ...upgrades.rows],
}
