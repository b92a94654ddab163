import { Kafka, logLevel } from 'kafkajs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { Operation, PatternType, Permission, ResourceType } from '../../../src/security/acls/acl.ts'
import { selfSigned } from '../../../src/security/self-signed.ts'
import { clusterClient } from '../../cluster-client.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { httpRequest } from '../../raw-http.ts'

const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
}

async function closing<Running extends { close(): Promise<void> }>(starting: Promise<Running>) {
  const running = await starting
  onTestFinished(() => running.close())
  return running
}

const OPEN_REGISTRY = { 'ottla.schema.registry.listener': 'none' }

async function register(url: string | undefined, subject: string) {
  const body = JSON.stringify({ schema: `{"type":"fixed","name":"${subject}","size":1}` })
  return (await fetch(`${url}/subjects/${subject}/versions`, { method: 'POST', body })).json()
}

async function get(url: string, auth?: string) {
  const { status, text } = await httpRequest(url, auth === undefined ? {} : { auth })
  return status === 200 ? JSON.parse(text) : status
}

describe('services of a broker', () => {
  it('are off unless they are asked for', async () => {
    const broker = await closing(startBroker({ console: true }))
    expect([broker.schemaRegistryUrl, typeof broker.consoleUrl]).toEqual([undefined, 'string'])
  })

  it('need no login, no ACL and no free connection', async () => {
    const users = [{ username: 'ann', password: 'secret' }]
    const properties = { ...AUTHORIZER, ...OPEN_REGISTRY, 'max.connections': 0 }
    const broker = await closing(
      startBroker({ schemaRegistry: true, tls: true, users, properties }),
    )
    expect(await register(broker.schemaRegistryUrl, 'a')).toMatchObject({ id: 1 })
  })

  it('keep their addresses through a restore, and show its data', async () => {
    const broker = await closing(startBroker({ schemaRegistry: true, console: true }))
    const empty = broker.snapshot()
    await register(broker.schemaRegistryUrl, 'a')
    expect(await get(`${broker.consoleUrl}/api/topics`)).toContainEqual(
      expect.objectContaining({ name: '_schemas' }),
    )
    await broker.restore(empty)
    expect(await get(`${broker.schemaRegistryUrl}/subjects`)).toEqual([])
    expect(await get(`${broker.consoleUrl}/api/topics`)).toHaveLength(1)
  })

  it('publish each record after a restore, whatever they have published before', async () => {
    const broker = await closing(startBroker({ http: true, topics: ['orders'] }))
    const publish = (body: string) =>
      fetch(`${broker.httpUrl}/v1/topics/orders/records`, { method: 'POST', body })
    await publish('a')
    const snapshot = broker.snapshot()
    await publish('b')
    await broker.restore(snapshot)
    await publish('c')
    await broker.reset()
    await publish('d')
    expect((await broker.records('orders')).map((record) => record.text())).toEqual(['d'])
    await broker.restore(snapshot)
    await publish('e')
    expect((await broker.records('orders')).map((record) => record.text())).toEqual(['a', 'e'])
  })

  it('go on while the clock of the broker is frozen', async () => {
    const broker = await closing(startBroker({ schemaRegistry: true }))
    broker.clock.freeze()
    expect(await register(broker.schemaRegistryUrl, 'a')).toMatchObject({ id: 1 })
  })

  it('leave nothing running if one of them cannot start', async () => {
    const taken = await closing(startBroker())
    const first = await startBroker({ schemaRegistry: true })
    const registryPort = new URL(first.schemaRegistryUrl!).port
    await first.close()
    const properties = { 'ottla.schema.registry.port': registryPort }
    await expect(
      startBroker({ properties: { ...properties, 'ottla.console.port': taken.port } }),
    ).rejects.toThrow(/ottla.console.port=\d+ cannot be used: .*the port is in use/)
    const again = await closing(startBroker({ properties }))
    expect(again.schemaRegistryUrl).toBe(first.schemaRegistryUrl)
  })

  it('refuse a listener that does not exist', async () => {
    const properties = { 'ottla.console.listener': 'nowhere' }
    await expect(startBroker({ console: true, properties })).rejects.toThrow(
      'ottla.console.listener=nowhere is not a listener for clients',
    )
  })
})

