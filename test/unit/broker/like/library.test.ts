import { expect, it, onTestFinished } from 'vitest'
import { startBroker, startCluster } from '../../../../src/embed/index.ts'
import { BrokerClient } from '../../../broker-client.ts'
import { HOST } from '../../../host.ts'
import { folderWith } from '../../embed/init/files.ts'

it.each([
  [startBroker, 'kafka-4.4'],
  [startCluster, 'kafka-3.6'],
] as const)('the steps of %o work like %s', async (start, like) => {
  const path = folderWith({ 'init.yaml': 'records: [{ topic: declared, value: first }]' })
  const kafka = await start({
    like,
    host: HOST,
    init: path('init.yaml'),
    topics: ['orders'],
    groups: [{ groupId: 'billing', offsets: [{ topic: 'orders', partition: 0, offset: 0 }] }],
  })
  onTestFinished(() => kafka.close())
  const textsIn = async (topic: string) => (await kafka.records(topic)).map((one) => one.text())
  for (const _ of ['before a reset', 'after it']) {
    await kafka.createTopics([{ name: 'created', partitions: 3 }])
    await kafka.produce('created', ['second'])
    expect([await textsIn('declared'), await textsIn('created')]).toEqual([['first'], ['second']])
    await kafka.caughtUp('billing')
    await kafka.reset({ declared: true })
  }
})

it.each([
  [{}, 0],
  [{ like: 'kafka-4.4' }, 1],
  [{ like: 'kafka-4.4', dev: true }, 0],
] as const)('with %j, a group keeps %i members that have disconnected', async (options, count) => {
  const properties = { 'group.initial.rebalance.delay.ms': 0 }
  await using broker = await startBroker({ host: HOST, properties, ...options })
  const member = await BrokerClient.connect(broker.port, HOST)
  const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
  const times = { sessionTimeoutMs: 30_000, rebalanceTimeoutMs: 30_000 }
  const join = { groupId: 'billing', memberId: '', protocolType: 'other', protocols, ...times }
  const { memberId, generationId } = await member.send('JoinGroup', 3, join)
  await member.send('SyncGroup', 2, { groupId: 'billing', memberId, generationId, assignments: [] })
  member.close()
  const leaving = broker.waitForGroup('billing', 'Empty', count === 0 ? {} : { timeoutMs: 200 })
  if (count === 0) await leaving
  else await expect(leaving).rejects.toThrow('Stable')
})
