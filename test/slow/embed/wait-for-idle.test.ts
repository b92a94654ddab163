import { once } from 'node:events'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { OPEN_ADMIN_PORT } from '../../../src/embed/admin/open-admin-port.ts'
import { connectBroker, startCluster } from '../../../src/embed/index.ts'
import { matchers } from '../../../src/embed/runners/matchers.ts'
import { spareMsOf } from '../../../src/embed/runners/test-time.ts'
import { clusterClient } from '../../cluster-client.ts'
import { connected } from '../../connected.ts'
import { ShareConsumer } from '../../share-consumer.ts'
import {
  billing,
  clientOf,
  failureOfNot,
  PATIENT,
  repeatedDuring,
  started,
  warnings,
} from '../../unit/embed/billing.ts'

expect.extend(matchers)
const topics = ['orders', 'invoices']
const AT_ONCE = { quietMs: 0, timeoutMs: 0 }
const SOON = { quietMs: 0, ...PATIENT }
const GONE = 'a consumer of group billing has gone without finishing orders-0, at offset 0'

async function remote() {
  const { url, close } = await (await started({ topics }))[OPEN_ADMIN_PORT]()
  onTestFinished(close)
  return connectBroker({ adminUrl: url })
}

/** Gives an order to a consumer whose handler throws, and resolves when it has left its group. */
async function crash(broker) {
  const retry = { retries: 1, restartOnFailure: async () => false }
  const consumer = await connected(clientOf(broker).consumer({ groupId: 'billing', retry }))
  const crashed = new Promise((resolve) => consumer.on(consumer.events.CRASH, resolve))
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({ eachMessage: () => Promise.reject(new TypeError('no giver')) })
  await broker.waitForConsumer('orders', PATIENT)
  await broker.produce('orders', ['gift'])
  await crashed
}

describe.each([
  ['startBroker', () => started({ topics })],
  ['startCluster', () => started({ topics }, startCluster)],
  ['connectBroker', remote],
])('waitForIdle of %s', (_, start) => {
  it('names a group that has gone without finishing, and clearRecords warns of it', async () => {
    const [broker, warned] = [await start(), warnings()]
    await crash(broker)
    await expect(broker.waitForIdle(AT_ONCE)).rejects.toThrow(GONE)
    await broker.waitForIdle({ ignore: ['billing'], ...SOON })
    await broker.waitForIdle({ topics: ['invoices'], ...SOON })
    expect([await broker.records('orders'), warned()]).toEqual([[expect.anything()], ''])
    await broker.clearRecords(PATIENT)
    await expect.poll(warned).toContain(GONE)
    await broker.waitForIdle(SOON)
  })
})

