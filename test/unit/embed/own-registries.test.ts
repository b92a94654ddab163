// Each broker and each cluster of a test has a registry that fits its records.
import { Kafka, logLevel } from 'kafkajs'
import { expect, it, onTestFinished, vi } from 'vitest'
import {
  connectBroker,
  type StartBrokerOptions,
  startBroker,
  startCluster,
} from '../../../src/embed/index.ts'
import { matchers } from '../../../src/embed/runners/matchers.ts'
import { startSharedBroker } from '../../../src/embed/runners/shared-broker.ts'

expect.extend(matchers)

const users = [{ username: 'ann', password: 'secret' }]
const PATIENT = { tags: 'system', timeout: 60_000 }

async function runWith(options: StartBrokerOptions) {
  const shared = await startSharedBroker(options)
  onTestFinished(() => shared.close(true).then(() => {}))
  return { adminUrl: shared.variables['OTTLA_ADMIN_URL']!, variables: shared.variables }
}

function request(address = '', path = '/subjects', body?: object) {
  const { origin, username, password } = new URL(address)
  const login = username && { authorization: `Basic ${btoa(`${username}:${password}`)}` }
  const headers = { 'content-type': 'application/json', ...login }
  return fetch(origin + path, {
    headers,
    ...(body && { method: 'POST', body: JSON.stringify(body) }),
  })
}

/** Registers a record with one text field, and resolves to the id of that schema. */
async function register(url: string | undefined, subject: string, field: string) {
  const schema = { type: 'record', name: 'R', fields: [{ name: field, type: 'string' }] }
  const answer = await request(url, `/subjects/${subject}/versions`, {
    schema: JSON.stringify(schema),
  })
  expect(answer.status).toBe(200)
  return (await answer.json()).id
}

it('an added broker decodes by its own registry, and its variables lead there', async () => {
  const { adminUrl, variables } = await runWith({ schemaRegistry: true })
  for (const name of ['KAFKA_BROKERS', 'SCHEMA_REGISTRY_URL']) {
    for (const each of [name, `APP_${name}`]) vi.stubEnv(each, variables[name])
  }
  onTestFinished(() => void vi.unstubAllEnvs())
  await register(variables['SCHEMA_REGISTRY_URL'], 'orders-value', 'order')
  await using broker = await connectBroker({ adminUrl, newBroker: {} })
  const id = await register(broker.schemaRegistryUrl, 'refunds-value', 'refund')
  await broker.produce('refunds', [Buffer.from([0, 0, 0, 0, id, 2, 97])])
  expect((await broker.records('refunds'))[0].json()).toEqual({ refund: 'a' })
  expect(broker.env).toMatchObject({
    KAFKA_BROKERS: broker.bootstrapServers,
    APP_KAFKA_BROKERS: broker.bootstrapServers,
    SCHEMA_REGISTRY_URL: broker.schemaRegistryUrl,
    APP_SCHEMA_REGISTRY_URL: broker.schemaRegistryUrl,
  })
})

it("no record with an id of the run's registry passes for another one", async () => {
  const { adminUrl, variables } = await runWith({ schemaRegistry: true })
  await using broker = await connectBroker({ adminUrl, newBroker: {} })
  await broker.produce('orders', [{ value: 'tea' }], { valueSchema: { schema: '"string"' } })
  const id = await register(variables['SCHEMA_REGISTRY_URL'], 'refunds-value', 'refund')
  await broker.produce('refunds', [{ key: 'a', value: Buffer.from([0, 0, 0, 0, id, 2, 97]) }])
  const expectNo = (record) =>
    expect(broker).not.toReceiveRecord('refunds', record, { timeoutMs: 0 })
  await expect(expectNo({ value: { refund: 'a' } })).rejects.toThrow('no schema has this id')
  await expectNo({ key: 'b', value: { refund: 'a' } })
  await expectNo({ value: Buffer.of(1) })
})

it('no two brokers of a run give the same id', async () => {
  const { adminUrl, variables } = await runWith({ schemaRegistry: true })
  vi.stubEnv('SCHEMA_REGISTRY_URL', variables['SCHEMA_REGISTRY_URL'])
  onTestFinished(() => void vi.unstubAllEnvs())
  const ids = [await register(variables['SCHEMA_REGISTRY_URL'], 'a', 'a')]
  const added = () => connectBroker({ adminUrl, newBroker: {} })
  for (const start of [added, added, () => startBroker()]) {
    await using broker = await start()
    await broker.produce('orders', [{ value: 'tea' }], { valueSchema: { schema: '"string"' } })
    ids.push((await broker.records('orders'))[0].value.readInt32BE(1))
  }
  expect(new Set(ids).size).toBe(4)
})

