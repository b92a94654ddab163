import { once } from 'node:events'
import { createServer } from 'node:http'
import { describe, expect, it, onTestFinished } from 'vitest'
import { OPEN_ADMIN_PORT } from '../../../src/embed/admin/open-admin-port.ts'
import { connectBroker, startBroker, startCluster } from '../../../src/embed/index.ts'
import { connected } from '../../connected.ts'
import { HostileClient } from '../../hostile/hostile-client.ts'
import { billing, clientOf, PATIENT, started, warnings } from '../../unit/embed/billing.ts'

const BRIEFLY = { timeoutMs: 300 }
const STATE = { name: 'state', configs: { 'cleanup.policy': 'compact', 'ottla.key.index': true } }
const topics = ['orders', 'invoices', 'mails', STATE]

async function throughAdminPort(added?: object) {
  const { url, close } = await (await started({ topics }))[OPEN_ADMIN_PORT]()
  onTestFinished(close)
  if (added === undefined) return connectBroker({ adminUrl: url })
  await fetch(`${url}/v1/test/brokers`, { method: 'POST', body: JSON.stringify(added) })
  return connectBroker({ adminUrl: `${url}/v1/test/brokers/1` })
}

/** Runs a service that copies records, and whose handler waits until `release` is called. */
async function service(broker, groupId: string, from: string, to: string) {
  const handler = { hasBegun: false, release: () => {} }
  const released = new Promise<void>((resolve) => Object.assign(handler, { release: resolve }))
  const producer = await connected(clientOf(broker).producer())
  const consumer = await connected(clientOf(broker).consumer({ groupId, maxWaitTimeInMs: 100 }))
  onTestFinished(() => handler.release())
  await consumer.subscribe({ topic: from })
  await consumer.run({
    async eachMessage({ message: { value } }) {
      handler.hasBegun = true
      await released
      await producer.send({ topic: to, messages: [{ value }] })
    },
  })
  await broker.waitForConsumer(from, PATIENT)
  return Object.assign(handler, { consumer })
}

/** Returns a function that fetches `orders` once, as a consumer without a group does. */
async function fetcher(broker, version = 11) {
  const client = await HostileClient.connect(broker.port)
  onTestFinished(() => client.raw.destroy())
  const metadata = await client.send('Metadata', 12, { topics: [{ name: 'orders' }] })
  const named = version < 13 ? { topic: 'orders' } : { topicId: metadata.topics[0].topicId }
  return (fetchOffset: number, maxWaitMs = 60_000) => {
    const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1e6 }]
    const request = { maxWaitMs, minBytes: 1, topics: [{ partitions, ...named }] }
    return Promise.allSettled([client.send('Fetch', version, request)])
  }
}

describe.each([
  ['startBroker', () => started({ topics }, startBroker)],
  ['startCluster', () => started({ topics }, startCluster)],
  ['connectBroker', () => throughAdminPort()],
  ['an added cluster', () => throughAdminPort({ topics, brokers: 3 })],
])('clearRecords of %s', (_, start) => {
  it('waits for a chain of services, which then go on as the same members', async () => {
    const broker = await start()
    const mailing = await service(broker, 'mailing', 'invoices', 'mails')
    const first = await service(broker, 'billing', 'orders', 'invoices')
    const group = await broker.waitForGroup('billing', 'Stable')
    await broker.produce('orders', ['old'])
    await expect(broker.clearRecords(BRIEFLY)).rejects.toThrow('billing has not finished orders-0')
    first.release()
    await expect.poll(() => mailing.hasBegun).toBe(true)
    await expect(broker.clearRecords(BRIEFLY)).rejects.toThrow('mailing has not finished')
    expect(await broker.records('orders')).toHaveLength(1)
    mailing.release()
    await broker.clearRecords(PATIENT)
    await broker.produce('orders', ['new'])
    const mails = await broker.waitForRecords('mails', PATIENT)
    expect(mails.map((it) => [it.offset, it.text()])).toEqual([[1, 'new']])
    expect(await broker.waitForGroup('billing', 'Stable')).toEqual(group)
  })

  it('empties compacted topics and their index, and leaves schemas and kept topics', async () => {
    const broker = await start()
    await broker.produce('orders', [{ value: 1 }], { valueSchema: { schema: '"int"' } })
    await expect(broker.clearRecords({ keep: ['order'] })).rejects.toThrow('did you mean orders?')
    const opening = [{ key: 'ann', value: 'open', expectedOffset: -1 }]
    void broker.produce('state', opening)
    await broker.clearRecords({ keep: ['orders'] })
    expect([await broker.records('state'), await broker.get('state', 'ann')]).toEqual([
      [],
      undefined,
    ])
    expect(await broker.produce('state', opening)).toEqual([{ partition: 0, offset: 1 }])
    expect((await broker.records('orders'))[0].json()).toBe(1)
  })
})

