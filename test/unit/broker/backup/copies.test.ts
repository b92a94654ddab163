import { describe, expect, it } from 'vitest'
import { tieredFamilies } from '../../../../src/broker/metrics/tiered-families.ts'
import { KEEP_OUT } from '../../../../src/broker/tiered/lease.ts'
import { deleteRecords } from '../../../../src/client/records-deletion.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { CLUSTER_ID, OFTEN, Site, type SiteNode, TIERED } from './site.ts'

const OWNER = `${CLUSTER_ID}/owner`
const settings = { 'ottla.remote.lease.ms': '1000', 'ottla.remote.backup.interval.ms': '100' }
const REHEARSAL = { ...settings, 'ottla.rehearsal': 'true' }

function logOf({ broker }: SiteNode) {
  return broker.context.replicas.find('events', false, 0)!.log
}

function leaseOf({ broker }: SiteNode) {
  const family = tieredFamilies(broker.context).find(({ name }) => name === 'ottla_remote_lease')
  return [...family!.samples][0]?.labels?.['state']
}

/** A node that has left a and b to the bucket, and a copy of its disk with c on it. */
async function copied() {
  const [site, disk] = [new Site(), new MemoryDisk()]
  const first = await site.start({ disk, settings })
  await first.ask(`topic create events ${TIERED} -c local.retention.bytes=1`)
  await first.write('events', 'a', 'b', 'c')
  await expect.poll(() => logOf(first).localLogStartOffset, OFTEN).toBe(2)
  await first.broker.stop('alone')
  const copy = new MemoryDisk(disk.image())
  const original = await site.start({ disk, settings })
  await original.write('events', 'd', 'e', 'f')
  await expect.poll(() => logOf(original).localLogStartOffset, OFTEN).toBe(5)
  return { site, original, copy }
}

describe('a copy of a node that runs', () => {
  it('changes nothing in the bucket, keeps its own records, and says what it is', async () => {
    const { site, original, copy } = await copied()
    const node = await site.start({ disk: copy, settings })
    await node.write('events', 'x', 'y', 'z')
    await expect.poll(() => leaseOf(node), OFTEN).toBe('locked out')
    expect(await node.read('events')).toEqual([...'abcxyz'])
    expect(logOf(node).localLogStartOffset).toBe(2)
    await node.ask('config set -t events retention.ms=1')
    await node.ask('topic delete events')
    await node.broker.stop()
    expect(node.changes).toEqual([])
    expect(node.said('error')).toContainEqual(expect.stringContaining('--rehearse'))
    expect(await original.read('events')).toEqual([...'abcdef'])
    expect([leaseOf(original), original.said('error')]).toEqual(['held', []])
  })

  it('does not take the records of the original for its own once it is let in', async () => {
    const { site, original, copy } = await copied()
    const node = await site.start({ disk: copy, settings })
    await node.write('events', 'x', 'y')
    await expect.poll(() => leaseOf(node), OFTEN).toBe('locked out')
    await node.broker.stop()
    expect(node.log.at(-2)?.fields).toMatchObject({ offsets: ['events-0: 2 to 4'] })
    await original.broker.stop()
    await copy.remove(`/data/${KEEP_OUT}`)
    const heir = await site.start({ disk: copy, settings })
    await expect.poll(() => logOf(heir).localLogStartOffset, OFTEN).toBeGreaterThanOrEqual(4)
    expect(await heir.read('events')).toEqual([...'abcxy'])
    expect(site.keys(/stray-manifest/)).toHaveLength(1)
  })
})

describe('a rehearsal', () => {
  it('from a disk only reads, and follows what the original deletes', async () => {
    const { site, original, copy } = await copied()
    await deleteRecords(original.client, [{ topic: 'events', partition: 0, offset: 1 }])
    await expect.poll(() => site.keys(/0000-.*\.log$/), OFTEN).toEqual([])
    const node = await site.start({ disk: copy, settings: REHEARSAL })
    await node.write('events', 'x', 'y')
    await expect.poll(() => logOf(node).logStartOffset, OFTEN).toBe(1)
    expect([leaseOf(node), await node.read('events')]).toEqual(['rehearsal', [...'bcxy']])
    const { store } = node.broker.context.replicas.remoteLogs!.bucket
    await expect(store.delete([OWNER])).rejects.toThrow('a rehearsal changes nothing')
    await node.ask('topic delete events')
    await node.broker.stop()
    expect([node.changes, node.said('warn'), node.said('error')]).toEqual([[], [], []])
  })

  it('from the bucket fences nobody, and cannot be made real by leaving the key out', async () => {
    const { site, original } = await copied()
    const [disk, changes] = [new MemoryDisk(), [] as string[]]
    await site.restore(disk, { isRehearsal: true, store: site.connect(changes) })
    expect(`${disk.readWhole('/data/restored.properties')}`).toContain('ottla.rehearsal=true')
    await original.write('events', 'g', 'h')
    await original.tiered('events', 7)
    const node = await site.start({ disk, settings: REHEARSAL })
    await node.write('events', 'x')
    expect(await node.read('events')).toEqual([...'abcdex'])
    await node.broker.stop()
    const unmarked = await site.start({ disk, settings })
    await expect.poll(() => unmarked.broker.backup?.isFenced, OFTEN).toBe(true)
    await unmarked.broker.stop()
    expect([...changes, ...node.changes, ...unmarked.changes]).toEqual([])
  })
})

describe.each(['missing', 'damaged', 'older'])('an owner that is %s', (fault) => {
  it('keeps the former cluster fenced, and is mended by the rightful one', async () => {
    const [site, former] = [new Site(), new MemoryDisk()]
    await (await site.start({ disk: former })).broker.stop()
    const older = site.bucket.get(OWNER)!.body
    const { node, disk } = await site.restored()
    await node.broker.stop()
    if (fault === 'missing') site.bucket.remove(OWNER)
    else if (fault === 'damaged') site.bucket.damage(OWNER)
    else site.bucket.set(OWNER, older)
    site.bucket.hasEmptyPages = true
    for (const other of [former, new MemoryDisk()]) {
      const fenced = await site.start({ disk: other })
      await fenced.broker.stop()
      expect([fenced.broker.backup?.isFenced, fenced.changes]).toEqual([true, []])
    }
    const rightful = await site.start({ disk })
    await rightful.broker.stop()
    expect(rightful.said('warn')).toEqual([expect.stringContaining('is written anew')])
  })
})

it('a missing owner does not let in a cluster that begins anew under the same id', async () => {
  const site = new Site()
  await (await site.start()).broker.stop()
  site.bucket.remove(OWNER)
  const empty = await site.start()
  await empty.broker.stop()
  expect([empty.broker.backup?.isFenced, empty.changes]).toEqual([true, []])
})

it('an older disk leaves the backup of a topic that it does not know', async () => {
  const [site, disk] = [new Site(), new MemoryDisk()]
  const first = await site.start({ disk })
  const older = new MemoryDisk(disk.image())
  await first.ask('topic create _ottla_jobs -c cleanup.policy=compact')
  await first.ask('produce _ottla_jobs -k a -v 1')
  await first.broker.stop()
  // Its metadata grows past the offset at which the topic was created.
  const offline = await new Site().start({ disk: older })
  await offline.ask('topic create orders -p 9')
  await offline.broker.stop()
  await (await site.start({ disk: older })).broker.stop()
  expect(site.keys(/\/logs\//)).toHaveLength(1)
})