it("an added registry has the run's compatibility level", async () => {
  const properties = { 'ottla.schema.registry.compatibility.level': 'FULL' }
  const { adminUrl } = await runWith({ schemaRegistry: true, properties })
  const added = await (await request(adminUrl, '/v1/test/brokers', {})).json()
  const config = await (await request(added.schemaRegistryUrl, '/config')).json()
  expect(config.compatibilityLevel).toBe('FULL')
})

it('beside a run without a registry, a broker has one only if it asks', async () => {
  const { adminUrl } = await runWith({})
  await using plain = await connectBroker({ adminUrl, newBroker: {} })
  await using asking = await connectBroker({ adminUrl, newBroker: { schemaRegistry: true } })
  expect(plain.schemaRegistryUrl).toBeUndefined()
  expect((await fetch(`${asking.schemaRegistryUrl}/subjects`)).status).toBe(200)
})

it.each([
  [{ users, schemaRegistry: true }, {}],
  [{ users, schemaRegistry: true }, { tls: true }],
  [{ users }, { schemaRegistry: true, brokers: 2 }],
  [{ schemaRegistry: true }, { users }],
])('with the run %j, the registry of %j needs a login', PATIENT, async (run, newBroker) => {
  const { adminUrl } = await runWith(run)
  await using broker = await connectBroker({ adminUrl, newBroker })
  const ofNodes = broker.env['SCHEMA_REGISTRY_URLS']?.split(',') ?? []
  for (const url of [broker.schemaRegistryUrl!, ...ofNodes]) {
    const answers = await Promise.all([request(url), request(new URL(url).origin)])
    expect(answers.map(({ status }) => status)).toEqual([200, 401])
  }
})

it('an added registry is open if that of the run is open by choice', async () => {
  const properties = { 'ottla.schema.registry.listener': 'none' }
  const { adminUrl } = await runWith({ users, schemaRegistry: true, properties })
  await using broker = await connectBroker({ adminUrl, newBroker: { users } })
  expect((await fetch(`${broker.schemaRegistryUrl}/subjects`)).status).toBe(200)
})

it('an added cluster has users and TLS, and loses a coordinator', PATIENT, async () => {
  const { adminUrl } = await runWith({ schemaRegistry: true })
  const newBroker = { brokers: 3, users, tls: true, topics: ['orders'] }
  await using cluster = await connectBroker({ adminUrl, newBroker })
  const admin = new Kafka({
    brokers: cluster.brokers,
    ssl: { ca: cluster.ca! },
    sasl: { mechanism: 'plain', ...users[0] },
    logLevel: logLevel.NOTHING,
  }).admin()
  expect((await admin.describeCluster().finally(admin.disconnect)).brokers).toHaveLength(3)
  const offsets = [{ topic: 'orders', partition: 0, offset: 0 }]
  await cluster.setGroupOffsets('billing', offsets)
  const coordinator = await cluster.coordinatorOf('billing')
  await coordinator.kill()
  expect((await cluster.coordinatorOf('billing')).id).not.toBe(coordinator.id)
  expect(await cluster.groupOffsets('billing')).toEqual(offsets)
})

it("a cluster's registry outlives each node, and a reset", PATIENT, async () => {
  await using cluster = await startCluster({ schemaRegistry: true })
  const { SCHEMA_REGISTRY_URL: url, SCHEMA_REGISTRY_URLS: list } = cluster.env
  expect(list).toBe(cluster.nodes.map((node) => node.schemaRegistryUrl).join())
  expect(await register(url, 'first', 'first')).toBe(1)
  for (const node of cluster.nodes) {
    await node.kill()
    expect(await register(url, `without-${node.id}`, `f${node.id}`)).toBe(node.id + 2)
    await node.start()
  }
  const leader = await cluster.leaderOf('_schemas')
  leader.isolate()
  expect(await register(url, 'isolated', 'isolated')).toBe(5)
  leader.heal()
  await cluster.reset()
  expect(await (await request(url)).json()).toEqual([])
})
