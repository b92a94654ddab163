import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { keyed, recordsIn } from '../log/compacted-log.ts'
import { ReplicaCluster } from './replica-cluster.ts'
import { batchOf } from './world.ts'

const RETENTION_MS = 5_000

/** Three replicas of a compacted partition. Each cleaner runs only when the test says so. */
async function created(configs: Record<string, string>) {
  const cluster = await ReplicaCluster.start(1, 3, { 'log.cleaner.enable': 'false' })
  const compacted = { 'cleanup.policy': 'compact', 'delete.retention.ms': String(RETENTION_MS) }
  cluster.controller.create('t', [[1, 2, 3]], { ...compacted, ...configs })
  await cluster.until(() => cluster.isInSync('t'), 'the topic is there')
  const logOf = (id: number) => cluster.node(id).find('t')!.log
  const put = async (key: string, value: string | null) => {
    const leader = cluster.node(cluster.controller.partition('t').leaderId)
    const append = leader.produceBatch('t', batchOf([], { records: keyed([[key, value]]) }))
    expect((await cluster.finish(append, 'append')).errorCode).toBe(ErrorCode.NONE)
    await cluster.until(() => cluster.isInSync('t'), 'all have it')
  }
  const compact = async (...ids: number[]) => {
    for (const id of ids) {
      while (await cluster.finish(cluster.node(id).process.logs.cleanOne(), 'compact'));
    }
  }
  /** Returns the values of the key `a` on each replica. */
  const values = () => {
    const valuesOn = async (id: number) =>
      (await recordsIn(logOf(id))).flatMap(({ key, value }) => (key === 'a' ? [value ?? null] : []))
    return cluster.finish(Promise.all([1, 2, 3].map(valuesOn)), 'read')
  }
  return { cluster, logOf, put, compact, values }
}

describe('a compacted partition', () => {
  it.each([1, 3])(
    'keeps a tombstone until well after node %i has removed the value',
    async (slow) => {
      const { cluster, put, compact, values } = await created({ 'max.compaction.lag.ms': '1000' })
      const run = async (ids: number[], seconds: number) => {
        for (let second = 0; second < seconds; second++) {
          await compact(...ids)
          await cluster.pass(1_000)
        }
      }
      await put('a', '1')
      await put('a', null)
      await put('b', '1')
      const all = [1, 2, 3]
      const quick = all.filter((id) => id !== slow)
      await run(quick, 10)
      cluster.controller.change('t', 0, { leaderId: 2 })
      await run(quick, 10)
      expect(await values()).toEqual(all.map((id) => (id === slow ? ['1', null] : [null])))
      await run(all, 5)
      expect(await values()).toEqual([[null], [null], [null]])
      await run(all, 5)
      expect(await values()).toEqual([[], [], []])
    },
  )

  it('heals a batch that only the cleaner has read, and is compacted then', async () => {
    const { cluster, logOf, put, compact, values } = await created({ 'segment.bytes': '100' })
    for (const value of ['1', '2', '3']) await put('a', value)
    cluster.node(3).disk.flipBit('/data/t-0/00000000000000000001.log', 65, 3)
    await compact(3)
    expect(logOf(3).firstDamagedOffset).toBe(1)
    await cluster.until(() => logOf(3).damage.length === 0, 'it is whole again', 5_000)
    await compact(3)
    expect((await values())[2]).toEqual(['2', '3'])
  })

  it('heals without the values whose tombstones are gone, and is compacted again', async () => {
    const { cluster, logOf, put, compact, values } = await created({
      'segment.bytes': '100',
      'min.cleanable.dirty.ratio': '0',
      'delete.retention.ms': '0',
    })
    // As in earlier releases, the leader does not wait for the others to compact.
    logOf(1).attach({ ...logOf(1).owner, cleanedByAll: () => Number.POSITIVE_INFINITY })
    await put('a', '1')
    await put('b', '1')
    await put('a', null)
    for (const key of ['c', 'd']) {
      await put(key, '1')
      await compact(1)
    }
    expect(await values()).toEqual([[], ['1', null], ['1', null]])
    const node = cluster.node(3)
    // The leader no longer has the tombstone that is lost here.
    node.disk.damage('/data/t-0/00000000000000000002.log', 'cut', 0.9)
    await compact(3)
    expect(node.logger.lines.join()).toContain('stored batches are damaged')
    await cluster.until(() => logOf(3).cutCount > 0 && cluster.isInSync('t'), 'it is whole again')
    expect(await values()).toEqual([[], ['1', null], []])
    expect(await cluster.finish(node.process.logs.cleanOne(), 'compact')).toBe(true)
  })
})
