/** The rows of the table: each client of an outside server, with a server of its own. */
import '../../test/cloud-sdks.ts'
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, renameSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import type { KafkaClient } from '../../src/client/kafka-client.ts'
import { mirrorAction } from '../../src/client/mirrors.ts'
import { Producer } from '../../src/client/producer.ts'
import { mirrorNotices } from '../../src/mirror/notices.ts'
import { isHarm, type Notice } from '../../src/services/notices/notice.ts'
import { clusterClient } from '../../test/cluster-client.ts'
import { startReceiver } from '../../test/receiver.ts'
import { S3Server } from '../../test/s3-server.ts'
import { connectorOf } from '../postgres-source/cases.ts'
import { Worker } from '../postgres-source/worker.ts'
import type { BrokerProcess } from '../servers/broker-process.ts'
import { ottlaMain, startOttla } from '../servers/ottla.ts'
import { type Postgres, startPostgres } from '../servers/postgres.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'
import type { Client } from './faults.ts'
import { Relay } from './relay.ts'

type Config = Readonly<Record<string, string>>

const HOST = '127.0.0.1'
const CONVERTERS = 'org.apache.kafka.connect'
export const ports = { connect: await freePort(), http: await freePort() }
/** The broker whose connectors, webhook and mirror are tried. */
export const broker = await startOttla({
  'ottla.connect.port': `${ports.connect}`,
  'ottla.http.port': `${ports.http}`,
})
export const worker = new Worker(broker, await clientOf(broker), ports.connect)
await until('the REST API answers', () => call(ports.connect, '/connectors').catch(() => false))

function clientOf({ address }: BrokerProcess): Promise<KafkaClient> {
  return clusterClient(address, { timeoutMs: 60_000 })
}

export async function call(port: number, path: string, body?: object) {
  const headers = { 'content-type': 'application/json', connection: 'close' }
  const request = body ? { method: 'POST', headers, body: JSON.stringify(body) } : { headers }
  const response = await fetch(`http://${HOST}:${port}${path}`, request)
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`)
  return JSON.parse(await response.text())
}

export async function ottla({ address }: BrokerProcess, line: string): Promise<string> {
  const words = [ottlaMain, ...line.split(' '), '-b', address]
  return (await promisify(execFile)(process.execPath, words)).stdout
}

export async function produce(client: KafkaClient, topic: string, value: string | Buffer) {
  await (await new Producer(client).send({ topic, key: null, value: Buffer.from(value) })).delivery
}

const textOf = (notices: readonly Notice[]) =>
  notices.flatMap((notice) => (isHarm(notice) ? notice.text : [])).join('\n')

const connectorNotices = (name: string) => async () =>
  textOf((await call(ports.connect, '/connectors?expand=progress'))[name].progress.notices)

const isIn = (topic: string) => async (id: string) =>
  (await worker.read(topic)).some(({ value }) => value?.includes(id))

/** Copies the data of a stopped broker. `meanwhile` writes to it after the restore. */
async function snapshotOf(server: BrokerProcess, meanwhile: () => Promise<unknown>) {
  const copy = `${server.dataDirectory}-snapshot`
  await server.stop()
  cpSync(server.dataDirectory, copy, { recursive: true })
  await server.start()
  return async () => {
    await server.kill()
    rmSync(server.dataDirectory, { recursive: true })
    renameSync(copy, server.dataDirectory)
    await server.start()
    await meanwhile()
  }
}

export async function database(): Promise<Postgres> {
  const server = await startPostgres({ fsync: 'off' })
  await server.query('create table items (id text primary key, padding text)')
  return server
}

/** Starts a sink from the topic `name` into the table `items`. */
export async function sinkInto(server: Postgres, name: string, more: Config) {
  await ottla(broker, `topic create ${name}`)
  await worker.create({
    name,
    'connector.class': 'io.debezium.connector.jdbc.JdbcSinkConnector',
    topics: name,
    'connection.url': `jdbc:postgresql://${HOST}:${server.connectorPort}/postgres`,
    'connection.username': server.user,
    'connection.password': server.password,
    'collection.name.format': 'items',
    'key.converter': `${CONVERTERS}.storage.StringConverter`,
    ...more,
  })
  return {
    notices: connectorNotices(name),
    hasMoved: async (id: string) =>
      (await server.query(`select from items where id = '${id}'`)).length === 1,
  }
}

async function postgresSink(): Promise<Client> {
  const server = await database()
  const relay = await Relay.to(server.port)
  server.connectorPort = relay.port
  return {
    ...(await sinkInto(server, 'sink', { 'value.converter.schemas.enable': 'false' })),
    relay,
    send: (id, padding) => produce(worker.client, 'sink', JSON.stringify({ id, padding })),
    snapshot: () => server.snapshot(),
    afterRestore: { moves: ['lost', 'next'] },
  }
}

