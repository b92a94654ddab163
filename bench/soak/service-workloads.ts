// The workloads of the services and gateways.
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { connect } from 'mqtt'
import { WebSocket } from 'ws'
import { until } from '../../compat-tests/servers/until.ts'
import { onLoopback } from '../../test/cloud-sdks.ts'
import type { Hook } from '../../test/receiver.ts'
import { NAMES, PROTOCOLS, SUBSCRIPTION, TOPIC } from '../../test/slow/protocols/clients.ts'
import { pause } from '../measuring.ts'
import type { Connection, Node, Workload } from './driver.ts'
import { idIn, reader, valueFor } from './kafka-workloads.ts'

/** Of the queries and of the connectors, one is killed with its node, and one stays on node 1. */
const JOBS = ['moving', 'staying']
const DEVICE_KEY = Buffer.alloc(32, 6).toString('base64')
const CONSOLE_VIEWS = [
  'overview',
  'traffic',
  'alerts',
  'topics',
  'groups',
  'schemas',
  'queries',
  `topics/${TOPIC}/records`,
]

const hubOf = ({ mqttUrl }: Node) => `http://${onLoopback(mqttUrl).host}`

/** Resolves to the answer, which is parsed if it is JSON. */
async function call(method: string, url: string, json?: object, type = 'application/json') {
  const body = json ? JSON.stringify(json) : null
  const request = { method, body, headers: { 'content-type': type } }
  const response = await fetch(onLoopback(url), { signal: AbortSignal.timeout(35_000), ...request })
  const text = await response.text()
  if (!response.ok) throw new Error(`${method} ${url}: ${response.status} ${text}`)
  return text && response.headers.get('content-type')?.includes('json') ? JSON.parse(text) : text
}

/** Chance decides where a job runs, so it is created anew until it has the right node. */
async function createJob(url: string, json: object): Promise<void> {
  const [config, status] = url.includes('/connectors/') ? ['/config', '/status'] : ['', '']
  for (let attempt = 0; attempt < 40; attempt++) {
    await call('PUT', `${url}${config}`, json)
    const owner = await until(`${url} has a node`, async () => {
      await pause(2_000)
      const { node, connector } = await call('GET', `${url}${status}`)
      return node ?? connector?.worker_id.at(-1)
    })
    if (url.endsWith('staying') === (Number(owner) === 1)) return
    await call('DELETE', url)
  }
  throw new Error(`${url} does not get the right node`)
}

export async function createResources(node: Node, hook: Hook, lake: string): Promise<void> {
  const subscription = { topic: `projects/default/topics/${TOPIC}`, ackDeadlineSeconds: 10 }
  await call(
    'PUT',
    `${node.pubsubUrl}/v1/projects/default/subscriptions/${SUBSCRIPTION}`,
    subscription,
  )
  const webhook = { name: 'hook', topic: 'payments', url: hook.url, retryDelaysMs: [1_000] }
  await call('POST', `${node.httpUrl}/v1/subscriptions`, { maxAttempts: 100, ...webhook })
  const authentication = { symmetricKey: { primaryKey: DEVICE_KEY, secondaryKey: DEVICE_KEY } }
  for (const deviceId of ['sensor', 'pump']) {
    await call('PUT', `${hubOf(node)}/devices/${deviceId}`, { deviceId, authentication })
  }
  const jobs = JOBS.flatMap((name) => {
    // The query has state, which it must rebuild after each move.
    const sql = `CREATE TABLE payments (id STRING);
      INSERT INTO query_${name} SELECT id FROM payments
      QUALIFY ROW_NUMBER() OVER (PARTITION BY id ORDER BY PROCTIME()) = 1;`
    const query = createJob(`${node.sqlUrl}/queries/${name}`, { sql })
    const connector = createJob(`${node.connectUrl}/connectors/${name}`, {
      'connector.class': 'S3SinkConnector',
      topics: 'payments',
      'store.url': pathToFileURL(join(lake, name)).href,
      'format.class': 'io.confluent.connect.s3.format.json.JsonFormat',
      'flush.size': 100,
      'rotate.schedule.interval.ms': 10_000,
      'key.converter': 'StringConverter',
      'value.converter.schemas.enable': false,
    })
    return [query, connector]
  })
  await Promise.all(jobs)
}