describe('waitForIdle', () => {
  it('fails for a record that a consumer skips when it comes back', async () => {
    const broker = await started()
    await crash(broker)
    await billing(broker)
    await broker.waitForConsumer('orders', PATIENT)
    await expect(broker.waitForIdle(AT_ONCE)).rejects.toThrow(GONE)
    await expect(broker.waitForIdle({ waitForCommits: false, ...AT_ONCE })).rejects.toThrow(GONE)
  })

  it.each(['accept', 'release'] as const)(
    'knows a share consumer that goes after %s',
    async (type) => {
      const broker = await started()
      const client = await clusterClient(broker.bootstrapServers)
      onTestFinished(() => client.close())
      const consumer = new ShareConsumer(client, { groupId: 'billing', topics: ['orders'] })
      const getting = consumer.next(PATIENT.timeoutMs)
      await broker.waitForConsumer('orders', PATIENT)
      await broker.produce('orders', ['gift'])
      await consumer.acknowledge((await getting)[0]!, type)
      await consumer.close()
      const ending = broker.waitForIdle(AT_ONCE).then(() => 'idle', String)
      expect(await ending).toContain(type === 'accept' ? 'idle' : GONE)
    },
  )

  it('does not blame a group that stopped before the record, though another has its client id', async () => {
    const [broker, warned] = [await started(), warnings()]
    const [first] = [await billing(broker), await billing(broker, { groupId: 'audit' })]
    await broker.produce('orders', ['tea'])
    await broker.caughtUp('billing', PATIENT)
    await first.consumer.disconnect()
    await broker.produce('orders', ['gin'])
    await broker.waitForIdle(SOON)
    await broker.clearRecords(PATIENT)
    expect(warned()).toBe('')
  })

  it('takes a fetch of kafkajs for the end, if the group never commits', async () => {
    const broker = await started()
    const { consumer } = await billing(broker, { autoCommit: false })
    await broker.produce('orders', ['tea'])
    await broker.waitForIdle(SOON)
    const strict = () => broker.waitForIdle({ waitForCommits: true, ...AT_ONCE }).catch(String)
    await expect.poll(strict).toContain('not committed')
    await consumer.disconnect()
    await broker.waitForIdle(SOON)
    expect(await strict()).toContain(GONE)
  })

  it('waits for the commit of a group that has committed before, and advises only ignore', async () => {
    const broker = await started()
    const { consumer } = await billing(broker, { autoCommit: false })
    await broker.produce('orders', ['tea', 'gift'])
    await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '1' }])
    const failure = () => broker.waitForIdle(AT_ONCE).catch(String)
    await expect.poll(failure).toMatch(/not committed.*ignore: \["billing"\]/)
    expect(await failure()).not.toContain('waitForCommits')
    await broker.waitForIdle({ waitForCommits: false, ...SOON })
  })

  it('waits for a writer until its timeout, and then passes', async () => {
    const broker = await started({ topics })
    const producer = await connected(clientOf(broker).producer())
    const beat = () => producer.send({ topic: 'invoices', messages: [{ value: 'beat' }] })
    await beat()
    const patient = broker.waitForIdle({ quietMs: 2_000, ...PATIENT })
    await repeatedDuring(broker.waitForIdle({ quietMs: 2_000, timeoutMs: 2_500 }), beat)
    expect(broker.explain()).toContain('kafkajs still writes to invoices')
    await patient
  })

  it('fails for a consumer that never rests, unless it is ignored', async () => {
    const broker = await started()
    await billing(broker)
    await broker.waitForConsumer('orders', PATIENT)
    const beat = () => broker.produce('orders', ['beat']).then(() => sleep(200))
    const waitFor = (ignore: string[]) =>
      repeatedDuring(broker.waitForIdle({ quietMs: 2_000, timeoutMs: 0, ignore }), beat)
    await expect(waitFor([])).rejects.toThrow('ignore: ["billing"]')
    await waitFor(['billing'])
  })

  it('passes beside a heartbeat that is read, but not while an order is unfinished', async () => {
    const broker = await started({ topics: ['orders', 'beats'] })
    const stuck = Promise.withResolvers<void>()
    const producer = await connected(clientOf(broker).producer())
    for (const topic of ['orders', 'beats']) {
      const consumer = await connected(clientOf(broker).consumer({ groupId: topic }))
      await consumer.subscribe({ topic })
      await consumer.run({ eachMessage: () => (topic === 'orders' ? stuck.promise : sleep(50)) })
      await broker.waitForConsumer(topic, PATIENT)
    }
    onTestFinished(() => stuck.resolve())
    const beat = () =>
      producer.send({ topic: 'beats', messages: [{ value: '' }] }).then(() => sleep(200))
    const wait = () =>
      repeatedDuring(broker.waitForIdle({ quietMs: 2_000, timeoutMs: 4_000 }), beat)
    await broker.produce('orders', ['tea'])
    await expect(wait()).rejects.toThrow(/orders-0.*If beats has a heartbeat/s)
    stuck.resolve()
    await wait()
  })

  it('fails for each topic of which nobody has got what the test has written', async () => {
    const broker = await started({ topics })
    const { consumer } = await billing(broker)
    await broker.produce('orders', ['tea'])
    await broker.produce('invoices', [])
    await broker.waitForIdle(SOON)
    await broker.produce('invoices', ['old'])
    await expect(broker.waitForIdle(AT_ONCE)).rejects.toThrow(/written to invoices.*\["invoices"\]/)
    await broker.waitForIdle({ ignore: ['invoices'], ...SOON })
    await broker.waitForIdle({ topics: ['orders'], ...SOON })
    expect(await failureOfNot(broker, 'invoices', { value: 'new' })).toBeUndefined()
    await consumer.disconnect()
    await broker.produce('orders', ['gift'])
    const failure = () => failureOfNot(broker, 'invoices', { value: 'new' })
    await expect.poll(failure).toContain('written to orders')
    await broker.clearRecords(PATIENT)
    await broker.waitForIdle(SOON)
    await expect(broker.waitForIdle({ topics: ['order'], ...SOON })).rejects.toThrow('did you mean')
  })

  it('fails for a group that has started behind the records of the test', async () => {
    const broker = await started()
    await broker.produce('orders', ['gift'])
    await billing(broker)
    await broker.waitForConsumer('orders', PATIENT)
    const failure = () => broker.waitForIdle(AT_ONCE).catch(String)
    await expect.poll(failure).toContain('no consumer has got')
  })

  it('counts a record that a webhook has got as read', async () => {
    const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1')
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    const broker = await started({ http: true })
    const url = `http://127.0.0.1:${Object(server.address()).port}`
    await broker.subscriptions.create({ name: 'billing', topic: 'orders', url })
    await broker.produce('orders', ['tea'])
    await broker.waitForIdle(SOON)
  })
})

it('clearRecords obeys a given quietMs from the call on', async () => {
  const broker = await started({ topics })
  const producer = await connected(clientOf(broker).producer())
  const clearing = broker.clearRecords({ keep: ['invoices'], quietMs: 3_000 })
  await broker.waitForIdle({ quietMs: 300 })
  void producer.send({ topic: 'invoices', messages: [{ value: 'late' }] })
  await clearing
  expect(await broker.records('invoices')).toHaveLength(1)
})

