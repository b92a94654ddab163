import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { clientOf, PATIENT, started, warnings } from '../../unit/embed/billing.ts'
import { library, MAIN, matchers, newAddress, start } from './release.ts'

const topics = ['orders', 'invoices', 'mails', 'heartbeats']
/** The time limit of a test in Vitest and Jest. */
const DEFAULT_MS = 5_000

/** Runs a service that answers each order with a mail. */
async function mailing(broker, groupId: string, runOptions = {}) {
  const kafka = clientOf(broker, { retry: { retries: 0 } })
  const consumer = await connected(kafka.consumer({ groupId, maxWaitTimeInMs: 100 }))
  const producer = await connected(kafka.producer())
  const send = (topic: string) => producer.send({ topic, messages: [{ value: 'x' }] })
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({ ...runOptions, eachMessage: async () => void (await send('mails')) })
  await broker.waitForConsumer('orders', PATIENT)
  let count = (await broker.records('mails')).length
  const order = async () => {
    await broker.produce('orders', ['gift'])
    await broker.waitForRecords('mails', { count: ++count })
  }
  return { consumer, send, order }
}

beforeAll(() => expect.extend(matchers))

describe.each([
  ['commits', {}],
  ['never commits', { autoCommit: false }],
])('a test that expects no record of a service that %s', { timeout: DEFAULT_MS }, (_, options) => {
  let broker: Awaited<ReturnType<typeof started>>
  let app: Awaited<ReturnType<typeof mailing>>
  const noInvoice = (...given) => expect(broker).not.toReceiveRecord('invoices', ...given)

  beforeEach(async () => {
    warnings()
    broker = await started({ topics }, library.startBroker)
    app = await mailing(broker, 'mailing', options)
    await app.order()
  })

  it('passes beside a heartbeat', async () => {
    const timer = setInterval(() => app.send('heartbeats'), 500)
    await noInvoice().finally(() => clearInterval(timer))
  })

  it('passes beside a paused consumer that it ignores', async () => {
    app.consumer.pause([{ topic: 'orders' }])
    await broker.produce('orders', ['gift', 'gift'])
    await noInvoice({}, { ignore: ['mailing'] })
  })

  it('passes beside a Produce that hangs, if it ignores the group', async () => {
    broker.faults.add({ api: 'Produce', topic: 'mails', action: { hang: true } })
    await broker.produce('orders', ['gift'])
    await noInvoice({}, { ignore: ['mailing'] }).finally(() => broker.close())
  })

  it('passes after the service has stopped', async () => {
    await app.order()
    await expect.poll(() => broker.recorder.requests.at(-1)?.api).toBe('Fetch')
    await app.consumer.disconnect()
    await noInvoice()
  })

  it('passes after each of five orders with a short quietMs', async () => {
    for (let round = 0; round < 5; round++) {
      await app.order()
      await noInvoice({}, { quietMs: 200 })
    }
  })

  it('passes if it says how long to look', async () => {
    for (let round = 0; round < 4; round++) await noInvoice({}, { timeoutMs: 500 })
  })

  it('passes with clearRecords and a long quietMs', async () => {
    await broker.produce('orders', ['gift'])
    await broker.clearRecords({ keep: ['invoices'], quietMs: 2_600, waitForCommits: false })
    expect(await broker.records('invoices')).toEqual([])
  })
})

describe('a consumer that an earlier test has crashed on purpose', () => {
  let broker: Awaited<ReturnType<typeof started>>

  beforeAll(async () => {
    broker = await library.startBroker({ topics })
    const retry = { retries: 1, restartOnFailure: async () => false }
    const consumer = clientOf(broker).consumer({ groupId: 'crashing', retry })
    const crashed = new Promise((resolve) => consumer.on(consumer.events.CRASH, resolve))
    await consumer.subscribe({ topic: 'orders' })
    await consumer.run({ eachMessage: () => Promise.reject(new TypeError('poison')) })
    await broker.waitForConsumer('orders', PATIENT)
    await broker.produce('orders', ['poison'])
    await crashed
  })

  afterAll(() => broker.close())

  it('fails no test after clearRecords', async () => {
    warnings()
    await broker.clearRecords()
    await expect(broker).not.toReceiveRecord('invoices')
  })
})

it('the clock of a node with a controller listener deletes records right after the start', async () => {
  for (let round = 0; round < 5; round++) {
    const quorum = await newAddress()
    const properties = {
      'node.id': 1,
      'process.roles': 'broker,controller',
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': `1@${quorum}`,
      listeners: `PLAINTEXT://${await newAddress()},CONTROLLER://${quorum}`,
    }
    const broker = await started({ properties }, library.startBroker)
    await broker.produce('orders', ['tea'])
    await broker.clock.advance('8d')
    expect(await broker.records('orders')).toEqual([])
  }
})

it('a test clears the records that a process of its own has written', async () => {
  const node = start(['serve', '--memory', '--host', HOST, '-p', '0', '--admin-port', '0'])
  const { admin: adminUrl } = await node.ready()
  const broker = await library.connectBroker({ adminUrl })
  onTestFinished(() => broker.close())
  const script = `require('node:module').createRequire(${JSON.stringify(MAIN)})('./index.js')
    .connectBroker({ adminUrl: '${adminUrl}' }).then((it) => it.produce('orders', ['tea']))
    .then(() => process.stdin.resume() && console.log('written'))`
  // The shell stays between the two, as with `npm run`.
  const child = spawn('sh', ['-c', '"$0" -e "$1"; exit', process.execPath, script])
  onTestFinished(() => void child.stdin.end())
  await once(child.stdout, 'data')
  await broker.clearRecords()
  expect(await broker.records('orders')).toEqual([])
})

it('a consumer whose fetches have failed many times gets its records', async () => {
  const broker = await started({ topics }, library.startBroker)
  const app = await mailing(broker, 'mailing')
  const rule = broker.faults.add({
    api: 'Fetch',
    times: 8,
    action: { error: 'UNKNOWN_TOPIC_OR_PARTITION' },
  })
  await expect.poll(() => rule.fired).toBe(8)
  await app.order()
  expect(await broker.records('mails')).toHaveLength(1)
})
