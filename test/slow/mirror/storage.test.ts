import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { listOffsets, OffsetTime } from '../../../src/client/offsets.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { ShareConsumer } from '../../share-consumer.ts'
import { eventually, oneBroker, Side, untilSame } from '../../unit/mirror/side.ts'

/** Each batch with a later time than this starts a segment. */
const ROLLING = { 'segment.ms': '1' }

function tiering() {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-mirror-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return {
    'ottla.remote.storage.url': `file:${folder}`,
    'remote.log.storage.system.enable': 'true',
    'remote.log.manager.task.interval.ms': '20',
    'log.retention.check.interval.ms': '20',
    'log.initial.task.delay.ms': '0',
  }
}

const localStartOf = async ({ client }: Side) =>
  (
    await listOffsets(client, [{ topic: 'orders', partition: 0, time: OffsetTime.earliestLocal }])
  )[0]?.offset

it('copies from a remote tier, into a remote tier or without one', async () => {
  const [there, here] = [tiering(), tiering()]
  const [source, tiered, plain] = await Promise.all([
    oneBroker(there),
    oneBroker(here),
    oneBroker(),
  ])
  const configs = { ...ROLLING, 'remote.storage.enable': 'true', 'local.retention.ms': '1' }
  await source.create('orders', 1, configs)
  const startMs = Date.now() - 60_000
  for (let index = 0; index < 6; index++) {
    await source.write('orders', [`v${index}`], { timestampMs: startMs + 10 * index })
  }
  await eventually(() => localStartOf(source)).toBeGreaterThan(4)

  const created = await plain.must(`mirror create m -s ${source.address}`)
  expect(created).toMatch(/does not take: .*remote\.storage\.enable/)
  await untilSame(source, plain, 'orders')
  await tiered.must(`mirror create m -s ${source.address}`)
  await eventually(() => localStartOf(tiered)).toBeGreaterThan(4)
  await untilSame(source, tiered, 'orders')

  await tiered.close()
  await source.write('orders', ['v6'], { timestampMs: startMs + 100 })
  await tiered.start()
  await untilSame(source, tiered, 'orders')
  await tiered.must('mirror stop m --force')
  await tiered.write('orders', ['own'], { timestampMs: startMs + 200 })
  await eventually(() => localStartOf(tiered)).toBeGreaterThan(7)
  const { values } = await tiered.read('orders', { committed: true })
  expect(values).toEqual([0, 1, 2, 3, 4, 5, 6].map((at) => `${at}:v${at}`).concat('8:own'))
})

it('copies a compacted topic with its gaps', async () => {
  const [source, copy] = await Promise.all([
    oneBroker({ 'log.cleaner.backoff.ms': '20' }),
    oneBroker({ 'log.cleaner.enable': 'false' }),
  ])
  const compacted = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' }
  await source.create('orders', 1, { ...ROLLING, ...compacted })
  const startMs = Date.now() - 60_000
  const batches = [['a=1'], ['b=1', 'c=1'], ['a=2'], ['a=3', 'c=2'], ['d=1']]
  for (const [index, batch] of batches.entries()) {
    await source.write('orders', batch, { timestampMs: startMs + 10 * index })
  }
  const left = ['1:1', '4:3', '5:2', '6:1']
  await eventually(async () => (await source.read('orders')).values).toEqual(left)
  await copy.must(`mirror create m -s ${source.address}`)
  await untilSame(source, copy, 'orders')
  await copy.close()
  await copy.start()
  expect((await copy.read('orders')).values).toEqual(left)
})

it('leaves a log that share groups and the cleaner can work on, and names share groups', async () => {
  const [source, copy] = await Promise.all([
    oneBroker({ 'share.coordinator.state.topic.num.partitions': '1' }),
    oneBroker({
      'share.coordinator.state.topic.num.partitions': '1',
      'log.cleaner.backoff.ms': '20',
    }),
  ])
  const sharedAt = async (side: Side, count: number) => {
    await side.must('config set --group jobs share.auto.offset.reset=earliest')
    const options = { groupId: 'jobs', topics: ['orders'], maxWaitMs: 10 }
    const consumer = new ShareConsumer(side.client, options)
    const offsets: number[] = []
    while (offsets.length < count) {
      for (const record of await consumer.next(100)) {
        offsets.push(record.offset)
        await consumer.acknowledge(record)
      }
    }
    await consumer.close()
    return offsets
  }
  await source.create('orders')
  const startMs = Date.now() - 60_000
  await source.write('orders', ['a=1', 'b=1'], { timestampMs: startMs })
  await sharedAt(source, 2)
  await copy.must(`mirror create m -s ${source.address}`)
  await untilSame(source, copy, 'orders')
  const { warnings } = await copy.tryToStop()
  expect(warnings).toEqual([expect.stringMatching(/^share groups are not copied.*jobs$/)])
  await copy.write('orders', ['a=2'])
  expect(await sharedAt(copy, 3)).toEqual([0, 1, 3])

  const compacted = 'cleanup.policy=compact min.cleanable.dirty.ratio=0 segment.ms=1'
  await copy.must(`config set --topic orders ${compacted}`)
  await copy.write('orders', ['c=1'], { timestampMs: Date.now() + 100 })
  await eventually(async () => (await copy.read('orders')).values).toEqual(['1:1', '3:2', '4:1'])
})

it('lets the registry serve the schemas of the source, and add to them after the stop', async () => {
  const start = async () => {
    const broker = await startBroker({ schemaRegistry: true })
    onTestFinished(() => broker.close())
    return { url: broker.schemaRegistryUrl, side: await Side.at(broker.bootstrapServers) }
  }
  const [source, copy] = await Promise.all([start(), start()])
  const register = ({ url }: typeof source, type: string) =>
    fetch(`${url}/subjects/${type}/versions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schema: `"${type}"` }),
    })
  expect(await (await register(source, 'string')).json()).toMatchObject({ id: 1 })
  await copy.side.must(`mirror create m -s ${source.side.address}`)
  await eventually(async () => (await fetch(`${copy.url}/schemas/ids/1`)).json()).toMatchObject({
    schema: '"string"',
  })
  // Serializers register what they use.
  expect(await (await register(copy, 'string')).json()).toMatchObject({ id: 1 })
  expect(await (await register(copy, 'long')).text()).toContain('read-only copy')
  await register(source, 'int')
  await untilSame(source.side, copy.side, '_schemas')
  await copy.side.must('mirror stop m')
  expect(await (await register(copy, 'long')).json()).toMatchObject({ id: 3 })
})