describe('clearRecords', () => {
  it('waits for an open transaction, whose producer then goes on', async () => {
    const broker = await started()
    const producer = await connected(clientOf(broker).producer({ transactionalId: 'bank' }))
    for (const end of ['abort', 'commit']) {
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'orders', messages: [{ value: end }] })
      await expect(broker.clearRecords(BRIEFLY)).rejects.toThrow('transaction of bank is open')
      await transaction[end]()
      await broker.clearRecords(PATIENT)
      expect(await broker.records('orders')).toEqual([])
    }
  })

  it('leaves nothing for the next leader to bring back', async () => {
    const cluster = await started({ topics }, startCluster)
    await cluster.produce('state', [{ key: 'ann', value: 'old' }])
    await cluster.clearRecords()
    await (await cluster.leaderOf('state')).kill()
    await cluster.leaderOf('state', 0, PATIENT)
    expect(await cluster.records('state')).toEqual([])
    await cluster.produce('state', [{ key: 'ann', value: 'new' }])
    await cluster.clearRecords(PATIENT)
    expect(await cluster.records('state')).toEqual([])
  })

  it('waits until a consumer without a group fetches again after its fetch ahead', async () => {
    const broker = await started()
    const fetchAt = await fetcher(broker)
    await broker.produce('orders', ['tea'])
    await fetchAt(0)
    await expect(broker.clearRecords(BRIEFLY)).rejects.toThrow(
      /client .* has not finished orders-0/,
    )
    await fetchAt(1, 0)
    await expect(broker.clearRecords(BRIEFLY)).rejects.toThrow('has stopped fetching')
    void fetchAt(1)
    await broker.clearRecords(PATIENT)
  })

  it('counts the quiet from the end of a long handler, whose write may be under way', async () => {
    const broker = await started()
    const fetchAt = await fetcher(broker)
    await broker.produce('orders', ['tea'])
    await fetchAt(0)
    const clearing = broker.clearRecords({ quietMs: 5_000, timeoutMs: 0 }).catch(String)
    await expect(broker.clearRecords({ timeoutMs: 1_000 })).rejects.toThrow('has not finished')
    void fetchAt(1)
    expect(await clearing).toContain('quiet')
  })

  it('does without commits, or without a paused group, if it is told to', async () => {
    const broker = await started()
    const { consumer, handled } = await billing(broker, { autoCommit: false, maxWaitTimeInMs: 50 })
    await broker.produce('orders', ['a'])
    await broker.clearRecords(PATIENT)
    await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '1' }])
    await broker.produce('orders', ['b'])
    await expect.poll(() => broker.clearRecords(BRIEFLY).catch(String)).toContain('not committed')
    await broker.clearRecords({ waitForCommits: false, ...PATIENT })
    expect(handled).toEqual(['a', 'b'])
    consumer.pause([{ topic: 'orders' }])
    await expect.poll(() => broker.waitForConsumer('orders', BRIEFLY).catch(String)).toBeDefined()
    await broker.produce('orders', ['c'])
    await expect(broker.clearRecords(BRIEFLY)).rejects.toThrow('group billing')
    await broker.clearRecords({ ignore: ['billing'] })
  })

  it('waits for a handler whose record is committed already', async () => {
    const broker = await started({ topics })
    const handler = await service(broker, 'billing', 'orders', 'invoices')
    await broker.produce('orders', ['tea'])
    await expect.poll(() => handler.hasBegun).toBe(true)
    await handler.consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '1' }])
    await expect(broker.clearRecords(BRIEFLY)).rejects.toThrow(/billing .* has stopped fetching/)
  })

  it('waits for a webhook', async () => {
    const broker = await started({ http: true })
    const server = createServer().listen(0, '127.0.0.1')
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    const url = `http://127.0.0.1:${server.address().port}`
    await broker.subscriptions.create({ name: 'hook', topic: 'orders', url })
    for (const value of ['old', 'new']) {
      const requested = once(server, 'request')
      await broker.produce('orders', [value])
      await expect(broker.clearRecords(BRIEFLY)).rejects.toThrow('ottla-webhook-hook has not')
      const [, response] = await requested
      response.end()
      await broker.clearRecords(PATIENT)
    }
  })
})

