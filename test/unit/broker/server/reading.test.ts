import { describe, expect, test } from 'vitest'
import type { BrokerContext } from '../../../../src/broker/api/request-context.ts'
import { NO_RESPONSE } from '../../../../src/broker/api/request-context.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { NODE_CLIENT_ID } from '../../../../src/broker/peer/peer.ts'
import { Authorizer } from '../../../../src/security/acls/authorizer.ts'
import { World } from '../../../sim/world.ts'
import { produce as produceFrame } from './frames.ts'
import { serve } from './harness.ts'
import { fetch, ModelClient, produce } from './model-client.ts'
import { ModelNode, type ModelSettings, THROTTLED } from './model-node.ts'

const KIB = 1024
const MIB = 1024 * KIB

/** Starts a node that has no follower, so that requests with acks=all keep their memory. */
async function start(settings: Partial<ModelSettings> = {}) {
  const world = new World(1)
  const usual = { limitBytes: MIB, quotaBytesPerSecond: KIB, hasSasl: false }
  const node = new ModelNode(world, { ...usual, ...settings })
  await node.server.start()
  const connect = (clientId = 'test') =>
    new ModelClient(world, node.connect(), 'producer', clientId)
  return {
    node,
    memory: node.server.memory,
    connect,
    connectMany: (count: number, id?: string) => Array.from({ length: count }, () => connect(id)),
    pass: (ms: number) => world.finish(world.sleep(ms), 2 * ms, 'the time'),
    started: ({ sentMs }: ModelClient) => [...sentMs.keys()].filter((it) => node.startedMs.has(it)),
  }
}

describe('hundreds of producers', () => {
  test('that send their first request take twice the limit, and 8 KiB each', async () => {
    const { memory, connectMany, pass } = await start()
    for (const client of connectMany(300)) await client.send(produce(-1, 60 * KIB))
    await pass(1_000)
    expect(memory.isOverdrawn).toBe(true)
    expect(memory.usedBytes).toBeLessThan(3 * MIB + 300 * 8 * KIB)
  })

  test('that have produced before take twice the limit', async () => {
    const { memory, connectMany, pass } = await start()
    const clients = connectMany(300)
    for (const request of [produce(0, 10 * KIB), produce(-1, 100 * KIB)]) {
      for (const client of clients) await client.send(request)
      await pass(1_000)
    }
    expect(memory.isOverdrawn).toBe(true)
    expect(memory.usedBytes).toBeLessThan(2 * MIB + 128 * KIB)
  })

  test('that wait for the disk keep to the limit', async () => {
    const { node, memory, connectMany, pass } = await start()
    node.diskStallsUntilMs = 5_000
    for (const client of connectMany(100)) await client.send(produce(1, 100 * KIB))
    await pass(1_000)
    expect(memory.usedBytes).toBeLessThan(2 * MIB + 128 * KIB)
  })
})

describe('a large request is read', () => {
  test('while long polls fill the memory', async () => {
    const { memory, connect, connectMany, pass, started } = await start()
    const poll = fetch({ maxWaitMs: 900, maxBytes: 0 }, 10 * KIB)
    for (const client of connectMany(20)) await client.send(poll)
    await pass(10)
    expect(memory.isExhausted).toBe(true)
    const client = connect()
    await client.send(produce(1, MIB))
    await pass(10)
    expect(started(client)).toHaveLength(1)
  })

  test('while several incomplete ones exceed the limit each', async () => {
    const { memory, connectMany, pass, started } = await start()
    const clients = connectMany(3)
    // Memory is lent while the frames begin, so that all of them grow.
    memory.release(20 * MIB)
    for (const client of clients) void client.send(produce(1, 5 * MIB), { pieces: 4 })
    await pass(10)
    memory.charge(20 * MIB)
    await pass(200)
    expect(clients.flatMap(started)).toHaveLength(3)
  })

  test('while a throttled client has a complete one', async () => {
    const { connect, pass, started } = await start()
    const [slow, other] = [connect(THROTTLED), connect()]
    await slow.send(produce(-1, 12 * KIB))
    await slow.send(fetch({ maxWaitMs: 0, maxBytes: 0 }, 900 * KIB))
    await pass(5_000)
    // The response to the first request begins another pause.
    await connect().send(fetch({ replicaId: 1, maxWaitMs: 0, maxBytes: 0 }))
    await pass(10)
    expect(started(slow)).toHaveLength(1)
    for (let count = 0; count < 2; count++) await other.send(produce(-1, 500 * KIB))
    await pass(100)
    expect(started(other)).toHaveLength(2)
  })
})

