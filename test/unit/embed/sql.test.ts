import { expect, it } from 'vitest'
import { startBroker, startCluster } from '../../../src/embed/index.ts'

it('sql() meets no faults, and needs no running clock', async () => {
  await using broker = await startBroker()
  await broker.produce('orders', [{ value: { amount: 1.5 } }, { value: { amount: 2 } }])
  broker.clock.freeze()
  broker.faults.add({ api: 'Fetch', action: { error: 'TOPIC_AUTHORIZATION_FAILED' } })
  const rows = await broker.sql('select 1; select count(*) as n, sum(amount) as sum from orders')
  expect(rows).toEqual([{ n: 2, sum: 3.5 }])
  await expect(broker.sql('select\n  nope')).rejects.toMatchObject({
    name: 'SqlError',
    line: 2,
    column: 3,
  })
})

it('sql() reads from all nodes of a cluster', async () => {
  await using cluster = await startCluster({
    brokers: 2,
    topics: [{ name: 'orders', partitions: 2 }],
  })
  await cluster.produce(
    'orders',
    [0, 1].map((partition) => ({ partition, value: { id: partition } })),
  )
  expect(await cluster.sql('select id from orders order by partition')).toEqual([
    { id: 0 },
    { id: 1 },
  ])
})