describe('waitForConsumer', () => {
  it('needs a waiting fetch with a valid offset in each partition', async () => {
    const broker = await started({ topics: [{ name: 'orders', partitions: 2 }] })
    await expect(broker.waitForConsumer('order', BRIEFLY)).rejects.toThrow('did you mean orders?')
    const fetchAt = await fetcher(broker)
    const ofFirst = (options) => broker.waitForConsumer('orders', { partition: 0, ...options })
    await fetchAt(7)
    await expect(ofFirst(BRIEFLY)).rejects.toThrow('has no valid offset')
    void fetchAt(0)
    await ofFirst(PATIENT)
    await expect(broker.waitForConsumer('orders', BRIEFLY)).rejects.toThrow('fetches partition 1')
  })

  it('fails while one of two groups has no position, and when all have left', async () => {
    const broker = await started()
    const audit = await billing(broker, { groupId: 'audit' })
    await broker.waitForConsumer('orders', PATIENT)
    broker.faults.add({ api: 'ListOffsets', action: { hang: true } })
    const { consumer } = await billing(broker)
    await expect(broker.waitForConsumer('orders', BRIEFLY)).rejects.toThrow(
      /group billing has .*ignore: \["billing"\]/,
    )
    await broker.waitForConsumer('orders', { ignore: ['bill*'], ...PATIENT })
    broker.faults.clear()
    await Promise.all([consumer.stop(), audit.consumer.stop()])
    await expect(broker.waitForConsumer('orders', BRIEFLY)).rejects.toThrow('no consumer')
  })
})

it('produce stores during a rebalance, if it is told to', async () => {
  const broker = await started({ properties: { 'group.initial.rebalance.delay.ms': 3_000 } })
  const joining = billing(broker)
  await broker.waitForGroup('billing', 'PreparingRebalance', PATIENT)
  await broker.produce('orders', ['tea'], { waitForConsumers: false })
  expect(broker.recorder.requests.map(({ api }) => api)).not.toContain('SyncGroup')
  await joining
})

describe('reset warns', () => {
  it('of a running consumer on a cluster', async () => {
    const [cluster, warned] = [await started({}, startCluster), warnings()]
    await cluster.reset({ declared: true })
    expect(warned()).toBe('')
    await billing(cluster)
    await cluster.reset({ declared: true })
    expect(warned()).toContain('reset has met group billing on a cluster')
  })

  it('of a late write, and not of the writes of the next test', async () => {
    const [broker, warned] = [await started({ topics }), warnings()]
    const handler = await service(broker, 'billing', 'orders', 'invoices')
    const producer = await connected(clientOf(broker).producer())
    await broker.reset({ declared: true })
    for (const topic of ['mails', 'orders'])
      await producer.send({ topic, messages: [{ value: '' }] })
    await expect.poll(() => handler.hasBegun).toBe(true)
    await broker.reset()
    expect(warned()).toBe('')
    handler.release()
    await expect.poll(warned).toContain('has written to invoices after a reset')
  })

  it('of a transactional producer', async () => {
    const [broker, warned] = [await started(), warnings()]
    const settings = { transactionalId: 'bank', retry: { retries: 5 } }
    const transaction = await (await connected(clientOf(broker).producer(settings))).transaction()
    await broker.reset({ declared: true })
    await expect(transaction.send({ topic: 'orders', messages: [{ value: '' }] })).rejects.toThrow()
    expect(warned()).toContain('deleted the transactional id bank')
  })

  it.each([
    [13, 'keeps the topic id'],
    [11, 'has removed its offset 1'],
  ])('of a consumer that repeats its Fetch v%i', async (version, harm) => {
    const [broker, warned] = [await started(), warnings()]
    const fetchAt = await fetcher(broker, version)
    await broker.produce('orders', ['tea'])
    await fetchAt(1, 0)
    await expect(broker.waitForRecords('mails', BRIEFLY)).rejects.toThrow(
      /client .* started behind/,
    )
    await broker.reset({ declared: true })
    await expect.poll(() => fetchAt(1, 0).then(warned)).toContain(harm)
    await expect(broker.waitForRecords('mails', BRIEFLY)).rejects.toThrow(harm)
  })
})
