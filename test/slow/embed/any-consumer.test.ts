// The waits judge a consumer by its fetches, whichever requests have led there.
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { billing, clientOf, PATIENT, repeatedDuring, started } from '../../unit/embed/billing.ts'
import { Consumer } from '../../unit/embed/check/scene.ts'

const BRIEFLY = { timeoutMs: 300 }
const topics = ['orders', 'invoices', 'mails']
const gives = { own: ['orders'], others: [] }

function ask(consumer: Consumer, what: string) {
  if (what === 'committed') {
    const topics = [{ name: 'orders', partitionIndexes: [0] }]
    return consumer.send('OffsetFetch', 5, { groupId: 'billing', topics })
  }
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: -1 }] }]
  return consumer.send('ListOffsets', 4, { replicaId: -1, topics })
}

function keepFetching(consumer: Consumer, fetchOffset: number) {
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1e6 }]
  const request = { maxWaitMs: 60_000, minBytes: 1, topics: [{ topic: 'orders', partitions }] }
  void Promise.allSettled([consumer.send('Fetch', 11, request)])
}

describe('waitForConsumer', () => {
  it.each([
    '',
    'end',
    'committed',
    'end committed',
    'committed committed end',
    'committed end end',
  ])('passes at the first valid fetch of a member that has asked for [%s]', async (requests) => {
    const broker = await started({ host: HOST })
    const member = await (await Consumer.of(broker)).join({ gives })
    for (const what of requests.split(' ').filter(Boolean)) await ask(member, what)
    await member.fetch(7)
    await expect(broker.waitForConsumer('orders', BRIEFLY)).rejects.toThrow('nothing shows')
    keepFetching(member, 0)
    await broker.waitForConsumer('orders', PATIENT)
  })

  it('names the option for a reader in batches, for which clearRecords then waits', async () => {
    const broker = await started({ host: HOST })
    const [driver, executor] = [await Consumer.of(broker, 'driver'), await Consumer.of(broker)]
    const inBatches = { waitForFetch: false, ...BRIEFLY }
    await ask(driver, 'end')
    await expect(broker.waitForConsumer('orders', inBatches)).rejects.toThrow('raise timeoutMs')
    await ask(driver, 'end')
    await expect(broker.waitForConsumer('orders', BRIEFLY)).rejects.toThrow(
      /client driver keeps asking .* waitForFetch: false/,
    )
    // So far, it may as well be a monitor of lag.
    await broker.produce('orders', ['unread'])
    await broker.clearRecords(PATIENT)
    await broker.waitForConsumer('orders', inBatches)
    await broker.produce('orders', ['tea'])
    await expect(broker.clearRecords(BRIEFLY)).rejects.toThrow('no batch has fetched')
    for (const offset of [1, 2]) await executor.fetch(offset)
    await broker.clearRecords({ quietMs: 100, ...PATIENT })
  })
})

describe('clearRecords', () => {
  it('passes a reader that has ended, and names a stable prefix for one that is stuck', async () => {
    const broker = await started({ host: HOST })
    const reader = await Consumer.of(broker, `batch-${crypto.randomUUID()}-1`)
    await broker.produce('orders', ['tea'])
    await reader.fetch(0)
    await expect(broker.clearRecords(BRIEFLY)).rejects.toThrow('pass ignore: ["batch-*"]')
    await reader.fetch(1)
    await broker.clearRecords(PATIENT)
    await broker.produce('orders', ['rum'])
    await broker.clearRecords(PATIENT)
    await broker.produce('orders', ['gin'])
    await reader.fetch(2)
    await broker.clearRecords({ ignore: ['batch-*'], ...PATIENT })
  })

  it.each([startBroker, startCluster])(
    'moves the offsets of groups to the start',
    async (start) => {
      const offsets = ['orders', 'mails'].map((topic) => ({ topic, partition: 0, offset: 0 }))
      const groups = ['stopped', 'ignored', 'billing'].map((groupId) => ({ groupId, offsets }))
      const broker = await started({ topics, groups }, start)
      await billing(broker, { autoCommit: false, maxWaitTimeInMs: 50 })
      for (const topic of ['orders', 'mails']) await broker.produce(topic, ['tea'])
      const options = { keep: ['mails'], ignore: ['ignored'], waitForCommits: false }
      await broker.clearRecords({ ...options, ...PATIENT })
      const admin = await connected(clientOf(broker).admin())
      const found = groups.map(async ({ groupId }) => {
        const committed = await admin.fetchOffsets({ groupId, topics: ['orders', 'mails'] })
        return committed.map(({ topic, partitions }) => `${topic} ${partitions[0].offset}`).sort()
      })
      expect(await Promise.all(found)).toEqual([
        ['mails 0', 'orders 1'],
        ['mails 0', 'orders 0'],
        ['mails 0', 'orders 1'],
      ])
    },
  )

  it('with topics neither clears the others nor waits for their work', async () => {
    const broker = await started({ host: HOST, topics })
    for (const topic of ['orders', 'mails']) await broker.produce(topic, ['tea'])
    await (await Consumer.of(broker)).fetch(0)
    const producer = await connected(clientOf(broker).producer({ transactionalId: 'bank' }))
    const transaction = await producer.transaction()
    const write = () => transaction.send({ topic: 'invoices', messages: [{ value: '' }] })
    await repeatedDuring(
      broker.clearRecords({ topics: ['mails'], quietMs: 1_000, ...PATIENT }),
      write,
    )
    expect([await broker.records('mails'), await broker.records('orders')]).toMatchObject([
      [],
      [{}],
    ])
    const clear = (topic: string) => broker.clearRecords({ topics: [topic], ...BRIEFLY })
    await expect(clear('orders')).rejects.toThrow('has not finished orders-0')
    await expect(clear('invoices')).rejects.toThrow('transaction of bank is open')
    await expect(clear('mail')).rejects.toThrow('did you mean mails?')
  })

  it('warns of output that no write of a test has preceded, and of nothing else', async () => {
    const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => warned.mockRestore())
    const warnings = () => warned.mock.calls.filter(([, name]) => name === 'OttlaWarning').join()
    const broker = await started({ topics })
    const producer = await connected(clientOf(broker).producer())
    const send = (topic: string) => producer.send({ topic, messages: [{ value: '' }] })
    await billing(broker)
    await broker.waitForConsumer('orders', PATIENT)
    for (const write of [send, send, (topic: string) => broker.produce(topic, [''])]) {
      await write('orders')
      await broker.caughtUp('billing', PATIENT)
      await send('invoices')
      await broker.clearRecords(PATIENT)
    }
    expect(warnings()).toBe('')
    for (const topic of ['invoices', 'mails']) await send(topic)
    expect(warnings()).toMatch(/written to invoices .* quietMs.*written to mails /)
    await expect(broker.waitForRecords('orders', BRIEFLY)).rejects.toThrow('quietMs')
  })
})
