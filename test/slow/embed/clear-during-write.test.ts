import { expect, it } from 'vitest'
import { startCluster } from '../../../src/embed/index.ts'
import { buildBatch } from '../../../src/records/build.ts'
import { BrokerClient } from '../../broker-client.ts'
import { PATIENT, started } from '../../unit/embed/billing.ts'

it('clearRecords removes nothing while a write is under way, even to a topic that it keeps', async () => {
  // The isolated follower stays in sync, so the write is not committed until it is back.
  const properties = { 'broker.session.timeout.ms': 600_000, 'replica.lag.time.max.ms': 600_000 }
  const topics = [{ name: 'orders', replicationFactor: 1 }, 'invoices']
  const cluster = await started({ topics, properties }, startCluster)
  await cluster.produce('orders', ['old'])
  const leader = await cluster.leaderOf('invoices', 0, PATIENT)
  const needed = [leader, await cluster.leaderOf('orders', 0, PATIENT)]
  const follower = cluster.nodes.find((node) => !needed.includes(node))!
  follower.isolate()
  const [host, port] = leader.bootstrapServers.split(':')
  const client = await BrokerClient.connect(Number(port), host)
  const records = buildBatch({
    records: [{ key: null, value: Buffer.from('new') }],
    timestampMs: Date.now(),
  })
  const topicData = [{ name: 'invoices', partitionData: [{ index: 0, records }] }]
  const response = await client.send('Produce', 7, { acks: 1, timeoutMs: 30_000, topicData })
  client.close()
  expect(response.responses[0].partitionResponses[0].errorCode).toBe(0)

  const keep = ['invoices']
  await expect(cluster.clearRecords({ keep, quietMs: 0, timeoutMs: 300 })).rejects.toThrow(
    'a write to invoices is under way',
  )
  expect(await cluster.records('orders')).toHaveLength(1)
  follower.heal()
  await cluster.clearRecords({ keep, ...PATIENT })
  expect(await cluster.records('orders')).toEqual([])
})
