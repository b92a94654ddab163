import { expect, it } from 'vitest'
import { startBroker, startCluster } from '../../../src/embed/index.ts'

const accounts = { name: 'accounts', partitions: 3, configs: { 'ottla.key.index': true } }

it('reads by key and appends on a condition, while the clock stands still', async () => {
  await using broker = await startBroker({ topics: ['plain'] })
  broker.clock.freeze()
  await broker.createTopics([accounts])
  const key = { id: 1 }
  const asOf = broker.clock.now()
  await broker.produce('accounts', [{ key, value: 1, expectedOffset: -1 }])
  await broker.clock.advance('1s')
  await broker.produce('accounts', [
    { key, value: 2, expectedOffset: 0 },
    { key, value: 3 },
  ])
  const stale = broker.produce('accounts', [{ key, value: 4, expectedOffset: 0 }, { key }])
  await expect(stale).rejects.toMatchObject({ name: 'ConflictError', currentOffset: 2 })
  expect((await broker.get('accounts', key))?.json()).toBe(3)
  expect((await broker.get('accounts', key, { asOf }))?.json()).toBe(1)
  const some = await broker.history('accounts', key, { fromOffset: 1, limit: 1 })
  expect(some.map((record) => record.json())).toEqual([2])

  await broker.produce('accounts', [{ key }])
  expect(await broker.get('accounts', key)).toBeUndefined()
  expect(await broker.history('accounts', key)).toHaveLength(4)
  await expect(broker.get('plain', key)).rejects.toThrow('has no key index')
  const unchecked = broker.produce('plain', [{ key, expectedOffset: -1 }])
  await expect(unchecked).rejects.toThrow('has no key index')
  await expect(broker.get('accounts', undefined)).rejects.toThrow(TypeError)
})

it('reads from the next leader', async () => {
  await using cluster = await startCluster({ topics: [accounts] })
  cluster.clock.freeze()
  const [first] = await cluster.produce('accounts', [{ key: 'a', value: 1, expectedOffset: -1 }])
  await cluster.moveLeader('accounts', first?.partition)
  await cluster.produce('accounts', [{ key: 'a', value: 2, expectedOffset: 0 }])
  expect((await cluster.history('accounts', 'a')).map((record) => record.json())).toEqual([1, 2])
})