/** Each stock client reads what all have written. */
const STOCK_CLIENTS = NAMES.flatMap((name): Workload[] => {
  const progress = {}
  // These find the leader by themselves.
  const stays = name === 'Kafka' || name === 'Event Hubs'
  const write: Workload['open'] = async ({ node, onClose }) => {
    const client = await PROTOCOLS[name](node, 'writer')
    onClose(client.close)
    return (id) => client.write({ key: `k/${id.at(-1)}`, value: valueFor(id), headers: {} })
  }
  const read: Workload['open'] = async ({ node, onClose, seen, failed }) => {
    const client = await PROTOCOLS[name](node, 'reader')
    onClose(client.close)
    await client.read(progress, ({ value }) => seen(idIn(value)), failed)
  }
  return [
    { name: `${name} writer`, writes: TOPIC, stays, open: write },
    { name: `${name} reader`, reads: TOPIC, stays, open: read },
  ]
})

async function device(clientId: string, { node, onClose, seen, failed }: Connection) {
  const resource = encodeURIComponent(`localhost/devices/${clientId}`)
  const expiry = Math.ceil(Date.now() / 1000) + 3_600
  const hmac = createHmac('sha256', Buffer.from(DEVICE_KEY, 'base64'))
  const signature = encodeURIComponent(hmac.update(`${resource}\n${expiry}`).digest('base64'))
  const client = connect(onLoopback(node.mqttUrl).href, {
    clientId,
    username: `localhost/${clientId}/?api-version=2021-04-12`,
    password: `SharedAccessSignature sr=${resource}&sig=${signature}&se=${expiry}`,
    reconnectPeriod: 0,
  })
  onClose(() => client.endAsync(true))
  client.on('message', (_, value) => seen(idIn(value)))
  await new Promise((resolve, reject) => {
    client.on('connect', resolve).on('error', reject).on('close', reject)
  })
  return client.on('close', () => failed('the connection closed'))
}

const sendTelemetry: Workload['open'] = async (connection) => {
  const client = await device('sensor', connection)
  return (id) => client.publishAsync('devices/sensor/messages/events/', valueFor(id), { qos: 1 })
}

const takeCommands: Workload['open'] = async (connection) => {
  const client = await device('pump', connection)
  await client.subscribeAsync('devices/pump/messages/devicebound/#', { qos: 1 })
}

const readByProxy: Workload['open'] = async ({ node, seen, onClose }) => {
  const settings = { format: 'json', 'auto.offset.reset': 'earliest', 'auto.commit.enable': false }
  const { base_uri: instance } = await call('POST', `${node.httpUrl}/consumers/proxy`, settings)
  onClose(() => call('DELETE', instance))
  await call('POST', `${instance}/subscription`, { topics: ['payments'] })
  return async () => {
    const records = await call('GET', `${instance}/records?timeout=1000`)
    for (const { value } of records) seen(value.id)
    if (records.length > 0) await call('POST', `${instance}/offsets`)
  }
}

const readByWebSocket: Workload['open'] = async ({ node, seen, failed, onClose }) => {
  const socket = new WebSocket(`ws://${onLoopback(node.httpUrl).host}/v1/websocket`)
  const send = (message: object) => socket.send(JSON.stringify(message))
  onClose(() => socket.terminate())
  socket.on('error', failed).on('close', failed)
  socket.on('message', (data) => {
    const { type, record } = JSON.parse(String(data))
    if (type === 'error' || type === 'failure') failed(data)
    if (type !== 'record') return
    seen(record.value.id)
    send({ type: 'ack', leases: [record.lease] })
  })
  await once(socket, 'open')
  send({ type: 'subscribe', topic: 'payments', group: 'kitchen', from: 'start' })
}

/** A workload that keeps no client between its steps. */
function stateless(
  workload: Omit<Workload, 'open'>,
  step: (connection: Connection, id: string) => Promise<unknown>,
): Workload {
  return { ...workload, open: async (connection) => (id) => step(connection, id) }
}

function lakeReader(name: string, folder: string): Workload {
  const known = new Set<string>()
  return stateless({ name, reads: 'payments', everyMs: 5_000 }, async ({ seen }) => {
    if (!existsSync(folder)) return
    for (const file of await readdir(folder, { recursive: true })) {
      if (known.has(file) || !/payments\+[\d+]+\.json$/.test(file)) continue
      const lines = readFileSync(join(folder, file), 'utf8').trimEnd().split('\n')
      for (const [at, line] of lines.entries()) seen(idIn(line), `${file} ${at}`)
      known.add(file)
    }
  })
}

