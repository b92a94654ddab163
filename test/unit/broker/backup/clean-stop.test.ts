import { expect, it } from 'vitest'
import { TransactionalProducer } from '../../../../src/client/transactional-producer.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { OFTEN, Site, type SiteNode } from './site.ts'

async function withRecords(configs = '', settings = {}) {
  const [site, disk] = [new Site(), new MemoryDisk()]
  const node = await site.start({ disk, settings })
  await node.ask(`topic create events -p 2 -c remote.storage.enable=true${configs}`)
  await node.write('events', 'a', 'b')
  await expect.poll(() => site.keys(/manifest$/), OFTEN).toHaveLength(2)
  return { site, disk, node }
}

function leftOut({ log }: SiteNode) {
  const lines = log.filter(({ message }) => message.includes('records that were not uploaded'))
  return lines.map(({ level, fields: { reason, offsets } }) => ({ level, reason, offsets }))
}

it.each(['', ' -c remote.copy.lag.ms=3600000'])('uploads all records%s', async (configs) => {
  const { site, node } = await withRecords(configs)
  await node.ask('group seek billing -t events --to end')
  await node.broker.stop()
  expect(node.said('info').slice(-2)).toEqual([
    'uploading what the bucket lacks',
    'the bucket has all records of the tiered partitions',
  ])
  expect(node.said('warn')).toEqual([])
  const { node: restored, outcome } = await site.restored()
  expect(outcome).toMatchObject({ lacking: [], groups: 1, movedOffsets: [] })
  expect(await restored.read('events')).toEqual(['a', 'b'])
})

it('goes on inside the segment that the last one has uploaded', async () => {
  const { site, disk, node } = await withRecords()
  await node.broker.stop()
  const again = await site.start({ disk })
  await again.write('events', 'c')
  await again.broker.stop()
  expect(site.keys(/\.log$|stray/)).toHaveLength(2)
  expect(await (await site.restored()).node.read('events')).toEqual(['a', 'b', 'c'])
})

it('uploads up to an open transaction, names the rest, and goes on there', async () => {
  const { site, disk, node } = await withRecords()
  const producer = new TransactionalProducer(node.client, { transactionalId: 'job' })
  await producer.init()
  const record = { topic: 'events', partition: 0, key: null, value: Buffer.from('never') }
  const begin = async () => {
    await producer.begin()
    await (await producer.send(record)).delivery
  }
  await begin()
  await producer.abort()
  await begin()
  await node.write('events', 'c')
  await node.broker.stop()
  expect(leftOut(node)).toEqual([
    { level: 'warn', reason: 'a transaction is open', offsets: ['events-0: 4 to 5'] },
  ])
  const { partitions } = await site.restore(new MemoryDisk(), { isDryRun: true })
  expect(partitions).toContainEqual(expect.objectContaining({ endOffset: 4, lackingOffsets: 2 }))

  const again = await site.start({ disk })
  await new TransactionalProducer(again.client, { transactionalId: 'job' }).init()
  await expect.poll(() => again.read('events'), OFTEN).toEqual(['a', 'b', 'c'])
  await again.broker.stop()
  expect(await (await site.restored()).node.read('events')).toEqual(['a', 'b', 'c'])
})

it.each([true, false])('says whether a transaction holds the backup back: %s', async (isOpen) => {
  const { node } = await withRecords()
  await node.ask('topic create _ottla_jobs -c cleanup.policy=compact')
  const producer = new TransactionalProducer(node.client, { transactionalId: 'job' })
  await producer.init()
  await producer.begin()
  const record = { topic: '_ottla_jobs', partition: 0, key: Buffer.from('a'), value: null }
  await (await producer.send(record)).delivery
  await node.ask('produce _ottla_jobs -k b -v 1')
  if (!isOpen) {
    await producer.abort()
    await expect.poll(() => node.read('_ottla_jobs'), OFTEN).toEqual(['1'])
  }
  await node.broker.stop()
  expect(node.said('warn')).toEqual(isOpen ? ['stopping without a last backup'] : [])
})

it.each([
  ['fail', 'the bucket does not answer'],
  ['hang', 'ottla.remote.stop.timeout.ms has run out'],
] as const)('names what is left if all calls %s', async (fault, reason) => {
  // A bucket that fails must not use up the time.
  const limitMs = fault === 'fail' ? '3600000' : '200'
  const { site, node } = await withRecords('', { 'ottla.remote.stop.timeout.ms': limitMs })
  site.bucket.outage = fault
  await node.broker.stop()
  expect(leftOut(node)).toEqual([{ level: 'warn', reason, offsets: ['events-0: 0 to 1'] }])
  expect(node.said('warn')).toContain('stopping without a last backup')
})

it('names what is left if the cluster is fenced', async () => {
  const { site, node } = await withRecords()
  await site.restore(new MemoryDisk(), { skipsDamaged: true })
  await node.broker.stop()
  expect(leftOut(node)).toMatchObject([
    { reason: expect.stringContaining('fenced'), offsets: ['events-0: 0 to 1'] },
  ])
})