async function postgresSource(): Promise<Client> {
  const server = await database()
  const relay = await Relay.to(server.port)
  server.connectorPort = relay.port
  await worker.create(connectorOf(server, 'source', { 'ottla.tolerated.gaps': 'wrong-values' }))
  const send = (id: string, padding: string) =>
    server.query('insert into items values ($1, $2)', { values: [id, padding] })
  return {
    relay,
    send,
    hasMoved: isIn('source.public.items'),
    notices: connectorNotices('source'),
    async snapshot() {
      const restore = await server.snapshot()
      return () => restore().then(() => server.query('select pg_switch_wal()'))
    },
    afterRestore: { notice: /changes that the database has lost/, moves: ['next'] },
  }
}

async function bucket(): Promise<Client> {
  const s3 = await S3Server.start(HOST, () => undefined)
  const relay = await Relay.to(Number(new URL(s3.endpoint).port))
  const node = await startOttla({
    'ottla.remote.storage.url': 's3://bucket',
    'ottla.remote.storage.endpoint': `http://${HOST}:${relay.port}`,
    'ottla.remote.storage.access.key.id': 'test',
    'ottla.remote.storage.secret.access.key': 'test',
    'remote.log.manager.task.interval.ms': '500',
  })
  const tiered = '--config remote.storage.enable=true --config ottla.remote.roll.ms=1000'
  await ottla(node, `topic create items ${tiered}`)
  const client = await clientOf(node)
  const resources = [{ resourceType: 4, resourceName: '', configurationKeys: [] }]
  return {
    relay,
    send: (id, padding) => produce(client, 'items', id + padding),
    hasMoved: async (id) => [...s3.objects.values()].some((body) => body.includes(id)),
    // This is what `ottla cluster info` asks.
    notices: async () =>
      (await client.send('DescribeConfigs', { resources, includeBucketFailure: true }))
        .bucketFailure ?? '',
    async snapshot() {
      const objects = [...s3.objects]
      return async () => {
        s3.objects.clear()
        for (const [key, body] of objects) s3.objects.set(key, body)
      }
    },
    afterRestore: { moves: ['lost', 'next'] },
  }
}

async function webhook(): Promise<Client> {
  const receiver = await startReceiver()
  const relay = await Relay.to(receiver.port)
  const { url, requests } = receiver.hook()
  await ottla(broker, 'topic create hooked')
  await call(ports.http, '/v1/subscriptions', {
    name: 'hook',
    topic: 'hooked',
    url: url.replace(`:${receiver.port}`, `:${relay.port}`),
    retryDelaysMs: Array(20).fill(5_000),
  })
  return {
    relay,
    send: (id, padding) => produce(worker.client, 'hooked', id + padding),
    hasMoved: async (id) => requests.some(({ body }) => body.includes(id)),
    notices: async () => textOf((await call(ports.http, '/v1/subscriptions/hook')).notices),
    // A receiver has no state that a sender could see.
    snapshot: async () => async () => requests.splice(0),
    afterRestore: { moves: ['next'] },
  }
}

async function mirror(): Promise<Client> {
  const [own, far] = [await freePort(), await freePort()]
  const relay = await Relay.to(far)
  const settings = {
    listeners: `PLAINTEXT://${HOST}:${own},FAR://${HOST}:${far}`,
    'advertised.listeners': `PLAINTEXT://${HOST}:${own},FAR://${HOST}:${relay.port}`,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT',
  }
  const source = await startOttla(settings, own)
  await ottla(source, 'topic create mirrored')
  await ottla(broker, `mirror create far mirrored --source ${HOST}:${relay.port}`)
  const client = await clientOf(source)
  const send = (id: string, padding = '') => produce(client, 'mirrored', id + padding)
  return {
    relay,
    send,
    hasMoved: isIn('mirrored'),
    notices: async () => {
      const [far] = await mirrorAction(await worker.client.anyBroker(), 'describe', 'far', null)
      return textOf(mirrorNotices(far!))
    },
    snapshot: () => snapshotOf(source, () => send('takes the offset of the lost record')),
    afterRestore: { notice: /other records than the copy|was truncated/, moves: [] },
  }
}