it('both waits fail for a transaction that stays open, unless it is ignored', async () => {
  const broker = await started()
  const producer = await connected(clientOf(broker).producer({ transactionalId: 'bank' }))
  const transaction = await producer.transaction()
  await transaction.send({ topic: 'orders', messages: [{ value: 'open' }] })
  await expect(broker.waitForIdle(AT_ONCE)).rejects.toThrow('transaction of bank is open')
  expect(await failureOfNot(broker, 'orders')).toMatch(/bank is open.*ignore: \["bank"\]/)
  expect(await failureOfNot(broker, 'orders', {}, { ignore: ['bank'] })).toBeUndefined()
  await transaction.abort()
})

it('caughtUp waits for a record behind an open transaction, and says so', async () => {
  const broker = await started()
  await billing(broker)
  await broker.produce('orders', ['tea'])
  await broker.caughtUp('billing', PATIENT)
  const producer = await connected(clientOf(broker).producer({ transactionalId: 'bank' }))
  const transaction = await producer.transaction()
  await transaction.send({ topic: 'orders', messages: [{ value: 'open' }] })
  await broker.produce('orders', ['rum'])
  await expect(broker.caughtUp('billing', { timeoutMs: 0 })).rejects.toThrow(
    'orders-0 has an open transaction from offset 1',
  )
  await transaction.abort()
  await broker.caughtUp('billing', PATIENT)
})

it('caughtUp fails for a group that has committed its start behind the records', async () => {
  const broker = await started()
  await broker.produce('orders', ['tea'])
  const { consumer } = await billing(broker)
  await broker.waitForConsumer('orders', PATIENT)
  await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '1' }])
  await expect(broker.caughtUp('billing', { timeoutMs: 0 })).rejects.toThrow('and skips them')
  await broker.produce('orders', ['rum'])
  await broker.caughtUp('billing', PATIENT)
})

describe.each([
  ['startBroker', () => started({ topics })],
  ['connectBroker', remote],
])('not.toReceiveRecord of %s', (_, start) => {
  it('fails for a consumer that has gone', async () => {
    const broker = await start()
    await crash(broker)
    expect(await failureOfNot(broker, 'invoices')).toContain(GONE)
  })

  it('fails beside a handler that still works, and names its group and ignore', async () => {
    const broker = await start()
    const consumer = await connected(clientOf(broker).consumer({ groupId: 'billing' }))
    const [begun, work] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    onTestFinished(() => work.resolve())
    await consumer.subscribe({ topic: 'orders' })
    await consumer.run({ eachMessage: () => Promise.all([begun.resolve(), work.promise]).then() })
    await broker.waitForConsumer('orders', PATIENT)
    await broker.produce('orders', ['gift'])
    await begun.promise
    expect(await failureOfNot(broker, 'invoices')).toMatch(
      /group billing has not finished orders-0.*ignore: \["billing"\].*\nThe time limit of the test/,
    )
    expect(await failureOfNot(broker, 'invoices', {}, { ignore: ['billing'] })).toBeUndefined()
  })

  it('fails for a record that a handler sends after the quiet time', async () => {
    const broker = await start()
    const consumer = await connected(clientOf(broker).consumer({ groupId: 'billing' }))
    const bill = async () => {
      await broker.waitForRecords('orders', { count: 2, timeoutMs: 2_500 }).catch(() => {})
      await broker.produce('invoices', ['late'])
    }
    await consumer.subscribe({ topic: 'orders' })
    await consumer.run({ eachMessage: bill })
    await broker.waitForConsumer('orders', PATIENT)
    await broker.produce('orders', ['gift'])
    await expect(expect(broker).not.toReceiveRecord('invoices')).rejects.toThrow(
      'has such a record',
    )
  })

  it('passes for an application that has finished, also beside a heartbeat', async () => {
    const [broker, warned] = [await start(), warnings()]
    await billing(broker, { maxWaitTimeInMs: 100 })
    await broker.produce('orders', ['gift'])
    await expect(broker).not.toReceiveRecord('invoices')
    const looking = failureOfNot(broker, 'invoices', { value: 'bill' }, { quietMs: 500 })
    // A flood of records would keep the consumer in this process from fetching.
    const beat = () => broker.produce('invoices', ['beat']).then(() => sleep(20))
    expect([await repeatedDuring(looking, beat), warned()]).toEqual([undefined, ''])
  })
})

it('not.toReceiveRecord takes its whole quiet time in a test that has none to spare', async () => {
  const broker = await started()
  const looking = failureOfNot(broker, 'orders', {}, { quietMs: undefined })
  await expect.poll(() => broker.explain()).toContain('it needs 2000 ms of quiet')
  await broker.produce('orders', ['late'])
  expect(await looking).toContain('has such a record')
})

it('the matcher leaves a test some of its time, whatever its hooks have taken', () => {
  const starts = [Date.now(), Date.now() - 1_500_000, Date.now() - 4_000_000]
  const spare = starts.map((startTime) =>
    Math.round(spareMsOf({ task: { timeout: 3_001_000, result: { startTime } } }) / 100_000),
  )
  expect(spare).toEqual([20, 10, 20])
})
