import { describe, expect, it } from 'vitest'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { billing, clientOf, PATIENT, started } from './billing.ts'
import { Consumer } from './check/scene.ts'

const AT_ONCE = { timeoutMs: 0 }

describe('a consumer with its defaults', () => {
  it('gets what produce stores at once, also beside a group with the same client id', async () => {
    const broker = await started({ topics: [{ name: 'orders', partitions: 2 }] })
    await billing(broker, { groupId: 'audit' })
    await broker.waitForGroup('audit', 'Stable', PATIENT)
    broker.faults.add({ api: 'ListOffsets', action: { delayMs: 300 } })
    const { handled } = await billing(broker)
    await broker.produce('orders', ['tea', 'rum'])
    await expect.poll(() => handled.toSorted()).toEqual(['rum', 'tea'])
  })

  it('gets what a client sends after the wait for a stable group', { tags: 'system' }, async () => {
    const broker = await started()
    const producer = await connected(clientOf(broker).producer())
    broker.faults.add({ api: 'ListOffsets', action: { delayMs: 300 } })
    const { handled } = await billing(broker)
    await broker.waitForGroup('billing', 'Stable', PATIENT)
    await producer.send({ topic: 'orders', messages: [{ value: 'tea' }] })
    await expect.poll(() => handled).toEqual(['tea'])
  })

  it('does not hold produce while it is paused, and gets the record afterwards', async () => {
    const broker = await started()
    const { consumer, handled } = await billing(broker, { maxWaitTimeInMs: 100 })
    consumer.pause([{ topic: 'orders' }])
    await broker.produce('orders', ['tea'])
    consumer.resume([{ topic: 'orders' }])
    await expect.poll(() => handled).toEqual(['tea'])
  })
})

describe('a wait that fails', () => {
  it('says that a group started behind the record, and that it has no member', async () => {
    const broker = await started()
    await broker.produce('orders', ['tea'])
    await expect(broker.waitForRecords('invoices', AT_ONCE)).rejects.toThrow(
      'has written to orders, to which no member of a group subscribes',
    )
    const { consumer } = await billing(broker)
    await broker.waitForGroup('billing', 'Stable', PATIENT)
    const behind = 'group billing started behind the records of orders-0, at offset 1'
    await expect(broker.waitForRecords('invoices', AT_ONCE)).rejects.toThrow(behind)
    await expect(broker.caughtUp('billing', AT_ONCE)).rejects.toThrow(behind)
    await consumer.disconnect()
    await expect(broker.caughtUp('billing', AT_ONCE)).rejects.toThrow('billing has no member')
  })

  it('says that a group has fetched and not committed, until it commits', async () => {
    const broker = await started({ topics: ['orders', 'invoices'] })
    const { consumer, handled } = await billing(broker, { autoCommit: false })
    await broker.produce('orders', ['tea'])
    await expect.poll(() => handled).toEqual(['tea'])
    await expect(broker.caughtUp('billing', AT_ONCE)).rejects.toThrow(
      'group billing has fetched records of orders-0, and has not committed them',
    )
    await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '1' }])
    await expect(broker.waitForRecords('invoices', AT_ONCE)).rejects.toThrow(/it is empty$/)
  })

  it('names a topic that librdkafka has missed on another connection, while its group waits', async () => {
    const broker = await started({ host: HOST })
    const [finder, asker, admin] = await Promise.all(
      ['app', 'app', 'admin'].map((clientId) => Consumer.of(broker, clientId)),
    )
    const software = { clientSoftwareName: 'librdkafka', clientSoftwareVersion: '2' }
    for (const [name, client] of Object.entries({ refunds: asker, audits: admin })) {
      await client.send('ApiVersions', 3, software)
      await client.send('Metadata', 4, { topics: [{ name }], allowAutoTopicCreation: false })
    }
    const missed = () =>
      broker
        .waitForRecords('orders', AT_ONCE)
        .catch(({ message }) => message.match(/asked for \w+/g))
    expect(await missed()).toBeNull()
    await finder.send('FindCoordinator', 1, { key: 'billing', keyType: 0 })
    expect(await missed()).toEqual(['asked for refunds'])
    await finder.join()
    expect(await missed()).toBeNull()
  })

  it('names a topic that librdkafka has missed on the connection with which it has joined', async () => {
    const broker = await started({ host: HOST })
    const member = await Consumer.of(broker, 'app')
    const software = { clientSoftwareName: 'librdkafka', clientSoftwareVersion: '2' }
    await member.send('ApiVersions', 3, software)
    const request = { topics: [{ name: 'refunds' }], allowAutoTopicCreation: false }
    await member.send('Metadata', 4, request)
    const waiting = () => broker.waitForRecords('orders', AT_ONCE)
    await expect(waiting()).rejects.not.toThrow('asked for refunds')
    await member.send('JoinGroup', 3, {
      ...{ groupId: 'billing', memberId: '', protocolType: 'consumer' },
      ...{ sessionTimeoutMs: 30_000, rebalanceTimeoutMs: 30_000 },
      protocols: [{ name: 'range', metadata: Buffer.alloc(10) }],
    })
    await expect(waiting()).rejects.toThrow('asked for refunds')
  })

  it('finds no consumer after two members with one client id have left in turn', async () => {
    const broker = await started({ host: HOST })
    const [first, second] = await Promise.all([Consumer.of(broker), Consumer.of(broker)])
    second.member.groupId = 'audit'
    await Promise.all([first.join(), second.join()])
    for (const member of [first, second]) {
      await member.fetch(0)
      await member.leave()
    }
    await expect(broker.waitForConsumer('orders', AT_ONCE)).rejects.toThrow('no consumer')
  })

  it('finds no consumer either if the first has left while its fetch was waiting', async () => {
    const broker = await started({ host: HOST })
    const connect = () => Consumer.of(broker)
    const [first, ofFetches, second] = await Promise.all([connect(), connect(), connect()])
    second.member.groupId = 'audit'
    await Promise.all([first.join(), second.join()])
    await ofFetches.fetch(0)
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1e6 }]
    const topics = [{ topic: 'orders', partitions }]
    const fetching = ofFetches.send('Fetch', 11, { maxWaitMs: 30_000, minBytes: 1, topics })
    await first.heartbeat()
    await first.leave()
    await second.fetch(0)
    await second.leave()
    await expect(broker.waitForConsumer('orders', AT_ONCE)).rejects.toThrow('no consumer')
    await broker.produce('orders', ['tea'], { waitForConsumers: false })
    await fetching
  })

  it('names the groups that there are, also before it has ended', { tags: 'system' }, async () => {
    const broker = await started()
    await billing(broker, { groupId: 'billing-server' })
    const waiting = broker.waitForGroup('billing', 'Stable', PATIENT)
    await expect.poll(() => broker.explain()).toMatch(/not ended.*have joined billing-server/s)
    await billing(broker)
    await waiting
    expect(broker.explain()).toBe('')
  })
})