test.each([
  ['may act as a node', 1, { superUser: 'ANONYMOUS' }],
  ['lacks ClusterAction', 0, { superUser: 'other' }],
  ['has not logged in', 0, { superUser: 'ANONYMOUS', hasSasl: true }],
  ['is on a listener for clients', 0, { superUser: 'ANONYMOUS', acceptsNodes: false }],
])(
  'a client with the id of a node that %s gets %i large requests past the line',
  async (...row) => {
    const [, count, { superUser, ...settings }] = row
    const authorizer = new Authorizer({ superUsers: `User:${superUser}`, allowWithoutAcls: false })
    const context = {
      authorizer,
      metadata: new MetadataStore('cluster'),
    } as unknown as BrokerContext
    const { memory, connect, pass } = await start({ context, ...settings })
    memory.charge(4 * MIB)
    const client = connect(`${NODE_CLIENT_ID}1`)
    await client.send(fetch({ maxWaitMs: 0, maxBytes: 0 }, 200 * KIB))
    await pass(100)
    expect(Math.floor(client.socket.writeProgress / (200 * KIB))).toBe(count)
  },
)

test('clients that fall silent while they wait in line are closed together', async () => {
  const { node, connectMany, pass } = await start({ limitBytes: 64 * KIB })
  const head = produce(1, MIB)(0, 'test').subarray(0, 10 * KIB)
  for (const { socket } of connectMany(50)) socket.write([head])
  await pass(45_000)
  expect(node.server.memory.isExhausted).toBe(false)
})

test('the requests of a throttled client take the memory of one read', async () => {
  const { memory, connect, pass, started } = await start()
  const client = connect(THROTTLED)
  for (let count = 0; count < 2; count++) await client.send(produce(1, 200 * KIB))
  await pass(1_000)
  expect(started(client)).toHaveLength(1)
  expect(memory.usedBytes).toBeLessThanOrEqual(128 * KIB)
})

test('a throttled client is read until it sends more, so that TCP shows its close', async () => {
  const { node, connect, pass } = await start()
  const client = connect(THROTTLED)
  await client.send(produce(1, 200 * KIB))
  await pass(100)
  let reads = 0
  node.onRead = () => void reads++
  for (let count = 0; count < 2; count++) await client.send(produce(1, 10)).then(() => pass(100))
  expect(reads).toBe(1)
})

test('a producer with acks=0 is not closed for its wait behind slow uploads', async () => {
  const { node, memory, connect, connectMany, pass, started } = await start({ limitBytes: 4 * MIB })
  const client = connect()
  await client.send(produce(0, 10))
  memory.charge(4 * MIB - 200 * KIB)
  const frame = produce(1, MIB)(0, 'test')
  const [slow] = connectMany(1)
  for (let at = 0; at < frame.length; at += 20 * KIB) {
    slow.socket.write([frame.subarray(at, at + 20 * KIB)])
    await pass(1_000)
    if (at === 300 * KIB) void client.send(produce(0, 200 * KIB))
  }
  expect(started(client)).toHaveLength(2)
  expect(node.log).toEqual([])
})

test.each([
  ['closes', (socket) => socket.end()],
  ['falls silent', () => {}],
])('the log warns if a producer with acks=0 %s within a request', async (_, leave) => {
  const { node, connect, pass } = await start()
  const clients = [1, 0].map((acks) => [connect(`acks-${acks}`), acks] as const)
  for (const [client, acks] of clients) {
    await client.send(produce(acks, 10))
    client.socket.write([produce(acks, KIB)(1, 'test').subarray(0, 100)])
    await pass(100)
    leave(client.socket)
  }
  await pass(60_000)
  expect(node.log.filter(({ fields }) => /lost/.test(fields.reason))).toMatchObject([
    { level: 'warn', fields: { reason: 'records with acks=0 may be lost', clientId: 'acks-0' } },
  ])
})

test('a connection whose quota pauses it for longer than the idle time is not closed', async () => {
  const { node, connect, pass, started } = await start({ quotaBytesPerSecond: 50 })
  const client = connect(THROTTLED)
  await client.send(produce(0, 40 * KIB))
  await pass(10)
  await client.send(produce(0, 10))
  await pass(700_000)
  expect(started(client)).toHaveLength(1)
  await pass(200_000)
  expect(started(client)).toHaveLength(2)
  expect(node.log).toEqual([])
})

test('a follower whose reports get no response loses no records when it is reset', async () => {
  const handle = ({ caller }, { acks }) => {
    caller.isFollower = true
    return acks === 0 ? NO_RESPONSE : { responses: [] }
  }
  const { connect, log, server } = await serve({ Produce: { versions: [3, 9], handle } })
  const client = await connect()
  client.send(Buffer.concat([0, 1].map((each) => produceFrame(1, each, Buffer.alloc(1)))))
  await client.responses(1)
  client.socket.resetAndDestroy()
  await expect.poll(() => server.connectionCount).toBe(0)
  expect(log).toEqual([])
})

test('the log says that records may be lost when a connection with acks=0 is reset', async () => {
  const handle = (_, { acks }) => (acks === 0 ? NO_RESPONSE : { responses: [] })
  const { connect, log } = await serve({ Produce: { versions: [3, 9], handle } })
  for (const acks of [1, 0]) {
    const client = await connect()
    client.send(Buffer.concat([acks, 1].map((each) => produceFrame(1, each, Buffer.alloc(1)))))
    await client.responses(1 + acks)
    client.socket.resetAndDestroy()
  }
  await expect
    .poll(() => log)
    .toMatchObject([{ level: 'warn', fields: { reason: 'records with acks=0 may be lost' } }])
})
