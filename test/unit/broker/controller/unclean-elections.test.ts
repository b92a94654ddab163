import { expect, it } from 'vitest'
import { now, registration, startNode, topic } from './fixtures.ts'

it('the controller counts unclean elections, but not those that it reads at a start', async () => {
  const durable = { batches: [] }
  const configs = { 'unclean.leader.election.enable': 'true' }
  const { controller, store } = await startNode({ durable, configs })
  const epochs = new Map<number, number>()
  const setFenced = (brokerId: number, wantFence: boolean) =>
    controller.brokers.heartbeat({
      brokerId,
      brokerEpoch: epochs.get(brokerId) ?? -1,
      metadataOffset: store.current.offset,
      wantFence,
      wantShutDown: false,
    })
  for (const brokerId of [2, 3]) {
    epochs.set(brokerId, await controller.brokers.register(registration(brokerId)))
    await setFenced(brokerId, false)
  }
  const assignments = [{ partitionIndex: 0, brokerIds: [2, 3] }]
  const assigned = topic('t', { partitionCount: -1, replicationFactor: -1, assignments })
  await controller.topics.createTopics([assigned], now)
  await setFenced(2, true)
  await setFenced(3, true)
  expect(controller.uncleanElections).toBe(0)
  await setFenced(2, false)
  expect(controller.uncleanElections).toBe(1)
  expect((await startNode({ durable, configs })).controller.uncleanElections).toBe(0)
})