/** Each record has a new schema, for which the converter of a sink asks the registry. */
async function registry(): Promise<Client> {
  const port = await freePort()
  const server = await startOttla({ 'ottla.schema.registry.port': `${port}` })
  const relay = await Relay.to(port)
  const register = (name: string, doc = '') => {
    const fields = [{ name: 'id', type: 'string' }]
    const schema = JSON.stringify({ type: 'record', name, doc, fields })
    const post = () => call(port, `/subjects/${name}/versions`, { schema }).catch(() => undefined)
    return until('the registry takes a schema', post)
  }
  const sink = await sinkInto(await database(), 'avro', {
    'value.converter': 'io.confluent.connect.avro.AvroConverter',
    'value.converter.schema.registry.url': `http://${HOST}:${relay.port}`,
  })
  return {
    ...sink,
    relay,
    async send(id, padding) {
      const frame = Buffer.from([0, 0, 0, 0, 0, 2 * id.length])
      frame.writeInt32BE((await register(id, padding)).id, 1)
      await produce(worker.client, 'avro', Buffer.concat([frame, Buffer.from(id)]))
    },
    snapshot: () => snapshotOf(server, async () => undefined),
    afterRestore: { notice: /as after a restore/, moves: [] },
  }
}

/** Each item has an `ottla produce`. One `ottla consume` renews its short tokens all the while. */
async function identityProvider(): Promise<Client> {
  const keyOf = async (kid: string) => ({ kid, ...(await generateKeyPair('ES256')) })
  let keys = [await keyOf('old')]
  const paddings = new Map<string, string>()
  const server = createServer(async (request, response) => {
    const scope = new URLSearchParams(await text(request)).get('scope') ?? ''
    const { kid, privateKey } = keys[0]!
    const token = await new SignJWT({ sub: 'shop', padding: paddings.get(scope) ?? '' })
      .setProtectedHeader({ alg: 'ES256', kid })
      .setAudience('kafka')
      .setIssuer('login')
      .setIssuedAt()
      .setExpirationTime(scope === 'consume' ? '4s' : '10m')
      .sign(privateKey)
    const all = keys.map(async ({ kid, publicKey }) => ({ kid, ...(await exportJWK(publicKey)) }))
    response.end(JSON.stringify(scope ? { access_token: token } : { keys: await Promise.all(all) }))
  })
  const [port, own, secured] = [await freePort(), await freePort(), await freePort()]
  await once(server.listen(port, HOST), 'listening')
  const relay = await Relay.to(port)
  const url = `http://${HOST}:${relay.port}/`
  const settings = {
    listeners: `PLAINTEXT://${HOST}:${own},SASL_PLAINTEXT://${HOST}:${secured}`,
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'sasl.oauthbearer.jwks.endpoint.url': url,
    'sasl.oauthbearer.jwks.endpoint.refresh.ms': '1000',
    'sasl.oauthbearer.expected.audience': 'kafka',
    'sasl.oauthbearer.expected.issuer': 'login',
  }
  await ottla(await startOttla(settings, own), 'topic create items')
  const output = { stdout: '', stderr: '' }
  const children: ChildProcess[] = []
  process.once('exit', () => children.map((child) => child.kill('SIGKILL')))
  const run = (line: string, scope: string) => {
    const login = [
      ...['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=OAUTHBEARER'],
      ...[`token.endpoint.url=${url}`, 'client.id=shop', 'client.secret=s', `scope=${scope}`].map(
        (property) => `sasl.oauthbearer.${property}`,
      ),
    ].flatMap((property) => ['-X', property])
    const words = [ottlaMain, ...line.split(' '), '-b', `${HOST}:${secured}`, ...login]
    const child = spawn(process.execPath, words)
    children.push(child)
    child.stdout.on('data', (bytes) => (output.stdout += bytes))
    child.stderr.on('data', (bytes) => (output.stderr += bytes))
    // A command that has never had a token gives up, and its job is run again.
    child.on('exit', (code) => code === 1 && line.startsWith('produce') && run(line, scope))
  }
  run('consume items --from start --group readers', 'consume')
  return {
    relay,
    async send(id, padding) {
      // A token has its claims in base64.
      paddings.set(id, padding.slice(padding.length / 4))
      run(`produce items -v ${id}`, id)
    },
    hasMoved: async (id) => output.stdout.includes(id),
    async notices() {
      const said = output.stderr
      output.stderr = ''
      return said
    },
    async snapshot() {
      const before = keys
      keys = [await keyOf('new'), ...before]
      return async () => (keys = before)
    },
    afterRestore: { moves: ['next'] },
  }
}

/** The names are those of docs/reference/limits.md. */
export const CLIENTS: Readonly<Record<string, () => Promise<Client>>> = {
  'PostgreSQL, for the sink': postgresSink,
  'PostgreSQL, for the source': postgresSource,
  'the bucket': bucket,
  "a webhook's endpoint": webhook,
  "a mirror's source": mirror,
  "a converter's registry": registry,
  'the identity provider': identityProvider,
}
