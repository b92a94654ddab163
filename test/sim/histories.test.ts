import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { EpochIds } from '../../src/broker/log/checkpoints/epoch-ids.ts'
import { buildBatch } from '../../src/records/build.ts'
import { type Machines, ORDERS, threeNodes } from './machines.ts'
import { requireAgreement, segmentsOn, valuesIn } from './replica-contents.ts'
import { simulateRestores } from './simulate-restores.ts'

const ALL = [0, 1, 2]
const SHORT_WAITS = {
  'ottla.unclean.recovery.timeout.ms': '1000',
  'broker.session.timeout.ms': '2000',
}
const TIERED = {
  'remote.storage.enable': 'true',
  'segment.bytes': '100',
  'local.retention.ms': '1',
}
const CRITICAL = 'ottla_log_directory_set_aside_logs'

const cluster = (more = {}, settings = {}) =>
  threeNodes({ voters: 3, replicas: [2, 0, 1], settings: { ...SHORT_WAITS, ...settings }, ...more })
const stored = ({ nodes }: Machines) =>
  nodes.map((node) =>
    segmentsOn(node, /orders-0\//)
      .flatMap(valuesIn)
      .join(''),
  )
const exits = ({ nodes }: Machines) => nodes.map((node) => node.exits)
const asideOn = (run: Machines, id: number) =>
  [...run.setAside(id).flatMap(({ values }) => [...values])].sort().join('')

/** Writes a. Nodes 0 and 2 then write b and c in each of `lives` runs, which node 0 forgets. */
async function forget(run: Machines, lives = 1, restMs = 0): Promise<void> {
  await run.write('a')
  for (const id of [1, 2, 0]) await run.stop(id)
  const restore = run.copyDisk(0)
  for (let life = 0; life < lives; life++) {
    await run.start(0, 2)
    await run.write('b', 'c')
    await run.pass(restMs)
    run.cutPower(0, 2)
  }
  restore()
  await run.start(0, 1)
}

describe.each([3, 1])(
  'with %i voters, a late node whose history the others have lost',
  (voters) => {
    it.each([1, 4])('sets aside what it wrote in %i runs, and the others go on', async (lives) => {
      const run = await cluster({ voters })
      await forget(run, lives)
      await run.write('x', 'y')
      await run.start(2)
      await run.whole()
      expect(stored(run)).toEqual(['axy', 'axy', 'axy'])
      expect(asideOn(run, 2)).toBe('b'.repeat(lives) + 'c'.repeat(lives))
      expect(run.gauge(2, CRITICAL)).toBeGreaterThan(0)
      expect(exits(run)).toEqual([0, 0, 0])
    })

    it('does not win with its higher epochs when all restart together', async () => {
      const run = await cluster({ voters })
      await forget(run, 4)
      await run.write('x')
      await run.pass(200)
      run.cutPower(0, 1)
      await run.start(...ALL)
      await run.whole()
      expect(stored(run)).toEqual(['ax', 'ax', 'ax'])
    })

    it('brings its records back if nothing was written meanwhile, and goes on above their epochs', async () => {
      const run = await cluster({ voters })
      await forget(run, 4)
      await run.read()
      await run.start(2)
      await run.whole()
      await run.write('x')
      expect(stored(run)).toEqual(ALL.map(() => 'abcbcbcbcx'))
      const { log, leaderEpoch } = run.node(2).replicaOf(ORDERS)!
      expect(log.epochAt(log.logEndOffset - 2)).toBeLessThan(leaderEpoch)
    })

    it('stops if a snapshot has that history, and follows once the operator does as it says', async () => {
      const run = await cluster(
        { voters },
        { 'metadata.log.max.record.bytes.between.snapshots': '200' },
      )
      await forget(run)
      await run.write('x', 'y')
      run.node(2).start()
      await run.until(() => run.node(2).exits > 0)
      run.cutPower(2)
      const [, folder] = /another history.*move (\S+) out of the data/.exec(run.errors.join())!
      run.node(2).disk.rename(folder!, '/kept')
      await run.start(2)
      await run.whole()
      expect(stored(run)).toEqual(['axy', 'axy', 'axy'])
      expect(asideOn(run, 2)).toBe('bc')
      expect(exits(run)).toEqual([0, 0, 1])
    })
  },
)

it.each([1, 3])(
  'the bucket and a late node follow the new history after %i lost runs',
  async (lives) => {
    const run = await cluster({ isTiered: true, configs: TIERED })
    await forget(run, lives, 1_000)
    await run.write('x', 'y', 'z')
    await run.until(() =>
      [0, 1].every((id) => run.node(id).replicaOf(ORDERS)!.log.localLogStartOffset === 4),
    )
    await run.start(2)
    await run.whole()
    const { records } = await run.finish(run.client.fetch({ ...ORDERS, offset: 1 }, 1_000))
    expect(valuesIn(Buffer.concat(records))[0]).toBe('x')
    const ids = ALL.map(
      (id) =>
        run
          .node(id)
          .replicaOf(ORDERS)!
          .log.epochIds.from(0)
          .find((it) => it.startOffset === 1).id,
    )
    expect(ids).toEqual([expect.any(Number), ids[0], ids[0]])
  },
)

it('disks that return to a history get its records from the bucket, not those of the other', async () => {
  const run = await cluster({ voters: 1, replicas: [1], isTiered: true, configs: TIERED })
  const copyAll = async () => {
    for (const id of [2, 1, 0]) await run.stop(id)
    return ALL.map((id) => run.copyDisk(id))
  }
  const startFrom = (restores) => {
    for (const restore of restores) restore()
    return run.start(...ALL)
  }
  await run.write('a')
  const [common, histories] = [await copyAll(), []]
  for (const value of ['b', 'x']) {
    await startFrom(common)
    await run.write(value)
    await run.until(() => run.node(1).replicaOf(ORDERS)!.log.localLogStartOffset === 2)
    histories.push(await copyAll())
  }
  await startFrom(histories[0])
  await run.until(() => run.node(1).replicaOf(ORDERS)!.remoteLog!.endOffset === 2)
  const { records } = await run.finish(run.client.fetch({ ...ORDERS, offset: 1 }, 1_000))
  expect(valuesIn(Buffer.concat(records))).toEqual(['b'])
})

it('without the ids, the check of the simulation finds in-sync replicas that differ', async () => {
  const spy = vi.spyOn(EpochIds.prototype, 'of').mockReturnValue(0)
  onTestFinished(() => spy.mockRestore())
  const run = await cluster()
  await forget(run)
  await run.write('x', 'y')
  await run.start(2)
  await run.whole()
  await run.pass(100)
  expect(() => requireAgreement(run.nodes, ORDERS)).toThrow('in-sync-replicas-agree')
})

it('a node that kept running with the lost history stops once, and then follows', async () => {
  const run = await cluster()
  await run.write('a')
  const restores = [0, 1].map((id) => run.copyDisk(id))
  await run.createTopic('late')
  await run.write('b')
  await run.pass(200)
  for (const id of [0, 1]) run.internet.block(run.node(id).name, run.node(2).name)
  run.isolate(2)
  run.cutPower(0, 1)
  for (const restore of restores) restore()
  await run.start(0, 1)
  await run.write('x')
  run.internet.unblock()
  await run.until(() => run.node(2).exits > 0)
  await run.whole()
  expect(stored(run)).toEqual(['ax', 'ax', 'ax'])
  expect(asideOn(run, 2)).toBe('b')
  expect(exits(run)).toEqual([0, 0, 1])
})

it.each(['whole', 'damaged'])(
  'a late node with the lost history in an early snapshot and a %s log stops once, and then follows',
  async (log) => {
    const run = await cluster()
    await run.write('a')
    const restores = [0, 1].map((id) => run.copyDisk(id))
    const replicas = Array.from({ length: 3_000 }, (_, partition) => `${partition}:100`).join()
    for (let count = 0; count < 50; count++) {
      await run.createTopic(`large-${count}`, { 'leader.replication.throttled.replicas': replicas })
    }
    await run.write('b')
    await run.pass(200)
    run.cutPower(...ALL)
    for (const restore of restores) restore()
    await run.start(0, 1)
    await run.write('x')
    const { disk } = run.node(2)
    const segment = disk.files().find((file) => /__cluster_metadata-0\/0+\.log$/.test(file))!
    if (log === 'damaged') disk.flipBit(segment, 100_000, 0)
    run.node(2).start()
    await run.until(() => run.node(2).exits > 0)
    expect(run.errors.join()).toContain('To follow the cluster, start this node again')
    await run.whole()
    expect(stored(run)).toEqual(['ax', 'ax', 'ax'])
    expect(asideOn(run, 2)).toBe('b')
    expect(exits(run)).toEqual([0, 0, 1])
  },
)

it('a late node that has deleted beyond the new records gets them all', async () => {
  const run = await cluster()
  await run.write('a')
  const restores = [0, 1].map((id) => run.copyDisk(id))
  await run.write('b', 'c')
  await run.finish(run.client.deleteRecords(ORDERS, 3))
  run.cutPower(...ALL)
  for (const restore of restores) restore()
  await run.start(0, 1)
  await run.write('x', 'y', 'z')
  await run.start(2)
  await run.whole()
  expect(stored(run)).toEqual(ALL.map(() => 'axyz'))
})

it.each([
  ['other records, the leader keeps its own', true, 'abc'],
  ['the same records, the leader deletes them too', false, ''],
])('if an empty follower has deleted %s', async (_, isOther, left) => {
  const run = await cluster({ voters: 1 })
  const copyAll = async () => {
    for (const id of [2, 1, 0]) await run.stop(id)
    const restores = ALL.map((id) => run.copyDisk(id))
    await run.start(...ALL)
    return restores
  }
  const restart = async (restores) => {
    for (const id of [2, 1, 0]) await run.stop(id)
    for (const restore of restores) restore()
    // Whichever whole copy is in service first leads, and node 2 must be a follower.
    await run.start(0, 1)
    await run.until(() => [0, 1].some((id) => run.node(id).replicaOf(ORDERS)?.isLeader))
    await run.start(2)
    await run.whole()
  }
  await run.write('a')
  const common = await copyAll()
  await run.whole()
  await run.write('b', 'c')
  const first = await copyAll()
  await run.whole()
  if (isOther) await restart(common)
  if (isOther) await run.write('x', 'y')
  await run.finish(run.client.deleteRecords(ORDERS, 3))
  await restart([first[0], first[1]])
  const starts = run.nodes.map((node) => node.replicaOf(ORDERS)!.log.logStartOffset)
  expect(starts).toEqual(ALL.map(() => 3 - left.length))
  if (isOther) expect(stored(run)).toEqual(ALL.map(() => left))
})

it('a producer that has kept running does not share its id with a new one', async () => {
  const run = await cluster()
  const restores = ALL.map((id) => run.copyDisk(id))
  const ids = []
  for (let life = 0; life < 3; life++) {
    ids.push((await run.finish(run.client.initProducerId())).producerId)
    run.cutPower(...ALL)
    for (const restore of restores) restore()
    await run.start(...ALL)
  }
  expect(new Set(ids.filter((id) => id >= 0)).size).toBe(3)
})

describe('with sound disks, nothing counts as lost', () => {
  it('if the leader had a record on its way, and comes late', async () => {
    const run = await cluster()
    await run.write('a')
    run.isolate(2)
    await run.writeToLeaderOnly('b')
    run.cutPower(...ALL)
    run.internet.unblock()
    await run.start(0, 1)
    await run.write('c')
    await run.start(2)
    await run.whole()
    expect(stored(run)).toEqual(['ac', 'ac', 'ac'])
    expect([run.errors, run.gauge(2, CRITICAL)]).toEqual([[], 0])
  })

  it('if compaction has left the leader nothing of the last epoch of a follower', async () => {
    const configs = {
      'cleanup.policy': 'compact',
      'segment.bytes': '1000',
      'min.cleanable.dirty.ratio': '0',
    }
    const options = { voters: 1, minInSync: 1, replicas: [2, 1], configs }
    const run = await cluster(options, { 'log.cleaner.backoff.ms': '200' })
    const write = async (key: string) => {
      await run.read()
      const batch = buildBatch({
        records: [{ key: Buffer.from(key), value: Buffer.alloc(99) }],
        timestampMs: 0,
      })
      const { errorCode } = await run.finish(run.client.produce(ORDERS, -1, batch))
      expect(errorCode).toBe(ErrorCode.NONE)
    }
    await write('stays')
    await run.stop(2)
    await run.start(2)
    await run.whole()
    await write('k')
    await run.pass(100)
    await run.stop(1)
    await run.start(1)
    await run.whole()
    await run.stop(2)
    for (let count = 0; count < 20; count++) await write('k')
    await run.pass(1_000)
    await run.finish(run.client.reassign(ORDERS, [0, 1, 2]))
    await run.until(() => run.node(0).replicaOf(ORDERS)?.isElectable === true)
    await run.stop(1)
    await run.start(1, 2)
    await run.whole()
    expect([run.errors, run.setAside(2)]).toEqual([[], []])
  })
})

it.each([1, 2, 3, 4])(
  'seed %i of restores and late nodes breaks no promise',
  async (seed) => {
    expect((await simulateRestores({ seed })).broken).toEqual([])
  },
  120_000,
)
