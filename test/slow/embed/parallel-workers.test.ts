// Workers of a test runner, each in a process of its own, which share the broker of one admin port.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { OPEN_ADMIN_PORT } from '../../../src/embed/admin/open-admin-port.ts'
import { AdminClient } from '../../../src/embed/remote/admin-client.ts'
import { built } from '../../unit/cli/process.ts'
import { started } from '../../unit/embed/billing.ts'

const WORKER = `
  const { connectBroker } = require(${JSON.stringify(join(built, '../index.js'))})
  const connecting = connectBroker(JSON.parse(process.argv[1]))
  process.on('message', ([name, ...given]) =>
    connecting.then((broker) => broker[name](...given)).then(
      (result) => process.send({ count: result?.length }),
      ({ message }) => process.send({ message }),
    ))`
const REFUSAL = /another test worker .* in parallel.*newBroker.*topics.*--runInBand/

async function shared() {
  const broker = await started({ topics: ['invoices', 'mails'] })
  const { url, close } = await broker[OPEN_ADMIN_PORT]()
  onTestFinished(close)
  function worker(variables: object, options = {}) {
    const env = { OTTLA_ADMIN_URL: url, ...variables }
    const words = ['-e', WORKER, JSON.stringify(options)]
    const child = spawn(process.execPath, words, { env, stdio: [0, 1, 2, 'ipc'] })
    onTestFinished(() => void child.kill())
    async function call(...message: unknown[]): Promise<number | undefined> {
      child.send(message)
      const [answer] = await once(child, 'message')
      if (answer.message) throw new Error(answer.message)
      return answer.count
    }
    return Object.assign(call, { end: () => child.kill() && once(child, 'exit') })
  }
  return { broker, url, worker }
}

it.each([
  [{ VITEST_POOL_ID: '1' }, { VITEST_POOL_ID: '2' }],
  [{ JEST_WORKER_ID: '1' }, { JEST_WORKER_ID: '2' }],
  [{ VITEST_POOL_ID: '1' }, { VITEST_POOL_ID: '1' }],
  [{ NODE_TEST_CONTEXT: 'child' }, { NODE_TEST_CONTEXT: 'child' }],
])('the records of a worker with %j are safe until it ends', async (one, other) => {
  const { worker } = await shared()
  const [first, second] = [worker(one), worker(other)]
  await first('produce', 'invoices', ['tea'])
  await expect(second('clearRecords')).rejects.toThrow(REFUSAL)
  await expect(second('reset')).rejects.toThrow(REFUSAL)
  await second('produce', 'mails', ['tea'])
  await second('clearRecords', { topics: ['mails'] })
  await second('clearRecords', { keep: ['invoices'] })
  await expect(second('clearRecords', { topics: ['invoices'] })).rejects.toThrow(REFUSAL)
  expect([await first('records', 'invoices'), await first('records', 'mails')]).toEqual([1, 0])
  await first.end()
  await second('clearRecords')
  expect(await second('records', 'invoices')).toBe(0)
})

it("records of an application may be any worker's, until the others have closed", async () => {
  const { broker, worker } = await shared()
  const [first, second] = [worker({ VITEST_POOL_ID: '1' }), worker({ VITEST_POOL_ID: '2' })]
  await first('clearRecords')
  await broker.produce('invoices', ['tea'])
  await expect(second('clearRecords')).rejects.toThrow(/VITEST_POOL_ID=1 in .* may use/)
  await first('close')
  await second('clearRecords')
})

it('a record that arrives after the look for other workers stays', async () => {
  const { broker, url } = await shared()
  const admin = new AdminClient(url, {})
  const { filled } = await admin.call('workers.rivals', 'VITEST_POOL_ID=1', {})
  await broker.produce('invoices', ['tea'])
  expect(await admin.call('probes.clear', {}, filled)).toContain('invoices is under way')
  expect(await broker.records('invoices')).toHaveLength(1)
})

it('files that run in turn clear everything, also what a global setup has written', async () => {
  const { worker } = await shared()
  const [setup, first, second] = [{}, { VITEST_POOL_ID: '1' }, { VITEST_POOL_ID: '1' }].map((it) =>
    worker(it),
  )
  await setup('produce', 'mails', ['seed'])
  await first('produce', 'invoices', ['tea'])
  await second('records', 'invoices')
  // Vitest does not await the end of a file's process.
  const clearing = second('clearRecords')
  await first('records', 'invoices')
  await Promise.all([clearing, first.end()])
  expect([await second('records', 'invoices'), await second('records', 'mails')]).toEqual([0, 0])
})

it('a file inherits the topics of the one before it, while another worker runs', async () => {
  const { worker } = await shared()
  const [first, second, other] = ['1', '1', '2'].map((id) => worker({ VITEST_POOL_ID: id }))
  await other('records', 'mails')
  for (const topic of ['invoices', 'mails']) await first('produce', topic, ['tea'])
  await first.end()
  await second('clearRecords')
  expect(await second('records', 'mails')).toBe(0)
})

describe('newBroker', () => {
  it('gives each worker a broker, which close removes', async () => {
    const { url, worker } = await shared()
    const newBroker = { topics: ['orders'] }
    const [first, second] = ['1', '2'].map((id) => worker({ JEST_WORKER_ID: id }, { newBroker }))
    await first('produce', 'orders', ['tea'])
    await second('clearRecords')
    expect([await first('records', 'orders'), await second('records', 'orders')]).toEqual([1, 0])
    for (const _ of [1, 2]) await first('close')
    expect(await (await fetch(`${url}/v1/test/brokers`)).json()).toHaveLength(1)
  })

  it('rejects with the reason of the admin port', async () => {
    const newBroker = { properties: { 'log.dirs': '/elsewhere' } }
    await expect((await shared()).worker({}, { newBroker })('close')).rejects.toThrow(
      'names a path',
    )
  })
})