describe('services of a cluster', () => {
  const { privateKey, certificate } = selfSigned([HOST], Date.now())
  const secured = {
    ...AUTHORIZER,
    'super.users': 'User:node',
    'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="secret" user_node="secret";',
    'ssl.keystore.key': privateKey,
    'ssl.keystore.certificate.chain': certificate,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.certificates': certificate,
  }

  it('reach other nodes with the login of their own, and outlive a failure', async () => {
    const options = {
      host: HOST,
      schemaRegistry: true,
      properties: { ...secured, ...OPEN_REGISTRY },
    }
    const cluster = await closing(startCluster(options))
    const urls = cluster.nodes.map((node) => node.schemaRegistryUrl)
    expect(new Set([...urls, cluster.schemaRegistryUrl]).size).toBe(4)
    for (const [index, url] of urls.entries()) {
      expect(await register(url, `s${index}`)).toMatchObject({ id: index + 1 })
    }
    await cluster.nodes[0]!.kill()
    await expect(fetch(`${urls[0]}/subjects`)).rejects.toThrow()
    await expect.poll(() => register(urls[1], 's3')).toMatchObject({ id: 4 })
    await cluster.nodes[0]!.start()
    await expect.poll(() => get(`${urls[0]}/subjects`)).toEqual(['s0', 's1', 's2', 's3'])
  })
})

describe('the console of a broker with users', () => {
  async function secured() {
    const users = ['admin', 'ann'].map((username) => ({ username, password: 'secret' }))
    const broker = await closing(
      startBroker({
        console: true,
        users,
        topics: ['open', 'listed', 'hidden'],
        groups: ['mine', 'theirs'].map((groupId) => ({
          groupId,
          offsets: ['open', 'hidden'].map((topic) => ({ topic, partition: 0, offset: 0 })),
        })),
        properties: { ...AUTHORIZER, 'super.users': 'User:admin', 'quota.window.num': 100 },
      }),
    )
    const sasl = { mechanism: 'plain', ...users[0]! } as const
    const kafka = new Kafka({ brokers: broker.brokers, sasl, logLevel: logLevel.NOTHING })
    const granted = [
      [ResourceType.TOPIC, 'open', Operation.READ],
      [ResourceType.TOPIC, 'listed', Operation.DESCRIBE],
      [ResourceType.GROUP, 'mine', Operation.DESCRIBE],
    ] as const
    const acl = granted.map(([resourceType, resourceName, operation]) => ({
      resourceType,
      resourceName,
      resourcePatternType: PatternType.LITERAL,
      principal: 'User:ann',
      host: '*',
      operation,
      permissionType: Permission.ALLOW,
    }))
    await (await connected(kafka.admin())).createAcls({ acl })
    const view = (path: string, user = 'ann') =>
      get(`${broker.consoleUrl}/api/${path}`, `${user}:secret`)
    return { broker, kafka, sasl, view }
  }

  it('asks for a password, on its page too', async () => {
    const { consoleUrl } = (await secured()).broker
    for (const path of ['/', '/api/topics']) {
      expect(await get(consoleUrl + path)).toBe(401)
      expect(await get(consoleUrl + path, 'ann:wrong')).toBe(401)
    }
  })

  it('shows a user what the ACLs allow, and no more', async () => {
    const { view } = await secured()
    expect(await view('topics')).toMatchObject([{ name: 'listed' }, { name: 'open' }])
    expect(await view('topics/open/records')).toMatchObject({ records: [] })
    expect(await view('topics/listed')).toMatchObject({ settings: [] })
    expect((await view('topics/listed', 'admin')).settings).not.toEqual([])
    expect(await view('groups')).toMatchObject([{ groupId: 'mine' }])
    expect(await view('groups/mine')).toMatchObject({ partitions: [{ topic: 'open' }] })
    expect((await view('cluster')).brokers).toEqual([
      expect.not.objectContaining({ bytes: expect.anything() }),
    ])
    for (const path of ['topics/listed/records', 'topics/hidden', 'groups/theirs']) {
      expect([path, await view(path)]).toEqual([path, 403])
    }
  })

  it('charges what a user reads to the quota of that user', async () => {
    const { broker, kafka, sasl, view } = await secured()
    const producer = await connected(kafka.producer())
    await producer.send({ topic: 'open', messages: [{ value: 'a'.repeat(10_000) }] })
    const login = {
      'security.protocol': 'SASL_PLAINTEXT',
      'sasl.username': sasl.username,
      'sasl.password': sasl.password,
    }
    const admin = await clusterClient(broker.bootstrapServers, { login })
    onTestFinished(() => admin.close())
    const entity = [{ entityType: 'user', entityName: 'ann' }]
    const ops = [{ key: 'consumer_byte_rate', value: 10, remove: false }]
    await admin.send('AlterClientQuotas', { entries: [{ entity, ops }], validateOnly: false })
    expect((await view('topics/open/records')).records).toHaveLength(1)
    expect(await view('topics/open/records')).toBe(429)
    expect((await view('topics/open/records', 'admin')).records).toHaveLength(1)
  })
})
