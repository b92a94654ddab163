import { expect, it } from 'vitest'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { HOST } from '../../host.ts'
import { RawClient, requestFrame } from '../../raw-client.ts'
import { SimulatedDisk } from '../../sim/disk.ts'
import { startTestBroker } from '../../start-broker.ts'
import { freePort, startNode } from '../../start-node.ts'

it('stopping a broker answers parked fetches instead of waiting for them', async () => {
  const broker = await startTestBroker()
  const client = await RawClient.connect(broker.port)
  client.send(
    requestFrame('Metadata', 4, 1, { topics: [{ name: 'orders' }], allowAutoTopicCreation: true }),
  )
  await client.until(() => client.frames.length === 1)
  const partition = { partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }
  client.send(
    requestFrame('Fetch', 4, 2, {
      maxWaitMs: 600_000,
      minBytes: 1,
      maxBytes: 1000,
      topics: [{ topic: 'orders', partitions: [partition] }],
    }),
  )
  // Once this is answered, the fetch has arrived as well: both use the same loopback interface, in
  // order.
  const other = await RawClient.connect(broker.port)
  other.send(requestFrame('ApiVersions', 0, 1, {}))
  await other.until(() => other.frames.length === 1)

  await broker.close()
  await client.closing()
  expect(client.frames).toHaveLength(2)
  expect(client.frames[1]?.readInt32BE(0)).toBe(2)
})

it.each([true, false])(
  'a stopping broker asks to hand over its leaderships with controlled.shutdown.enable=%s',
  async (isEnabled) => {
    const port = await freePort()
    const voters = { 'controller.quorum.voters': `1@${HOST}:${port}` }
    const controller = await startNode({
      ...voters,
      'node.id': '1',
      'process.roles': 'controller',
      listeners: `CONTROLLER://${HOST}:${port}`,
    })
    const startBroker = (id: number) =>
      startNode({
        ...voters,
        'node.id': String(id),
        'process.roles': 'broker',
        'controlled.shutdown.enable': String(isEnabled),
        listeners: 'PLAINTEXT://127.0.0.1:0',
      })
    const [broker] = await Promise.all([startBroker(4), startBroker(5)])
    const { metadata } = broker.context
    // Otherwise nobody could take over.
    await expect
      .poll(() => metadata.current.brokers.get(5)?.fenced, { timeout: 30_000 })
      .toBe(false)
    await broker.stop()
    const { inControlledShutdown } = controller.context.metadata.current.brokers.get(4) ?? {}
    expect(inControlledShutdown).toBe(isEnabled)
  },
  60_000,
)

it('a controller whose disk has failed stops without waiting for others to take over', async () => {
  const port = await freePort()
  const voters = { 'controller.quorum.voters': `1@${HOST}:${port}` }
  const disk = new SimulatedDisk({ seed: 1 })
  // The deadline of a stop never comes.
  const clock = new (class extends NodeClock {
    override after(delayMs: number, run: () => void) {
      return super.after(delayMs === 5_000 ? 1_000_000 : delayMs, run)
    }
  })()
  const controller = await startNode(
    { ...voters, 'node.id': '1', listeners: `PLAINTEXT://${HOST}:0,CONTROLLER://${HOST}:${port}` },
    { disk, clock },
  )
  const broker = await startNode({
    ...voters,
    'node.id': '2',
    'process.roles': 'broker',
    listeners: `PLAINTEXT://${HOST}:0`,
  })
  disk.inject({ operation: 'write', code: 'EIO' })
  const changed = broker.context.controller.topics.ensureInternalTopic('__consumer_offsets')
  await Promise.all([controller.failed, changed.catch(() => undefined)])
  await controller.stop()
}, 30_000)
