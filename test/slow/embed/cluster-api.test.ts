import { Kafka, logLevel } from 'kafkajs'
import { describe, expect, it, onTestFinished } from 'vitest'
import {
  type EmbeddedCluster,
  type StartClusterOptions,
  startCluster,
} from '../../../src/embed/index.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { startReceiver } from '../../receiver.ts'
import { clientOf as ownClientOf } from '../../unit/client/with-client.ts'

async function started(options: StartClusterOptions = {}): Promise<EmbeddedCluster> {
  const cluster = await startCluster({ host: HOST, topics: ['orders'], ...options })
  onTestFinished(() => cluster.close())
  return cluster
}

function clientOf(brokers: string[], retries = 30): Kafka {
  const retry = { retries, initialRetryTime: 20, maxRetryTime: 200 }
  return new Kafka({ brokers, logLevel: logLevel.NOTHING, connectionTimeout: 20_000, retry })
}

async function texts(cluster: EmbeddedCluster, topic = 'orders') {
  return (await cluster.records(topic)).map((record) => record.text())
}

async function partitionsOf({ brokers }: EmbeddedCluster, topic = 'orders') {
  const admin = await connected(clientOf(brokers).admin())
  return (await admin.fetchTopicMetadata({ topics: [topic] })).topics[0]?.partitions ?? []
}

describe('records of a cluster', () => {
  it('are stored once and in order while their leader is killed, and read without a quorum', async () => {
    const cluster = await started({
      topics: [{ name: 'orders', configs: { 'max.message.bytes': 500 } }],
    })
    const values = Array.from({ length: 3_000 }, (_, index) => `order ${index}`)
    const producing = cluster.produce('orders', values)
    await cluster.waitForRecords('orders')
    const first = await cluster.leaderOf('orders')
    await first.kill()
    await producing
    expect(await texts(cluster)).toEqual(values)

    const second = await cluster.leaderOf('orders')
    expect(second).not.toBe(first)
    await second.kill()
    expect(await texts(cluster)).toEqual(values)
    await expect(cluster.leaderOf('orders', 0, { timeoutMs: 1 })).rejects.toThrow(/no leader/)
  })

  it('with one replica are missed with a reason while their node is stopped', async () => {
    const cluster = await started({ replicationFactor: 1 })
    await cluster.produce('orders', ['a'])
    const leader = await cluster.leaderOf('orders')
    await leader.stop()
    const reason = 'no running node has a replica of orders-0'
    await expect(cluster.records('orders')).rejects.toThrow(reason)
    await expect(cluster.waitForRecords('orders', { timeoutMs: 1 })).rejects.toThrow(reason)
    await cluster.produce('invoices', ['b'])
    await Promise.all([cluster.waitForRecords('orders'), leader.start()])
    await expect(startCluster({ replicationFactor: 4 })).rejects.toThrow(/from 1 to the 3 nodes/)
  })

  it('have schemas, which the registry of each node knows, also with a stopped clock', async () => {
    const cluster = await started({ schemaRegistry: true })
    cluster.clock.freeze()
    cluster.faults.add({ api: 'Produce', action: { hang: true } })
    await cluster.produce('orders', [{ value: 5 }], { valueSchema: { schema: '"int"' } })
    expect((await cluster.records('orders'))[0]?.json()).toBe(5)
    for (const { schemaRegistryUrl } of cluster.nodes) {
      expect(await (await fetch(`${schemaRegistryUrl}/subjects`)).json()).toEqual(['orders-value'])
    }
  })
})

describe('moveLeader', () => {
  it.each([1, 2, 3])('leads clients to each node, with %i replicas', async (replicationFactor) => {
    const cluster = await started({ replicationFactor })
    for (const node of cluster.nodes) {
      expect(await cluster.moveLeader('orders', 0, node.id)).toBe(node)
      const producer = await connected(clientOf(cluster.brokers, 0).producer())
      await producer.send({ topic: 'orders', messages: [{ value: `at ${node.id}` }] })
      const [{ leader, replicas } = {}] = await partitionsOf(cluster)
      expect([leader, replicas?.length]).toEqual([node.id, replicationFactor])
    }
    const moved = await cluster.moveLeader('orders')
    expect(moved.id).not.toBe(2)
    await cluster.clock.advance('1h')
    expect(await cluster.leaderOf('orders')).toBe(moved)
    expect(await texts(cluster)).toEqual(['at 0', 'at 1', 'at 2'])
  })

  it('refuses what does not exist or run', async () => {
    const cluster = await started()
    await cluster.nodes[0]?.stop()
    await expect(cluster.moveLeader('orders', 0, 0)).rejects.toThrow('node 0 is stopped')
    await expect(cluster.moveLeader('orders', 0, 3)).rejects.toThrow('there is no node 3')
    await expect(cluster.moveLeader('orders', 1)).rejects.toThrow('no partition 1 of topic orders')
    await expect(cluster.leaderOf('other')).rejects.toThrow('there is no topic other')
  })
})

