import { once } from 'node:events'
import { WebSocket } from 'ws'
import type { Needs } from '../callers.ts'
import { type Answer, type Door, filled, type Row, served, type Visit } from '../door.ts'
import { answerOf, HttpDoor, type HttpRow, headersOf, portOf } from '../http.ts'

const port = new HttpDoor('the HTTP gateway', {
  keys: 'k',
  instances: '$user',
  'consumer-groups': '$id-live',
})

const V2 = { headers: { 'content-type': 'application/vnd.kafka.json.v2+json' } }
const RECORDS = { records: [{ value: 'a' }] }
const RECORD = { value: { type: 'JSON', data: 'a' } }
const PARTITIONS = { partitions: [{ topic: '$topic', partition: 0 }] }
const OFFSETS = { offsets: [{ topic: '$topic', partition: 0, offset: 0 }] }
const LEASES = { leases: [] }
const NO_INDEX = [undefined, { served: 400 }] as const
const UNSERVED = [undefined, { served: 501 }] as const

const NATIVE: HttpRow[] = [
  ['GET /', 'open'],
  ['GET /openapi.json', 'open'],
  ['GET /v1/websocket', 'login', undefined, { served: 426 }],
  ['POST /v1/topics/:topic/records', 'topic', { a: 1 }],
  ['GET /v1/topics/:topic/keys?key=k', 'read', ...NO_INDEX],
  ['GET /v1/topics/:topic/keys/*key', 'read', ...NO_INDEX],
  ['GET /v1/topics/:topic/events?from=start', 'read'],
  ['GET /v1/topics/:topic/events?group=$id-shared (in a group)', 'read group'],
  ['POST /v1/topics/:topic/groups/:group/ack', 'read group', LEASES],
  ['POST /v1/topics/:topic/groups/:group/release', 'read group', LEASES],
  ['POST /v1/topics/:topic/groups/:group/reject', 'read group', LEASES],
  ['POST /v1/topics/:topic/groups/:group/extend', 'read group', LEASES],
]

/** Its receiver is a route of this node that stores nothing. */
const webhook = (name: string) => ({ name, topic: '$topic', url: '$receiver' })

const WEBHOOKS: HttpRow[] = [
  ['GET /v1/subscriptions', 'cluster'],
  ['POST /v1/subscriptions', 'cluster read', webhook('$id-$user')],
  ['GET /v1/subscriptions/:name', 'cluster describe'],
  ['PATCH /v1/subscriptions/:name', 'cluster read', { url: '$receiver' }],
  ['POST /v1/subscriptions/:name/pause', 'cluster describe'],
  ['POST /v1/subscriptions/:name/resume', 'cluster read'],
  ['POST /v1/subscriptions/:name/retry', 'cluster read'],
  ['POST /v1/subscriptions/:name/redrive', 'cluster read'],
  ['POST /v1/subscriptions/:name/rotate', 'cluster read', {}],
  ['POST /v1/subscriptions/:name/adopt', 'cluster read'],
  ['DELETE /v1/subscriptions/:name', 'cluster describe'],
]

const INSTANCE = '/consumers/:group/instances/:instance'
/** A consumer of the super user. */
const LIVE = '/consumers/$id-live/instances/busy'

const REST_PROXY_V2: HttpRow[] = [
  ['GET /brokers', 'login'],
  ['GET /topics', 'list'],
  ['GET /topics/:topic', 'describe'],
  ['GET /topics/:topic/partitions', 'describe'],
  ['GET /topics/:topic/partitions/:partition', 'describe'],
  ['GET /topics/:topic/partitions/:partition/offsets', 'describe'],
  ['GET /topics/:topic/partitions/:partition/records?offset=0&timeout=0', 'read'],
  ['POST /topics/:topic', 'topic', RECORDS, V2],
  ['POST /topics/:topic/partitions/:partition', 'topic', RECORDS, V2],
  ['POST /consumers/:group', 'group', { name: '$user' }],
  [`POST ${INSTANCE}/assignments`, 'group read', PARTITIONS],
  [`GET ${INSTANCE}/assignments`, 'group'],
  [`POST ${INSTANCE}/positions`, 'group', { offsets: [] }],
  [`POST ${INSTANCE}/positions/end`, 'group', { partitions: [] }],
  [`POST ${INSTANCE}/positions/beginning`, 'group', { partitions: [] }],
  [
    `GET ${INSTANCE}/records?timeout=0`,
    'group read',
    undefined,
    { refused: /neither a subscription/ },
  ],
  [`POST ${INSTANCE}/offsets`, 'group read', OFFSETS],
  [`GET ${INSTANCE}/offsets`, 'group describe', PARTITIONS],
  [`DELETE ${INSTANCE}/subscription`, 'group'],
  [`POST ${INSTANCE}/subscription`, 'group read', { topics: ['$topic'] }],
  [`GET ${INSTANCE}/subscription`, 'group'],
  [`DELETE ${INSTANCE}`, 'group'],
  [
    `GET ${INSTANCE}/records (of another user)`,
    'super',
    undefined,
    { at: `${LIVE}/records?timeout=0` },
  ],
  [
    `DELETE ${INSTANCE} (of another user)`,
    'super',
    undefined,
    { at: '/consumers/$id-live/instances/idle' },
  ],
]

const GROUP = '/consumer-groups/:group'
const CONSUMER = `${GROUP}/consumers/:consumer`
const OF_CONSUMER = '/consumer-groups/$id-live/consumers/$consumer'
const PARTITION = '/topics/:topic/partitions/:partition'

