import { describe, expect, it } from 'vitest'
import { baseOffsetOf, sizeOf } from '../../../../src/records/batch.ts'
import { keyed, recordsIn } from '../log/compacted-log.ts'
import { ReplicaCluster, type ReplicaNode } from './replica-cluster.ts'
import { batchOf } from './world.ts'

// Two replicas, each with the only intact copy of some records.

const KEYS = [...'abcdefgh']
const batchFor = (key: string, value: string) => batchOf([], { records: keyed([[key, value]]) })
/** The bytes of a batch in which a fault flips a bit. */
const FLIPPED = { offset: 6, length: 11, magic: 16, records: 66 }
type Fault = keyof typeof FLIPPED | 'cut' | 'missing'
type Damage = readonly [Fault, key: string]

/** Writes each key twice, three keys to a segment. Compaction leaves a gap before each batch. */
async function written(compacting: readonly number[]) {
  const cluster = await ReplicaCluster.start(1, 2, {
    'log.cleaner.enable': 'false',
    'log.initial.task.delay.ms': '0',
    'ottla.log.scrub.interval.ms': '1000',
  })
  cluster.controller.create('t', [[1, 2]], {
    'cleanup.policy': compacting.length > 0 ? 'compact' : 'delete',
    'segment.bytes': `${6 * batchFor('a', 'old').length}`,
  })
  await cluster.until(() => cluster.isInSync('t'), 'the topic is there')
  for (const batch of KEYS.flatMap((key) => [batchFor(key, 'old'), batchFor(key, 'new')])) {
    await cluster.finish(cluster.node(1).produceBatch('t', batch), 'append')
  }
  await cluster.until(() => cluster.isInSync('t'), 'both have it')
  for (const id of compacting) {
    expect(await cluster.finish(cluster.node(id).process.logs.cleanOne(), 'compact')).toBe(true)
  }
  for (const { process } of cluster.nodes) await cluster.finish(process.logs.checkpoint(), 'note')
  return cluster
}

/** Damages the batch with the last value of a key. */
function strike({ disk }: ReplicaNode, [fault, key]: Damage): void {
  for (const file of disk.files().filter((name) => name.endsWith('.log'))) {
    const bytes = disk.readWhole(file)!
    for (let at = 0; at < bytes.length; at += sizeOf(bytes, at)) {
      if (baseOffsetOf(bytes, at) !== 2 * KEYS.indexOf(key) + 1) continue
      if (fault === 'cut' || fault === 'missing') disk.damage(file, fault, (at + 9) / bytes.length)
      else disk.flipBit(file, at + FLIPPED[fault], 0)
      return
    }
  }
  throw new Error(`no batch has ${key}`)
}

async function expectWhole(cluster: ReplicaCluster, keys = KEYS): Promise<void> {
  await cluster.pass(3_000)
  const logs = cluster.nodes.map((node) => node.find('t')!.log)
  const isWhole = () => cluster.isInSync('t') && logs.every(({ damage }) => damage.length === 0)
  await cluster.until(isWhole, 'both are whole')
  for (const log of logs) {
    const records = await cluster.finish(recordsIn(log), 'read')
    expect(records.filter(({ value }) => value === 'new').map(({ key }) => key)).toEqual(keys)
  }
}

const PAIRS: readonly [Damage, Damage][] = [
  [
    ['records', 'a'],
    ['records', 'b'],
  ],
  [
    ['length', 'a'],
    ['offset', 'c'],
  ],
  [
    ['magic', 'g'],
    ['records', 'h'],
  ],
  [
    ['records', 'a'],
    ['cut', 'c'],
  ],
  [
    ['missing', 'a'],
    ['missing', 'd'],
  ],
  [
    ['cut', 'e'],
    ['missing', 'g'],
  ],
]

const BOTH_WAYS = PAIRS.flatMap((pair) => [pair, pair.toReversed()])

describe.each<[string, string, number[]]>([
  ['neither', 'killed', []],
  ['one', 'running', [1]],
  ['both', 'stopped', [1, 2]],
])('two replicas, %s of them compacted, and damaged while %s,', (_, state, compacting) => {
  it.each(BOTH_WAYS)('heal each other: %j and %j', { tags: 'system' }, async (...damages) => {
    const cluster = await written(compacting)
    for (const node of cluster.nodes.toReversed()) {
      if (state === 'stopped') await cluster.finish(node.stop(), 'stop')
      if (state === 'killed') node.crash('process')
      strike(node, damages[node.id - 1]!)
    }
    for (const node of cluster.nodes) {
      if (!node.isUp) await cluster.finish(node.start(false), 'start')
    }
    await expectWhole(cluster)
  })
})

it('a damaged former leader loses only the records that were never committed', async () => {
  const cluster = await written([])
  const [former, next] = [cluster.node(1), cluster.node(2)]
  cluster.isolate(1)
  void former.produceBatch('t', batchFor('y', 'new'))
  await cluster.pass(100)
  await cluster.finish(former.process.logs.checkpoint(), 'note')
  former.crash('process')
  cluster.cut.clear()
  await cluster.until(() => next.find('t')!.isLeader, 'the other leads')
  await cluster.finish(next.produceBatch('t', batchFor('z', 'old')), 'append')
  strike(former, ['length', 'g'])
  strike(next, ['records', 'h'])
  await cluster.finish(former.start(), 'start')
  await expectWhole(cluster)
})

it('a replica whose damaged records the leader has deleted keeps the later ones', async () => {
  const cluster = await written([])
  const [leader, follower] = [cluster.node(1), cluster.node(2)]
  await cluster.finish(follower.stop(), 'stop')
  await cluster.finish(leader.deleteRecords('t', 8), 'delete')
  strike(follower, ['missing', 'a'])
  strike(leader, ['records', 'f'])
  await cluster.finish(follower.start(), 'start')
  await expectWhole(cluster, KEYS.slice(4))
})

it('a follower without room keeps its damaged segment, and heals when it has room', async () => {
  const cluster = await written([])
  const follower = cluster.node(2)
  follower.disk.capacityBytes = follower.disk.usedBytes() + 2_000
  await cluster.pass(3_000)
  strike(follower, ['records', 'a'])
  await cluster.until(
    () => follower.logger.lines.join().includes('no room for another'),
    'it waits',
  )
  follower.disk.capacityBytes = Number.MAX_SAFE_INTEGER
  await expectWhole(cluster)
})

it('commits do not wait for a follower that cannot heal', async () => {
  const cluster = await written([])
  for (const node of cluster.nodes) strike(node, ['records', 'a'])
  await cluster.pass(10_000)
  const { leaderId, inSyncReplicas } = cluster.controller.partition('t')
  const append = cluster.node(leaderId).produce('t', ['x'], 0, 1_000)
  expect([inSyncReplicas, (await cluster.finish(append, 'append')).errorCode]).toEqual([
    [leaderId],
    0,
  ])
})