describe('the clock of a cluster', () => {
  it('ends transactions and retention, and costs no node its place', async () => {
    const cluster = await started({ topics: [{ name: 'orders', partitions: 3 }] })
    const before = await partitionsOf(cluster)
    const identity = { transactionalId: 'a', idempotent: true }
    const producer = await connected(clientOf(cluster.brokers).producer(identity))
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'orders', messages: [{ partition: 0, value: 'open' }] })
    await cluster.produce('orders', [{ partition: 0, value: 'behind it' }])
    const committed = () => cluster.records('orders', { isolationLevel: 'read_committed' })
    expect(await committed()).toEqual([])
    await cluster.clock.advance('2m')
    await expect.poll(committed).toHaveLength(1)
    await cluster.clock.advance('8d')
    expect(await texts(cluster)).toEqual([])
    expect(await partitionsOf(cluster)).toEqual(before)
  })

  it('may stand still through a failover and a restart', async () => {
    const offsets = [{ topic: 'orders', partition: 0, offset: 0 }]
    const cluster = await started({ groups: [{ groupId: 'app', offsets }] })
    cluster.clock.freeze()
    const consumer = await connected(
      clientOf(cluster.brokers).consumer({ groupId: 'app', maxWaitTimeInMs: 50 }),
    )
    const leader = await cluster.leaderOf('orders')
    await leader.kill()
    await cluster.produce('orders', ['a'])
    await cluster.waitForGroup('app', 'Empty')
    await expect(cluster.caughtUp('app', { timeoutMs: 1 })).rejects.toThrow(/at 0 of 1/)
    await leader.start()
    await consumer.subscribe({ topic: 'orders' })
    await consumer.run({ eachMessage: async () => {} })
    await cluster.waitForGroup('app', 'Stable')
    await cluster.caughtUp('app')
  })
})

describe('faults in a cluster', () => {
  it('hit clients and spare the replication, as the recorder does', async () => {
    const cluster = await started()
    const fetches = cluster.faults.add({ api: 'Fetch', action: { hang: true } })
    const lost = cluster.faults.add({ api: 'Produce', nth: 1, action: { drop: 'after' } })
    const producer = await connected(clientOf(cluster.brokers).producer())
    await producer.send({ topic: 'orders', acks: -1, messages: [{ value: 'twice' }] })
    expect([fetches.fired, lost.fired, await texts(cluster)]).toEqual([0, 1, ['twice', 'twice']])
    expect(new Set(cluster.recorder.requests.map(({ clientId }) => clientId))).toEqual(
      new Set(['kafkajs']),
    )
  })

  it('hit a request once, whichever node forwards it to the controller', async () => {
    const cluster = await started()
    const client = await ownClientOf(cluster)
    for (const { id } of cluster.nodes) {
      const name = `lost-${id}`
      const topics = [
        { name, numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] },
      ]
      const fault = cluster.faults.add({ api: 'CreateTopics', action: { drop: 'after' } })
      const creating = client.sendToBroker(id, 'CreateTopics', { topics, timeoutMs: 10_000 })
      await expect(creating).rejects.toThrow(/closed/)
      expect([fault.fired, await cluster.records(name)]).toEqual([1, []])
      cluster.faults.clear()
    }
    const recorded = cluster.recorder.requests.filter(({ api }) => api === 'CreateTopics')
    expect(recorded).toHaveLength(3)
  })
})

describe('reset of a cluster', () => {
  it('empties it, also a node that was stopped meanwhile, and tells of each topic once', async () => {
    const offsets = [{ topic: 'orders', partition: 0, offset: 1 }]
    const cluster = await started({ groups: [{ groupId: 'app', offsets }] })
    const events: string[] = []
    cluster.on('topicCreated', ({ topic }) => events.push(`+${topic}`))
    cluster.on('topicDeleted', ({ topic }) => events.push(`-${topic}`))
    await cluster.produce('orders', ['old'])
    await cluster.waitForGroup('app', 'Empty')
    const away = await cluster.leaderOf('orders')
    await away.kill()
    await cluster.reset({ clock: true, faults: true })
    await cluster.waitForGroup('app', 'Dead')
    await cluster.produce('orders', ['new'])
    await away.start()
    await cluster.moveLeader('orders', 0, away)
    expect(await texts(cluster)).toEqual(['new'])
    expect(events.toSorted()).toEqual(['+orders', '-__consumer_offsets', '-orders'])
    await cluster.close()
    await expect(cluster.records('orders')).rejects.toThrow('the cluster is closed')
  })
})

describe('a cluster with TLS and users', () => {
  it('serves only those, and has subscriptions while its first node is down', async () => {
    const user = { username: 'alice', password: 'secret' }
    const cluster = await started({ tls: true, users: [user], http: true })
    const { brokers, ca = '' } = cluster
    const client = (password: string) =>
      new Kafka({
        ...{ brokers, logLevel: logLevel.NOTHING, connectionTimeout: 20_000, ssl: { ca } },
        sasl: { mechanism: 'scram-sha-256', ...user, password },
      })
    await expect(client('wrong').admin().connect()).rejects.toThrow(/authentication failed/i)
    const admin = await connected(client(user.password).admin())
    const advertised = (await admin.describeCluster()).brokers
    expect(advertised.map(({ host, port }) => `${host}:${port}`).sort()).toEqual(brokers.toSorted())

    const receiver = await startReceiver()
    onTestFinished(() => receiver.close())
    const hook = receiver.hook()
    await cluster.nodes[0]?.stop()
    await cluster.subscriptions.create({ name: 'billing', topic: 'orders', url: hook.url })
    const producer = await connected(client(user.password).producer())
    await producer.send({ topic: 'orders', messages: [{ value: '1' }] })
    await hook.received(1)
    await cluster.reset()
    expect(await cluster.subscriptions.list()).toEqual([])
  })
})