function configs(path: string, needs: Needs, name: string): HttpRow[] {
  const at = { at: `${path}/${name}` }
  return [
    [`GET ${path}`, needs],
    [`PUT ${path}/:name`, needs, { value: '86400000' }, at],
    [`GET ${path}/:name`, needs, undefined, at],
    [`DELETE ${path}/:name`, needs, undefined, at],
    [`POST ${path}:alter`, needs, { data: [{ name, operation: 'DELETE' }] }],
  ]
}

const BELOW_CLUSTER: HttpRow[] = [
  ['GET ', 'login'],
  ['GET /acls', 'login', ...UNSERVED],
  ['POST /acls', 'login', ...UNSERVED],
  ['DELETE /acls', 'login', ...UNSERVED],
  ['POST /acls:batch', 'login', ...UNSERVED],
  ['GET /brokers/-/configs', 'login', ...UNSERVED],
  ['GET /brokers/:broker/partition-replicas', 'login', ...UNSERVED],
  ['GET /topics/-/configs', 'login', ...UNSERVED],
  [`GET ${PARTITION}/reassignment`, 'login', ...UNSERVED],
  ['GET /brokers', 'login'],
  ['GET /brokers/:broker', 'login'],
  ...configs('/brokers/:broker/configs', 'cluster', 'log.retention.ms'),
  ...configs('/broker-configs', 'cluster', 'log.retention.ms'),
  ['GET /consumer-groups', 'list'],
  [`GET ${GROUP}`, 'group'],
  [`GET ${GROUP}/consumers`, 'group'],
  [`GET ${CONSUMER}`, 'group', undefined, { at: OF_CONSUMER }],
  [`GET ${CONSUMER}/assignments`, 'group', undefined, { at: `${OF_CONSUMER}/assignments` }],
  [
    `GET ${CONSUMER}/assignments/:topic/partitions/:partition`,
    'group describe',
    undefined,
    { at: `${OF_CONSUMER}/assignments/$topic/partitions/0` },
  ],
  [`GET ${GROUP}/lags`, 'group'],
  [`GET ${GROUP}/lags/:topic/partitions/:partition`, 'group describe'],
  [`GET ${GROUP}/lag-summary`, 'group describe'],
  ['GET /topics', 'list'],
  ['GET /topics/:topic', 'describe'],
  ['GET /topics/:topic/partitions', 'describe'],
  [`GET ${PARTITION}`, 'describe'],
  [`GET ${PARTITION}/offset`, 'describe'],
  [`GET ${PARTITION}/replicas`, 'describe'],
  [`GET ${PARTITION}/replicas/:broker`, 'describe'],
  ...configs('/topics/:topic/configs', 'topic', 'retention.ms'),
  ['POST /topics/:topic/records', 'topic', RECORD],
  ['POST /topics/:topic/records:batch', 'topic', { entries: [{ id: '1', ...RECORD }] }],
  ['PATCH /topics/:topic', 'topic', { partitions_count: 2 }],
  ['DELETE /topics/:topic', 'topic'],
  ['POST /topics', 'topic', { topic_name: '$topic' }],
]

function belowCluster([route, needs, body, options]: HttpRow): HttpRow {
  const at = options?.at && { at: `/v3/clusters/$cluster${options.at}` }
  return [route.replace(' ', ' /v3/clusters/:cluster'), needs, body, { ...options, ...at }]
}

/** Opens a WebSocket, and judges the answer to one message. */
function onSocket(needs: Needs, message: { type: string; [field: string]: unknown }): Row {
  const send = async (visit: Visit): Promise<Answer> => {
    const url = `${portOf(visit.node, port.api).url}/v1/websocket`
    const socket = new WebSocket(url, { headers: headersOf(visit) })
    try {
      await once(socket, 'open')
    } catch (error) {
      return answerOf(Number(/\d{3}/.exec(String(error))?.[0] ?? 500), String(error))
    }
    socket.send(filled(JSON.stringify(message), visit))
    const text = String((await once(socket, 'message'))[0])
    socket.terminate()
    return answerOf(Number(String(JSON.parse(text).error_code ?? 200).slice(0, 3)), text)
  }
  return { operation: `GET /v1/websocket (${JSON.stringify(message)})`, needs, send }
}

export const httpGateway: Door = {
  name: 'http',
  namesAnyTopic: true,
  prepare: async (visit) => {
    const ask = (route: string, body?: object) => served(port.send(visit, route, body))
    visit.values['receiver'] = `${portOf(visit.node, 'the metrics port').url}/livez`
    await ask('POST /v1/subscriptions', webhook('$id'))
    for (const name of ['busy', 'idle']) await ask('POST /consumers/$id-live', { name })
    await ask(`POST ${LIVE}/subscription`, { topics: ['$topic'] })
    await ask(`POST ${LIVE}/offsets`, OFFSETS)
    const { data } = await ask(`GET /v3/clusters/$cluster${GROUP}/consumers`)
    visit.values['consumer'] = data[0].consumer_id
  },
  ...port.with([
    ...NATIVE,
    onSocket('topic', { type: 'publish', topic: '$topic', record: { value: 'a' } }),
    onSocket('read', { type: 'subscribe', topic: '$topic' }),
    onSocket('read group', { type: 'subscribe', topic: '$topic', group: '$id-shared' }),
    ...WEBHOOKS,
    ...REST_PROXY_V2,
    ['GET /v3/clusters', 'login'],
    ...BELOW_CLUSTER.map(belowCluster),
  ]),
}
