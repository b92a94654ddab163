import { Kafka, logLevel } from 'kafkajs'
import { expect, it, onTestFinished } from 'vitest'
import { commitOffsets } from '../../../../src/client/committed-offsets.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { ANYBODY } from '../../../../src/http/listener-security.ts'
import { type Offsets, readOffsets, sampleOf } from '../../../../src/services/console/sample.ts'
import { trafficOf } from '../../../../src/services/console/traffic.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { connected } from '../../../connected.ts'
import { visitorOf } from './visitor.ts'

it('sums up rates and lag, of what a user may see', { tags: 'system' }, async () => {
  const broker = await startBroker({
    console: true,
    topics: ['a', 'b'],
    properties: { 'ottla.console.write': true },
  })
  onTestFinished(() => broker.close())
  const client = await clusterClient(broker.bootstrapServers)
  onTestFinished(() => client.close())
  const visitor = visitorOf(`${broker.consoleUrl}`)
  const write = async (topic: string, count: number) => {
    for (let at = 0; at < count; at++) await visitor.post(`topics/${topic}/records`, { value: 'v' })
  }
  const commit = (groupId: string, offset: number) =>
    commitOffsets(client, { groupId }, [{ topic: 'a', partition: 0, offset }])
  const lookAt = async (timeMs: number) => ({ ...(await readOffsets(client, '_schemas')), timeMs })
  await write('a', 2)
  await write('b', 5)
  for (const groupId of ['busy', 'gone']) await commit(groupId, 1)
  const first = await lookAt(0)
  await write('a', 4)
  await commit('busy', 4)
  await visitor.delete('topics/b')
  await visitor.post('topics', { name: 'b' })
  await write('b', 3)
  const samples = [sampleOf(first), sampleOf(await lookAt(100_000), first)]
  const without = (hidden: string) =>
    trafficOf({ samples }, { ...ANYBODY, may: (_operation, _type, name) => name !== hidden })
  expect(without('')).toMatchObject({
    written: [{ value: 0.07 }],
    committed: [{ value: 0.03 }],
    lag: [{ value: 2 }, { value: 7 }],
    topics: [
      ['a', 0.04],
      ['b', 0.03],
    ],
    groups: [
      ['gone', 5],
      ['busy', 2],
    ],
    alerts: [{ subject: 'The group gone' }],
  })
  expect(without('a')).toMatchObject({
    written: [{ value: 0.03 }],
    committed: [{ value: 0 }],
    groups: [],
    alerts: [],
  })
  expect(without('gone')).toMatchObject({
    lag: [{ value: 1 }, { value: 2 }],
    groups: [['busy', 2]],
    alerts: [],
  })
  await expect
    .poll(async () => (await visitor.get('traffic')).lag[1]?.value, { timeout: 60_000 })
    .toBe(7)
})

it('shows a group that has never committed as behind', async () => {
  const broker = await startBroker({ console: true, topics: ['a'] })
  onTestFinished(() => broker.close())
  const visitor = visitorOf(`${broker.consoleUrl}`)
  const brokers = broker.bootstrapServers.split(',')
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, connectionTimeout: 30_000 })
  const producer = await connected(kafka.producer())
  await producer.send({ topic: 'a', messages: [{ value: 'old', timestamp: '1000' }] })
  const consumer = await connected(kafka.consumer({ groupId: 'g', maxWaitTimeInMs: 50 }))
  await consumer.subscribe({ topic: 'a' })
  await consumer.run({ autoCommit: false, eachBatch: () => Promise.resolve() })
  const unknown = await visitor.get('groups/g')
  expect([unknown.state, unknown.lag, unknown.lagSeconds]).toEqual(['Stable', undefined, undefined])

  await producer.send({ topic: 'a', messages: [{ value: 'new' }] })
  const { lag, lagSeconds } = await visitor.get('groups/g')
  expect(lag).toBe(1)
  expect(lagSeconds).toBeLessThan(3_600)
  await consumer.disconnect()
  expect(await visitor.get('groups')).toMatchObject([{ state: 'Empty', lag: 1 }])
})

it('shows a warning and no peak when a leader is back', () => {
  const look = (timeMs: number, ...ends: (number | undefined)[]): Offsets => ({
    timeMs,
    topics: new Map([['a', { topicId: 'id', ends }]]),
    groups: new Map(),
    behind: [],
    isWhole: !ends.includes(undefined),
  })
  const samples = [sampleOf(look(1_000, 12, 900), look(0, 10, undefined))]
  expect(trafficOf({ samples }, ANYBODY)).toMatchObject({
    written: [{ value: 2 }],
    committed: [],
    lag: [],
    alerts: [{ subject: 'Rates and lag' }],
  })
})
