import { Kafka, logLevel } from 'kafkajs'
import { expect, it, onTestFinished } from 'vitest'
import { startBroker } from '../../../src/embed/index.ts'
import { startSharedBroker } from '../../../src/embed/runners/shared-broker.ts'

const at = (offset: number, partition = 0, topic = 'new-orders') => ({ topic, partition, offset })

it('a group reads from moved offsets, which cannot move while it has members', async () => {
  await using broker = await startBroker({ topics: ['new-orders'] })
  await broker.produce('new-orders', ['tea', 'cake'])
  expect(await broker.groupOffsets('billing')).toEqual([])
  await broker.setGroupOffsets('billing', [at(1)])
  const kafka = new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'billing' })
  const got: string[] = []
  try {
    await consumer.subscribe({ topic: 'new-orders', fromBeginning: true })
    await consumer.run({ eachMessage: async ({ message }) => void got.push(`${message.value}`) })
    await broker.caughtUp('billing')
    await expect(broker.setGroupOffsets('billing', [at(0)])).rejects.toThrow('it has members')
  } finally {
    await consumer.disconnect()
  }
  expect([got, await broker.groupOffsets('billing')]).toEqual([['cake'], [at(2)]])
  await expect(broker.setGroupOffsets('billing', [at(0), at(0, 1)])).rejects.toThrow('no partition')
  expect(await broker.groupOffsets('billing')).toEqual([at(2)])
})

it('the admin port moves offsets, sorts them, and names the coordinator', async () => {
  const shared = await startSharedBroker({ topics: [{ name: 'new-orders', partitions: 11 }, 'a'] })
  onTestFinished(() => shared.close(true).then(() => {}))
  const url = `${shared.variables['OTTLA_ADMIN_URL']}/v1/test/groups/billing`
  const offsets = [at(0, 0, 'a'), at(5, 2), at(7, 10)]
  const body = JSON.stringify({ offsets: offsets.toReversed() })
  expect((await fetch(`${url}/offsets`, { method: 'POST', body })).status).toBe(200)
  expect(await (await fetch(`${url}/offsets`)).json()).toEqual(offsets)
  expect(await (await fetch(`${url}/coordinator`)).json()).toMatchObject({
    bootstrapServers: shared.addresses.bootstrapServers,
  })
})
