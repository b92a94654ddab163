import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { committedOffsets } from '../../../../src/client/committed-offsets.ts'
import { moveShareGroup, shareOffsets } from '../../../../src/client/share-offsets.ts'
import { TransactionalProducer } from '../../../../src/client/transactional-producer.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { CLUSTER_ID, OFTEN, Site, type SiteNode, TIERED } from '../../broker/backup/site.ts'
import { record } from '../../client/with-client.ts'

/** The bucket has a, b and c of `events`. Only the node has d. */
async function withEvents(site = new Site()) {
  const old = await site.start()
  await old.ask(`topic create events ${TIERED}`)
  await old.write('events', 'a', 'b', 'c', 'd')
  await old.tiered('events', 3)
  return { site, old }
}

async function lost() {
  const { site, old } = await withEvents()
  await old.broker.stop('alone')
  return site
}

async function offsetOf({ client }: SiteNode, group: string) {
  return (await committedOffsets(client, group)).map(({ topic, offset }) => `${topic}@${offset}`)
}

describe('a restored cluster', () => {
  it('has the metadata, the schemas and the tiered records, and names what it lacks', async () => {
    const { site, old } = await withEvents()
    await old.ask('topic create local -p 2 -c retention.ms=1234567')
    await old.ask('topic create table -c cleanup.policy=compact')
    await old.write('local', 'x')
    await old.ask('user create ann -p secret')
    await old.ask('acl create --allow ann -t events')
    await old.ask('quota set --user ann producer_byte_rate=1000')
    await old.ask('schema register events-value - --type avro', '"string"')
    const lines = ['user list', 'acl list', 'quota list', 'config get -t local', 'topic list']
    const seenIn = async (node: SiteNode) => ({
      printed: await Promise.all(lines.map((line) => node.ask(line))),
      schema: await node.ask('schema show events-value -o json'),
      id: node.broker.context.metadata.current.topicsByName.get('events')?.topicId,
    })
    const before = await seenIn(old)
    const producerId = await old.broker.context.controller.allocateProducerId()
    await old.broker.stop('alone')

    const { node, outcome } = await site.restored()
    expect(await seenIn(node)).toEqual(before)
    expect(await node.broker.context.controller.allocateProducerId()).toBeGreaterThan(
      producerId + 1e6,
    )
    await node.write('events', 'e')
    expect(await node.read('events')).toEqual(['a', 'b', 'c', 'e'])
    expect(await node.read('local')).toEqual([])
    expect(outcome).toMatchObject({ clusterId: CLUSTER_ID, users: 1, acls: 1, quotas: 1 })
    const events = outcome.partitions.find(({ topic }) => topic === 'events')
    expect(events).toMatchObject({ source: 'tiered', endOffset: 3, lackingOffsets: 1 })
    expect(Date.parse(events?.completeUntil ?? '')).toBeLessThan(Date.parse(outcome.backupTime!))
    expect(outcome.lacking).toEqual([
      'events: at least 1 offset that had not been uploaded',
      'local: all records, since it was not tiered; it had got 1 offset',
      'table: all records, since it was compacted, so it cannot be tiered',
    ])
  })

  it('can create topics, though the old default needs more brokers than it has', async () => {
    const { site, old } = await withEvents()
    await old.ask('config set default.replication.factor=3')
    await old.broker.stop('alone')
    const { node } = await site.restored()
    await node.ask('topic create later')
    expect(await node.ask('topic list')).toContain('later')
  })

  it('has groups at their offsets, or at the end, also when it is restored again', async () => {
    const { site, old } = await withEvents()
    await old.ask('group seek behind -t events --to 1')
    await old.ask('group seek ahead -t events --to 4')
    await moveShareGroup(old.client, 'workers', [{ topic: 'events', partition: 0, offset: 4 }])
    await old.broker.stop('alone')

    const { node, outcome } = await site.restored()
    const moved = { topic: 'events', partition: 0, from: 4, to: 3 }
    expect(outcome.movedOffsets).toEqual(['ahead', 'workers'].map((group) => ({ group, ...moved })))
    // As if its disks were lost before its first backup.
    site.bucket.faultOf = ({ key }) => (key.includes('/backup/') ? 'fail' : undefined)
    await node.write('events', 'e', 'f', 'g')
    await node.tiered('events', 5)
    await node.broker.stop('alone')
    site.bucket.faultOf = () => undefined

    const again = (await site.restored()).node
    expect(await again.read('events')).toEqual(['a', 'b', 'c', 'e', 'f'])
    expect(await offsetOf(again, 'behind')).toEqual(['events@1'])
    expect(await offsetOf(again, 'ahead')).toEqual(['events@3'])
    expect(await shareOffsets(again.client, 'workers')).toMatchObject([{ offset: 3 }])
  })

  it('tells a consumer with an old leader epoch where the log was cut', async () => {
    const { node } = await (await lost()).restored()
    const partitions = [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch: 7 }]
    const request = { replicaId: -1, topics: [{ topic: 'events', partitions }] }
    const { topics } = await node.client.send('OffsetForLeaderEpoch', request)
    expect(topics[0]?.partitions).toMatchObject([{ errorCode: ErrorCode.NONE, endOffset: 3 }])
  })

  it('aborts a transaction whose end was not uploaded, also if the manifest is lost', async () => {
    const site = new Site()
    const old = await site.start()
    await old.ask(`topic create events ${TIERED}`)
    await old.write('events', 'a')
    const producer = new TransactionalProducer(old.client, { transactionalId: 'job' })
    await producer.init()
    await producer.begin()
    await (await producer.send(record('events', 'open'))).delivery
    await old.write('events', 'b')
    const lastMs = Date.now()
    await expect.poll(() => Date.now(), OFTEN).toBeGreaterThan(lastMs + 1)
    await producer.commit()
    await old.tiered('events', 3)
    await old.broker.stop('alone')

    const { node, outcome, disk } = await site.restored()
    expect(outcome.partitions.find(({ topic }) => topic === 'events')?.abortedFrom).toEqual([1])
    expect(await node.read('events')).toEqual(['a', 'b'])
    await node.broker.stop()

    // The marker is on the disk alone, and then in the bucket alone.
    const [manifest = ''] = site.keys(/manifest$/)
    site.bucket.remove(manifest)
    const next = await site.start({ disk })
    await next.write('events', 'c', 'd')
    await next.tiered('events', 5)
    expect(await next.read('events')).toEqual(['a', 'b', 'c', 'd'])
    await next.broker.stop()
    site.bucket.remove(manifest)
    const last = await site.restored({ skipsDamaged: true })
    expect((await last.node.read('events')).slice(0, 3)).toEqual(['a', 'b', 'c'])
  })

  it('has the topics that are newer than the backup, not those that they replaced', async () => {
    const { site, old: first } = await withEvents()
    await first.ask('topic create again')
    await first.broker.stop('alone')
    const { node: old } = await site.restored()
    site.bucket.faultOf = ({ key }) => (key.includes('/backup/') ? 'fail' : undefined)
    await old.ask('topic delete again')
    await old.ask(`topic create again -p 2 -c retention.ms=-1 ${TIERED}`)
    await old.write('again', 'x', 'y')
    await old.tiered('again', 1)
    await old.broker.stop('alone')
    site.bucket.faultOf = () => undefined

    const { node, outcome } = await site.restored()
    expect(outcome.newerTopics).toEqual(['again'])
    expect(await node.read('again')).toEqual(['x'])
    const again = node.broker.context.metadata.current.topicsByName.get('again')
    expect(again?.partitions).toHaveLength(2)
    expect(again?.configs.get('retention.ms')).toBe('-1')
  })
})

