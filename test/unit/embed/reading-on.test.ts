import { describe, expect, it, onTestFinished } from 'vitest'
import { OPEN_ADMIN_PORT } from '../../../src/embed/admin/open-admin-port.ts'
import { connectBroker, type StoredRecord } from '../../../src/embed/index.ts'
import { connected } from '../../connected.ts'
import { clientOf, PATIENT, started } from './billing.ts'

const topics = [{ name: 'orders', partitions: 2 }]
const textsOf = (records: readonly StoredRecord[]) => records.map((record) => record.text())

async function remote(broker) {
  const { url, close } = await broker[OPEN_ADMIN_PORT]()
  onTestFinished(close)
  return connectBroker({ adminUrl: url })
}

/** Starts a wait, and notes each record that it examines. */
function waitFor(broker, count: number, options = {}) {
  const seen: (string | null)[] = []
  const where = (record: StoredRecord) => seen.push(record.text()) > 0
  const found = broker.waitForRecords('orders', { count, where, ...PATIENT, ...options })
  return { found, hasSeen: (...texts: string[]) => expect.poll(() => seen).toEqual(texts) }
}

describe.each([
  ['startBroker', async (broker) => broker],
  ['connectBroker', remote],
])('a wait of %s', (_, connect) => {
  it('examines each record once, and returns them by partition', async () => {
    const broker = await started({ topics })
    await broker.produce('orders', [{ value: 'a', partition: 1 }])
    const { found, hasSeen } = waitFor(await connect(broker), 3)
    await hasSeen('a')
    await broker.produce('orders', [{ value: 'b', partition: 0 }])
    await hasSeen('a', 'b')
    await broker.produce('orders', [{ value: 'c', partition: 1 }])
    expect(textsOf(await found)).toEqual(['b', 'a', 'c'])
    await hasSeen('a', 'b', 'c')
  })

  it('comes back for the records of a transaction that was open', async () => {
    const broker = await started()
    const begin = async (value: string) => {
      const producer = await connected(clientOf(broker).producer({ transactionalId: value }))
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'orders', messages: [{ value }] })
      return transaction
    }
    const [first, aborted, last] = [await begin('first'), await begin('no'), await begin('last')]
    await broker.produce('orders', ['plain'])
    const client = await connect(broker)
    const wait = waitFor(client, 3)
    const strict = waitFor(client, 3, { isolationLevel: 'read_committed' })
    await wait.hasSeen('plain')
    await last.commit()
    await wait.hasSeen('plain', 'last')
    await aborted.abort()
    await first.commit()
    expect(textsOf(await wait.found)).toEqual(['first', 'last', 'plain'])
    await wait.hasSeen('plain', 'last', 'first')
    await strict.found
    await strict.hasSeen('first', 'last', 'plain')
  })
})

it.each([
  ['clearRecords', (broker) => broker.clearRecords()],
  ['reset', (broker) => broker.reset({ declared: true })],
  ['restore', (broker, empty) => broker.restore(empty)],
])('a wait forgets the records that %s removes', async (_, remove) => {
  const broker = await started()
  const empty = await broker.snapshot()
  await broker.produce('orders', ['old'])
  const { found, hasSeen } = waitFor(broker, 2)
  await hasSeen('old')
  await remove(broker, empty)
  await broker.produce('orders', ['a', 'b'])
  expect(textsOf(await found)).toEqual(['a', 'b'])
})
