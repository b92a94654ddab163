import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { KIB } from '../../../src/config/keys/row.ts'
import type { Settings } from '../../sim/broker.ts'
import { GROUPS, OF_COORDINATORS, PARTITIONS, Run, SEEDS, TOPIC } from '../../sim/failover-run.ts'

describe('the offsets of a group', () => {
  const [groupId, place] = [GROUPS[0]!, OF_COORDINATORS[0]!]

  it.each(SEEDS)(
    'stay small on all replicas, also on one that was away (seed %i)',
    async (seed) => {
      const run = await new Run(seed, () => ({ 'log.cleaner.backoff.ms': '1000' })).start()
      const leader = run.cluster.leaderOf(place)!
      const client = run.clientOf(leader)
      let committedOffset = 0
      const commit = async (count: number) => {
        for (const end = committedOffset + count; committedOffset < end;) {
          committedOffset++
          const offset = { committedOffset, committedMetadata: 'm'.repeat(4_000) }
          const partitions = PARTITIONS.map(({ index }) => ({ partitionIndex: index, ...offset }))
          const request = { groupId, memberId: '', topics: [{ name: TOPIC, partitions }] }
          const { topics } = await run.finish(client.send('OffsetCommit', 8, request))
          expect(topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.NONE)
        }
      }
      const largestBytes = async () => {
        await run.whole()
        await run.pass(3_000)
        return Math.max(...run.cluster.logsOf(place).map(({ length }) => length))
      }
      await commit(30)
      expect(await largestBytes()).toBeLessThan(280 * KIB)
      const away = run.nodes.find((node) => node !== leader && !node.isController)!
      away.crash('power')
      await run.pass(5_000)
      await commit(270)
      await run.pass(2_000)
      away.start()
      expect(await largestBytes()).toBeLessThan(280 * KIB)
      leader.crash('power')
      await run.pass(10_000)
      const next = run.clientOf(run.cluster.leaderOf(place)!)
      expect(await run.finish(next.committed(groupId, PARTITIONS[0]!))).toMatchObject({
        offset: 300,
      })
    },
  )
})

describe('leaders', () => {
  async function started(seed: number, settings: Settings = {}) {
    const run = await new Run(seed, () => settings).start()
    /** Crashes nodes, and returns how many nodes lead a second after all are in sync again. */
    const leadersAfter = async (victims = run.nodes) => {
      await run.finish(run.cluster.crash(victims, 'process', 5_000))
      await run.whole()
      await run.pass(1_000)
      await run.work()
      return new Set(PARTITIONS.map((partition) => run.cluster.leaderOf(partition))).size
    }
    return { run, leadersAfter }
  }

  it.each(SEEDS)('spread at once after all nodes have crashed, not one (seed %i)', async (seed) => {
    const { run, leadersAfter } = await started(seed)
    expect(await leadersAfter()).toBe(3)
    expect(await leadersAfter([run.broker])).toBe(2)
  })

  it('stay without auto.leader.rebalance.enable', async () => {
    const { leadersAfter } = await started(1, { 'auto.leader.rebalance.enable': 'false' })
    expect(await leadersAfter()).toBe(1)
  })
})