describe('the old cluster', () => {
  it('says that it is fenced, and neither uploads nor deletes', async () => {
    const { site, old } = await withEvents()
    await expect.poll(() => site.keys(/metadata$/), OFTEN).toHaveLength(1)
    const disk = new MemoryDisk()
    await site.restore(disk)
    const before = site.content()
    await old.write('events', 'late', 'later')
    const isFenced = () => old.log.some(({ message }) => message.includes('cluster is fenced'))
    await expect.poll(isFenced, OFTEN).toBe(true)
    await old.ask('topic delete events')
    await old.broker.stop('alone')
    expect(site.content()).toEqual(before)
    expect(await (await site.start({ disk })).read('events')).toEqual(['a', 'b', 'c'])
  })

  it('has its last upload restored if that ends during the restore', async () => {
    const { site, old } = await withEvents()
    const { bucket } = site
    const isUploaded = () => site.keys(/0003-.*\.log$/).length > 0
    bucket.faultOf = ({ operation, key }) =>
      operation === 'write' && key.endsWith('/manifest') && isUploaded() ? 'hang' : undefined
    await old.write('events', 'e')
    await expect.poll(() => bucket.hangingCalls, OFTEN).toBe(1)
    const restoring = site.restored()
    await expect.poll(() => bucket.hangingCalls, OFTEN).toBe(2)
    bucket.faultOf = () => undefined
    bucket.release()
    expect(await (await restoring).node.read('events')).toEqual(['a', 'b', 'c', 'd'])
  })
})

