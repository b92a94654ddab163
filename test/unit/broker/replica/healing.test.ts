import { describe, expect, it } from 'vitest'
import { batchesIn, readAll } from '../log/harness.ts'
import { ReplicaCluster, type Settings } from './replica-cluster.ts'
import { batchOf } from './world.ts'

// Damage on nodes that keep running, in virtual time.

const SEGMENT = '/data/t-0/00000000000000000000.log'
const BATCH_BYTES = batchOf(['0']).length
const DAY_MS = 86_400_000
const OFTEN: Settings = { 'ottla.log.scrub.interval.ms': '5000' }

/** Node 1 leads, and each replica has six batches of one record. */
async function written(count: number, settings = OFTEN) {
  const cluster = await ReplicaCluster.start(3, count, settings)
  cluster.controller.create('t', [cluster.nodes.map(({ id }) => id)])
  await cluster.until(() => cluster.isInSync('t'), 'the topic is there')
  for (let offset = 0; offset < 6; offset++) {
    await cluster.finish(cluster.node(1).produce('t', [`${offset}`]), 'append')
  }
  await cluster.until(() => cluster.isInSync('t'), 'all have it')
  const stored = cluster.node(1).disk.readWhole(SEGMENT)!
  const flip = (id: number, offset: number) =>
    cluster.node(id).disk.flipBit(SEGMENT, (offset + 1) * BATCH_BYTES - 2, 0)
  const isWhole = () =>
    cluster.isInSync('t') &&
    cluster.nodes.every(({ disk }) => disk.readWhole(SEGMENT)?.equals(stored))
  const scrubberOf = (id: number) => [...cluster.node(id).process.logs.tasks.scrubbers.values()][0]!
  const logged = (id: number, text: string) =>
    cluster.node(id).logger.lines.filter((line) => line.includes(text))
  return { cluster, stored, flip, isWhole, scrubberOf, logged }
}

describe('the scrub', () => {
  it.each([
    ['the leader', 1],
    ['a follower', 3],
  ])('heals %s, although nobody reads, and truncates nothing', async (_, id) => {
    const { cluster, flip, isWhole, scrubberOf, logged } = await written(3)
    flip(id, 2)
    flip(id, 4)
    await cluster.until(isWhole, 'it is whole')
    expect([cluster.node(id).find('t')!.log.cutCount, scrubberOf(id).damagedCount]).toEqual([0, 0])
    expect(logged(id, 'stored batches are damaged')).toHaveLength(1)
  })

  it.each([2, 3])(
    'loses nothing if each of %i replicas has another damaged batch',
    async (count) => {
      const { cluster, flip, isWhole } = await written(count)
      for (const { id } of cluster.nodes) flip(id, 6 - id)
      await cluster.until(isWhole, 'all are whole')
    },
  )

  it.each(['missing', 'cut'] as const)('heals a segment that is %s', async (fault) => {
    const { cluster, isWhole, logged } = await written(3)
    cluster.node(1).disk.damage(SEGMENT, fault, 0.6)
    await cluster.until(isWhole, 'it is whole')
    expect(logged(1, 'were replaced')).toHaveLength(1)
  })

  it('reports a batch that is damaged everywhere, and keeps all others', {
    tags: 'system',
  }, async () => {
    const { cluster, flip, isWhole, scrubberOf, stored } = await written(3)
    for (const { id } of cluster.nodes) flip(id, 2)
    await cluster.pass(60_000)
    for (const { id, disk } of cluster.nodes) {
      expect([scrubberOf(id).damagedCount, disk.sizeOf(SEGMENT)]).toEqual([1, stored.length])
    }
    // An operator puts a good copy in place of one of them.
    flip(cluster.controller.partition('t').leaderId, 2)
    await cluster.until(isWhole, 'all are whole')
  })

  it('begins soon after the start, and once a day from then on', async () => {
    const { cluster, scrubberOf } = await written(1, {})
    const { clock } = cluster.node(1)
    expect(scrubberOf(1).endedMs).toBeUndefined()
    await cluster.until(() => scrubberOf(1).endedMs !== undefined, 'the first pass', 31_000)
    const { endedMs } = scrubberOf(1)
    expect(endedMs).toBeCloseTo(clock.now(), -1)
    await cluster.pass(120_000)
    expect(scrubberOf(1).endedMs).toBe(endedMs)
    expect(cluster.node(1).config.get('ottla.log.scrub.interval.ms')).toBe(DAY_MS)
  })

  it('keeps its pace', async () => {
    const settings = { 'ottla.log.scrub.bytes.per.second': '100000' }
    const { cluster, scrubberOf } = await written(1, settings)
    for (let count = 0; count < 10; count++) {
      await cluster.finish(cluster.node(1).produce('t', ['x'.repeat(500_000)]), 'append')
    }
    // The pass begins after 30 s, and has 5 MB to read.
    await cluster.until(() => scrubberOf(1).endedMs !== undefined, 'the pass', 100_000)
    expect(cluster.world.nowMs).toBeGreaterThan(80_000)
  })

  it('can be switched off', async () => {
    const { cluster, scrubberOf } = await written(1, { 'ottla.log.scrub.bytes.per.second': '0' })
    await cluster.pass(60_000)
    expect(scrubberOf(1).endedMs).toBeUndefined()
  })
})

describe.each([[[0]], [[2]], [[5]], [[1, 4, 5]], [[0, 1, 2, 3, 4, 5]]])(
  'a replica whose write-ahead log has lost offsets %j',
  (lost) => {
    it.each(['follows', 'leads'])('gets them back if it %s at first', async (role) => {
      const { cluster, stored } = await written(3, {})
      const { disk } = cluster.node(1)
      // The high watermark is checkpointed.
      await cluster.pass(6_000)
      const down = role === 'leads' ? [3, 2, 1] : [1]
      for (const id of down) cluster.node(id).crash('process')
      disk.cutPower('lost')
      const wal = disk.readWhole('/data/ottla-0.wal')!
      const batches = batchesIn([stored])
      for (const at of lost) disk.flipBit('/data/ottla-0.wal', wal.indexOf(batches[at]!.bytes), 0)
      await cluster.finish(cluster.node(1).start(), 'start')
      const { log, isLeader } = cluster.node(1).find('t')!
      expect([log.firstDamagedOffset, isLeader]).toEqual([lost[0], role === 'leads'])
      for (const id of down.slice(0, -1)) await cluster.finish(cluster.node(id).start(), 'start')
      await cluster.until(() => log.damage.length === 0 && cluster.isInSync('t'), 'it is healed')
      expect(await cluster.finish(readAll(log), 'read')).toEqual(batches)
      expect([2, 3].map((id) => cluster.node(id).find('t')!.log.cutCount)).toEqual([0, 0])
    })
  },
)

it('a leader whose batch a follower needs hands over, and both get it from the third', async () => {
  const { cluster, flip, stored } = await written(3, {})
  await cluster.finish(cluster.node(3).stop(), 'stop')
  await cluster.finish(cluster.node(3).disk.remove('/data/t-0'), 'a new disk')
  flip(1, 2)
  await cluster.finish(cluster.node(3).start(), 'start')
  const isWhole = () => cluster.isInSync('t') && cluster.node(1).find('t')!.log.damage.length === 0
  await cluster.until(isWhole, 'all are in sync', 10_000)
  for (const node of cluster.nodes) {
    const batches = batchesIn([await cluster.finish(node.bytes('t'), 'read')])
    expect(batches).toEqual(batchesIn([stored]))
  }
})
