import { setTimeout as sleep } from 'node:timers/promises'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { OPEN_ADMIN_PORT } from '../../../src/embed/admin/open-admin-port.ts'
import { connectBroker, startCluster } from '../../../src/embed/index.ts'
import { matchers } from '../../../src/embed/runners/matchers.ts'
import { testTimeOf } from '../../../src/embed/runners/test-time.ts'
import { clusterClient } from '../../cluster-client.ts'
import { connected } from '../../connected.ts'
import { ShareConsumer } from '../../share-consumer.ts'
import {
  billing,
  clientOf,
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

  it('asks kafkajs for commits like any client, unless it is told not to', async () => {
    const broker = await started()
    const { consumer } = await billing(broker, { autoCommit: false })
    await broker.produce('orders', ['tea'])
    await broker.waitForIdle({ waitForCommits: false, ...SOON })
    await expect.poll(() => broker.waitForIdle(AT_ONCE).catch(String)).toContain('not committed')
    await consumer.disconnect()
    await broker.waitForIdle({ waitForCommits: false, ...SOON })
  })

  it("counts each write during the quiet time, also the test's own", async () => {
    const broker = await started({ topics })
    const producer = await connected(clientOf(broker).producer())
    const waiting = broker.waitForIdle({ quietMs: 3_000, timeoutMs: 0 }).catch(String)
    const failure = await repeatedDuring(waiting, async () => {
      await producer.send({ topic: 'invoices', messages: [{ value: 'late' }] })
      await broker.produce('orders', ['tea'])
    })
    expect(failure).toContain('kafkajs still writes to invoices')
    expect(failure).toContain('the test still writes to orders')
  })

  it('warns once if nobody has got what the test has written', async () => {
    const [broker, warned] = [await started(), warnings()]
    await broker.produce('orders', ['tea'])
    for (const _ of [1, 2]) await broker.waitForIdle(SOON)
    expect(warned().match(/no consumer has got/g)).toHaveLength(1)
    await expect(broker.waitForIdle({ topics: ['order'], ...SOON })).rejects.toThrow('did you mean')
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

it('not.toReceiveRecord only warns of a transaction that stays open', async () => {
  const [broker, warned] = [await started(), warnings()]
  const producer = await connected(clientOf(broker).producer({ transactionalId: 'bank' }))
  const transaction = await producer.transaction()
  await transaction.send({ topic: 'orders', messages: [{ value: 'open' }] })
  await expect(broker.waitForIdle(AT_ONCE)).rejects.toThrow('transaction of bank is open')
  await expect(broker).not.toReceiveRecord('orders', {}, { timeoutMs: 100 })
  expect(warned()).toContain('has not finished:\nthe transaction of bank is open')
  await transaction.abort()
})

describe.each([
  ['startBroker', () => started({ topics })],
  ['connectBroker', remote],
])('not.toReceiveRecord of %s', (_, start) => {
  it('fails for a consumer that has gone during the test', async () => {
    const broker = await start()
    await crash(broker)
    const looking = expect(broker).not.toReceiveRecord('invoices', {}, { timeoutMs: 100 })
    await expect(looking).rejects.toThrow(GONE)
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

  it('is silent for an application that has finished, and warns of a heartbeat', async () => {
    const [broker, warned] = [await start(), warnings()]
    await billing(broker, { maxWaitTimeInMs: 100 })
    await broker.produce('orders', ['gift'])
    await expect(broker).not.toReceiveRecord('invoices')
    expect(warned()).toBe('')
    const looking = expect(broker).not.toReceiveRecord('invoices', { value: 'bill' })
    // A flood of records would keep the consumer in this process from fetching.
    await repeatedDuring(looking, () => broker.produce('invoices', ['beat']).then(() => sleep(20)))
    expect(warned()).toMatch(/passes after \d{4} ms, but .*\n.*still writes to invoices/)
  })
})

it('not.toReceiveRecord warns if the time limit of its test leaves it little time', async () => {
  const [broker, warned] = [await started(), warnings()]
  const task = { timeout: 31_000, result: { startTime: Date.now() - 29_500 } }
  await matchers.toReceiveRecord.call({ isNot: true, task }, broker, 'orders')
  expect(warned()).toContain('near the time limit')
})

it('not.toReceiveRecord warns of a shortened look only if a client has just been active', async () => {
  const [broker, warned] = [await started({ topics }), warnings()]
  const look = () => {
    const task = { timeout: 31_000, result: { startTime: Date.now() - 28_000 } }
    return matchers.toReceiveRecord.call({ isNot: true, task }, broker, 'invoices')
  }
  await look()
  expect(warned()).toBe('')
  await broker.produce('orders', ['gift'])
  await look()
  expect(warned()).toContain('near the time limit')
})

describe('after a slow hook', () => {
  beforeEach(() => sleep(3_000))

  it('a test has its whole time limit', { timeout: 5_000 }, ({ task }) => {
    const { usedMs, spareMs } = testTimeOf({}, { task })
    expect([usedMs! > 2_900, spareMs > 2_000]).toEqual([true, true])
  })
})