describe('a restore', () => {
  it('changes nothing in a dry run, or if the directory is not empty', async () => {
    const site = await lost()
    const before = site.content()
    const disk = new MemoryDisk()
    const dry = await site.restore(disk, { isDryRun: true })
    expect(disk.list('/')).toEqual([])
    disk.makeDirectory('/data/precious')
    await expect(site.restore(disk)).rejects.toThrow('/data is not empty')
    expect(site.content()).toEqual(before)
    expect(await site.restore(new MemoryDisk())).toEqual(dry)
  })

  it.each([[[1]], [[1, 2, 3]]])('loses no file of nodes %j in a power cut', async (brokerIds) => {
    const disk = new SimulatedDisk({})
    const layout = { brokerIds, controllerIds: [], isCluster: brokerIds.length > 1 }
    await (await lost()).restore(disk, { to: '/new/restored', layout })
    const files = () => disk.files().filter((file) => !file.endsWith('.gitignore'))
    const content = () => new Map(files().map((file) => [file, disk.readWhole(file)]))
    const before = content()
    disk.cutPower('lost')
    expect(content()).toEqual(before)
  })

  it('can be repeated after it was killed at any request', async () => {
    const site = await lost()
    const { bucket } = site
    const saved = bucket.keys().map((key) => [key, bucket.get(key)!.body] as const)
    const expected = await site.restore(new MemoryDisk(), { isDryRun: true })
    let disk = new MemoryDisk()
    for (let allowed = 0, isKilled = true; isKilled; allowed++) {
      for (const key of bucket.keys()) bucket.remove(key)
      for (const [key, body] of saved) bucket.set(key, body)
      let left = allowed
      bucket.faultOf = () => (left-- > 0 ? undefined : 'fail')
      isKilled =
        (await Promise.allSettled([site.restore(new MemoryDisk())]))[0].status === 'rejected'
      bucket.faultOf = () => undefined
      disk = new MemoryDisk()
      expect(await site.restore(disk), `after ${allowed} requests`).toEqual(expected)
    }
    expect(await (await site.start({ disk })).read('events')).toEqual(['a', 'b', 'c'])
  })

  it('finds the backup behind empty pages and other objects', async () => {
    const site = await lost()
    Object.assign(site.bucket, { pageSize: 2, hasEmptyPages: true })
    for (const name of ['!a', '!b', '!c']) site.bucket.set(name, Buffer.alloc(1))
    expect(await site.restore(new MemoryDisk())).toMatchObject({ clusterId: CLUSTER_ID, topics: 1 })
  })

  it('asks which of several clusters is meant', async () => {
    const site = await lost()
    await (await site.start({ settings: { 'ottla.cluster.id': 'another' } })).broker.stop()
    const restore = (clusterId?: string) => site.restore(new MemoryDisk(), { clusterId })
    await expect(restore()).rejects.toThrow(/has 2 clusters\. Choose with --cluster-id: another /)
    await expect(restore('third')).rejects.toThrow('has no cluster third')
    expect(await restore('another')).toMatchObject({ clusterId: 'another', topics: 0 })
  })

  it('refuses a store that ignores conditions, since nothing could be fenced', async () => {
    const site = await lost()
    const before = site.content()
    site.bucket.ignoresConditions = true
    await expect(site.restore(new MemoryDisk())).rejects.toThrow('ignores the conditions')
    expect(site.content()).toEqual(before)
  })

  it('refuses a later format, even with --skip-damaged', async () => {
    const site = await lost()
    site.bucket.damage(`${CLUSTER_ID}/backup/0/metadata`, 5)
    await expect(site.restore(new MemoryDisk(), { skipsDamaged: true })).rejects.toThrow(
      'backup/0/metadata has the format 17 of a later release; upgrade Ottla',
    )
  })

  it.each([
    ['owner', /owner$/, 'damage', ['a', 'b', 'c'], undefined],
    ['metadata', /metadata$/, 'damage', ['a', 'b', 'c'], 'users, ACLs, quotas'],
    ['metadata', /metadata$/, 'remove', ['a', 'b', 'c'], 'users, ACLs, quotas'],
    ['manifest', /manifest$/, 'damage', ['a', 'b', 'c'], 'offsets 0 to 2 from its segments'],
    ['manifest', /manifest$/, 'remove', ['a', 'b', 'c'], 'offsets 0 to 2 from its segments'],
    ['last segment', /0002-.*\.log$/, 'remove', ['a', 'b'], 'offsets 2 to 2 of events-0'],
    ['last index', /0002-.*\.index$/, 'damage', ['a', 'b'], 'offsets 2 to 2 of events-0'],
  ] as const)('goes on without the %s only if told (%s, %s)', async (_, name, harm, left, told) => {
    const site = await lost()
    const [key = ''] = site.keys(name)
    site.bucket[harm](key)
    const before = site.content()
    await expect(site.restore(new MemoryDisk())).rejects.toThrow(`${key} is `)
    expect(site.content()).toEqual(before)
    const { node, outcome } = await site.restored({ skipsDamaged: true })
    if (told !== undefined) expect(outcome.lacking.join()).toContain(told)
    await node.write('events', 'next', 'last')
    expect(await node.read('events')).toEqual([...left, 'next', 'last'])
    await node.tiered('events', left.length + 1)
    expect(site.bucket.keys(), 'nothing is swept').toEqual(
      expect.arrayContaining(Object.keys(before)),
    )
  })

  it('names the records that an earlier one has skipped', async () => {
    const site = await lost()
    site.bucket.damage(site.keys(/0002-.*\.index$/)[0]!)
    await site.restore(new MemoryDisk(), { skipsDamaged: true })
    const { lacking } = await site.restore(new MemoryDisk())
    expect(lacking[0]).toMatch(/^events: the records of .*stray-manifest-0, which was set aside/)
  })

  it('sets aside the segments that it cannot reach without a manifest', async () => {
    const site = await lost()
    for (const key of site.keys(/manifest$|0001-.*\.log$/)) site.bucket.remove(key)
    const { partitions, lacking } = await site.restore(new MemoryDisk(), { skipsDamaged: true })
    expect(partitions).toMatchObject([{ endOffset: 1 }])
    expect(lacking.join()).toContain('the partition ends before offset 1, and its objects stay')
    expect(site.keys(/stray-manifest/)).toHaveLength(1)
  })

  it('names a lost manifest whose topic nothing describes', async () => {
    const site = await lost()
    for (const key of site.keys(/manifest$|metadata$/)) site.bucket.remove(key)
    const { lacking } = await site.restore(new MemoryDisk(), { skipsDamaged: true })
    expect(lacking.join()).toContain('manifest is missing; its topic is unknown')
  })

  it('does not take the backup of an earlier generation for a missing one', async () => {
    const site = await lost()
    await (await site.restored()).node.broker.stop()
    site.bucket.remove(`${CLUSTER_ID}/backup/1/metadata`)
    await expect(site.restore(new MemoryDisk())).rejects.toThrow('backup/1/metadata is missing')
  })

  it('keeps the segments after one that is missing, and names the gap', async () => {
    const site = await lost()
    site.bucket.remove(site.keys(/0001-.*\.log$/)[0]!)
    const { partitions } = await site.restore(new MemoryDisk(), { skipsDamaged: true })
    expect(partitions).toMatchObject([
      { endOffset: 3, gaps: [{ from: 1, to: 2 }], completeUntil: null },
    ])
  })

  it('says so if it is unknown how far a topic had come', async () => {
    const site = new Site()
    const old = await site.start()
    await old.ask(`topic create events ${TIERED}`)
    await old.write('events', 'a', 'b')
    await old.tiered('events', 1)
    await old.broker.stop('alone')
    // As if it was killed before its first list of partitions.
    site.bucket.remove(`${CLUSTER_ID}/backup/0/brokers/1`)
    expect((await site.restore(new MemoryDisk(), { skipsDamaged: true })).lacking).toEqual([
      'events: all that had not been uploaded; how much that was is unknown',
      expect.stringMatching(/brokers\/ID is missing .* its default retention$/),
    ])
  })

  it('warns of records past their retention, and they can be kept as it says', async () => {
    const { site, old } = await withEvents()
    const settings = { 'remote.log.storage.system.enable': 'false' }
    await old.broker.stop('alone')
    const first = new MemoryDisk()
    await site.restore(first)
    const reading = await site.start({ disk: first, settings })
    await reading.ask('config set -t events retention.ms=1')
    await reading.broker.stop()

    const disk = new MemoryDisk()
    const outcome = await site.restore(disk)
    expect(outcome.partitions).toMatchObject([{ startOffset: 0, expiredOffsets: 3 }])
    const careful = await site.start({ disk, settings })
    await careful.ask('config set -t events retention.ms=-1')
    await careful.broker.stop()
    const node = await site.start({ disk })
    await node.write('events', 'e', 'f')
    await node.tiered('events', 4)
    expect(await node.read('events')).toEqual(['a', 'b', 'c', 'e', 'f'])
  })
})