export const serviceWorkloads = (hook: Hook, lake: string): Workload[] => [
  ...STOCK_CLIENTS,
  { name: 'WebSocket group', reads: 'payments', open: readByWebSocket },
  // A killed member holds up its group for 45 s, which begin anew whenever the coordinator moves.
  { name: 'REST Proxy group', reads: 'payments', stays: true, open: readByProxy },
  stateless({ name: 'REST Proxy with a schema', writes: 'typed' }, async ({ node }, id) => {
    const json = { value_schema: '{"type":"object"}', records: [{ value: { id } }] }
    const type = 'application/vnd.kafka.jsonschema.v2+json'
    const { offsets } = await call('POST', `${node.httpUrl}/topics/typed`, json, type)
    if (offsets[0].error_code) throw new Error(offsets[0].error)
  }),
  stateless({ name: 'registry', writes: '_schemas', everyMs: 5_000 }, ({ node }, id) => {
    const schema = JSON.stringify({ type: 'fixed', name: id.replaceAll('-', '_'), size: 1 })
    return call('POST', `${node.schemaRegistryUrl}/subjects/${id}/versions`, { schema })
  }),
  stateless({ name: 'subjects at the end', reads: '_schemas', isFinal: true }, async (to) => {
    const subjects = await call('GET', `${to.node.schemaRegistryUrl}/subjects`)
    for (const subject of subjects) if (subject !== 'typed-value') to.seen(subject)
  }),
  stateless({ name: 'event store', writes: 'accounts' }, async ({ node }, id) => {
    const [url, key] = [`${node.httpUrl}/v1/topics/accounts`, id.at(-1)]
    const { expectedOffset } = JSON.parse(await (await fetch(`${url}/keys/${key}`)).text())
    await call('POST', `${url}/records?key=${key}&expected-offset=${expectedOffset}`, { id })
  }),
  stateless({ name: 'keys at the end', reads: 'accounts', isFinal: true }, async (to) => {
    for (let key = 0; key < 10; key++) {
      for (let path = `/v1/topics/accounts/keys/${key}?history`; path;) {
        const { records, next } = await call('GET', `${to.node.httpUrl}${path}`)
        for (const { value, offset } of records) to.seen(value.id, String(offset))
        path = next
      }
    }
  }),
  stateless({ name: 'webhook', reads: 'payments' }, async ({ seen }) => {
    // One request in ten is refused, and has to come again.
    hook.answer = (request) => {
      if (hook.requests.length % 10 === 0) return 500
      seen(idIn(JSON.stringify(request.event().value)))
      return 204
    }
  }),
  ...JOBS.map((name) => reader(`query_${name}`, { name: `query ${name}`, reads: 'payments' })),
  ...JOBS.map((name) => lakeReader(`connector ${name}`, join(lake, name))),
  stateless({ name: 'ad hoc SQL', reads: 'payments', everyMs: 30_000 }, async ({ node, seen }) => {
    const sql = 'SELECT id FROM payments WHERE timestamp > now() - INTERVAL 5 MINUTES'
    const question = { sql, maxRows: 100_000 }
    for (const [id] of (await call('POST', `${node.sqlUrl}/sql`, question)).rows) seen(id)
  }),
  { name: 'IoT Hub telemetry', writes: 'iothub-telemetry', open: sendTelemetry },
  { name: 'IoT Hub device', reads: 'iothub-commands', open: takeCommands },
  stateless({ name: 'IoT Hub commands', writes: 'iothub-commands' }, ({ node }, id) =>
    call('POST', `${hubOf(node)}/devices/pump/messages/deviceBound`, { id }),
  ),
  stateless({ name: 'console', everyMs: 5_000 }, async ({ node }) => {
    for (const view of CONSOLE_VIEWS) await call('GET', `${node.consoleUrl}/api/${view}`)
  }),
  stateless({ name: 'metrics', everyMs: 5_000 }, async ({ node }) =>
    (await call('GET', `${node.metricsUrl}/metrics`)).includes('process_open_fds'),
  ),
]
