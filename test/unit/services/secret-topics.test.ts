import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { Publisher } from '../../../src/client/publisher.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { Store as DeviceStore } from '../../../src/gateways/mqtt/iot-hub/state/store.ts'
import type { Twin } from '../../../src/gateways/mqtt/iot-hub/state/stored.ts'
import { Keyring } from '../../../src/security/keyring.ts'
import { ENCRYPTED_TOPICS } from '../../../src/services/state/encrypted-topics.ts'
import { findOutdated, reencrypt } from '../../../src/services/state/reencrypt.ts'
import { type KeyAndValue, StateTopic } from '../../../src/services/state/state-topic.ts'
import { clusterClient } from '../../cluster-client.ts'
import { startTestBroker, type TestBroker } from '../../start-broker.ts'
import { QUICK } from '../mirror/side.ts'
import { STORES } from './state-stores.ts'

const [ONE, TWO] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)]

let broker: TestBroker
beforeAll(async () => {
  broker = await startTestBroker(QUICK)
})
afterAll(() => broker.close())

async function clientWith(...keys: Buffer[]) {
  const client = await clusterClient(`${broker.host}:${broker.port}`)
  onTestFinished(() => client.close())
  Object.assign(client.world, { keyring: new Keyring(keys, client.world.random, quietLogger) })
  return client
}

async function valuesWith(topic: string, ...keys: Buffer[]) {
  const values = new Map<string, string>()
  const apply = ({ key, value }: KeyAndValue) =>
    value === null ? values.delete(key) : values.set(key, value)
  const [client, state] = [await clientWith(...keys), { apply, clear: () => values.clear() }]
  const log = new StateTopic({ client, topic, transactionalId: 'test', state })
  const put = (key: string, value: string | null) =>
    log.change(() => ({ records: [{ key, value }], result: null }))
  return { values, log, put }
}

it.each(ENCRYPTED_TOPICS)('the service of $topic and its rewriting take turns', async (row) => {
  const store = STORES.get(row.topic)!(await clientWith(ONE))
  await store.add('1')
  const { transactionStates } = await (await clientWith()).send('ListTransactions', {
    stateFilters: [],
    producerIdFilters: [],
  })
  if (row.transactionalId !== null) {
    expect(transactionStates.map((each) => each.transactionalId)).toContain(row.transactionalId)
  }
  const client = await clientWith(TWO, ONE)
  await reencrypt(client, row, await findOutdated(client, row.topic))
  expect(await STORES.get(row.topic)!(await clientWith(TWO)).names()).toEqual(['1'])
  await expect(store.add('2')).rejects.toThrow('needs the key')
})

it('rewriting undoes no change that has come since the records were found', async () => {
  const row = ENCRYPTED_TOPICS.find(({ topic }) => topic === '_ottla_queries')!
  const { put, log, values } = await valuesWith(row.topic, ONE, TWO)
  for (const key of ['kept', 'changed', 'deleted']) await put(key, 'old')
  const client = await clientWith(TWO, ONE)
  const outdated = await findOutdated(client, row.topic)
  await put('changed', 'new')
  await put('deleted', null)
  await reencrypt(client, row, outdated)
  await log.catchUp()
  expect(['kept', 'changed', 'deleted'].map((key) => values.get(key))).toEqual([
    'old',
    'new',
    undefined,
  ])
  expect([...(await findOutdated(client, row.topic)).current.keys()]).toEqual(['changed'])
})

it('rewriting undoes no change of a twin, and tells no device of one', async () => {
  const row = ENCRYPTED_TOPICS.find(({ transactionalId }) => transactionalId === null)!
  const [own, told] = [await clientWith(ONE, TWO), [] as string[]]
  const store = new DeviceStore(own, new Publisher(own), quietLogger, {
    deviceChanged: () => {},
    sessionChanged: () => {},
    twinChanged: (id) => told.push(id),
  })
  onTestFinished(() => store.close())
  await store.catchUp()
  for (const id of ['a', 'b', 'c']) await store.change('twin', id, () => ({ version: 1 }) as Twin)
  const client = await clientWith(TWO, ONE)
  // It finds the change of `b` only by the refusal of its own record.
  const outdated = await findOutdated(client, row.topic)
  await store.change('twin', 'b', () => ({ version: 2 }) as Twin)
  await reencrypt(client, row, outdated)
  await store.catchUp()
  expect(told).toEqual(['a', 'b', 'c', 'b'])
  expect(await store.read('twin', 'b')).toEqual({ version: 2 })
  expect([...(await findOutdated(client, row.topic)).current.keys()]).toEqual(['twin/b'])
})

it('a node without the key has no former value, and reads all once the record is deleted', async () => {
  const topic = '_ottla_connectors'
  const writer = await valuesWith(topic, TWO, ONE)
  await writer.put('url', 'former')
  await (await valuesWith(topic, ONE, TWO)).put('url', 'current')
  const { log, values } = await valuesWith(topic, TWO)
  await expect(log.catchUp()).rejects.toThrow('needs the key')
  expect(values.size).toBe(0)
  await writer.put('other', 'value')
  await expect(log.catchUp()).rejects.toThrow('needs the key')
  expect(values.size).toBe(0)
  await writer.put('url', null)
  await log.catchUp()
  expect(values).toEqual(writer.values)
})
