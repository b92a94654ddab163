import { describe, expect, it } from 'vitest'
import { ReplicaCluster, type Settings } from './replica-cluster.ts'

const VALUE_BYTES = 50_000
const VALUES = 20

/** Returns how long it takes to copy a partition of one megabyte to a new replica, in ms. */
async function copyingMs(configs: Record<string, string>, settings: Settings): Promise<number> {
  const cluster = await ReplicaCluster.start(1, 2, {
    'replica.fetch.max.bytes': String(VALUE_BYTES),
    'replica.fetch.response.max.bytes': String(VALUE_BYTES),
    ...settings,
  })
  cluster.controller.create('t', [[1]], configs)
  await cluster.until(() => cluster.isInSync('t'), 'the topic is there')
  for (let count = 0; count < VALUES; count++) {
    await cluster.finish(cluster.node(1).produce('t', ['x'.repeat(VALUE_BYTES)]), 'append')
  }
  const startMs = cluster.world.nowMs
  cluster.controller.change('t', 0, { replicas: [1, 2] })
  await cluster.until(() => cluster.isInSync('t'), 'the new replica has all', 120_000)
  return cluster.world.nowMs - startMs
}

describe.each(['leader', 'follower'] as const)(
  'the replication throttle of the %s (KIP-73)',
  (side) => {
    const rate = { [`${side}.replication.throttled.rate`]: '50000' }
    const ofAll = { [`${side}.replication.throttled.replicas`]: '*' }

    it('slows down replicas that are being copied', async () => {
      // This is 20 seconds' worth of data, but a measured window of 11 seconds may be copied at
      // once.
      const tookMs = await copyingMs(ofAll, rate)
      expect(tookMs).toBeGreaterThan(7_000)
      expect(tookMs).toBeLessThan(40_000)
    })

    it('applies only to the replicas that the topic configuration names', async () => {
      const others = { [`${side}.replication.throttled.replicas`]: '0:7,1:1' }
      expect(await copyingMs(others, rate)).toBeLessThan(2_000)
      expect(await copyingMs(ofAll, {})).toBeLessThan(2_000)
    })
  },
)

describe('a replica that producers wait for', () => {
  /** Starts with one batch in `t`. Copying it uses up the throttle. */
  async function throttled(side: 'leader' | 'follower', replicas: number[]) {
    const cluster = await ReplicaCluster.start(1, 3, {
      'replica.fetch.max.bytes': String(VALUE_BYTES),
      [`${side}.replication.throttled.rate`]: '1000',
    })
    cluster.controller.create('t', [replicas], { [`${side}.replication.throttled.replicas`]: '*' })
    await cluster.until(() => cluster.isInSync('t'), 'the topic is there')
    const write = (leaderId: number) =>
      cluster.finish(cluster.node(leaderId).produce('t', ['x'.repeat(VALUE_BYTES)]), 'ack', 1_000)
    await write(1)
    return { cluster, write }
  }

  it('is not throttled when it is in the ISR and gets a new leader', async () => {
    const { cluster, write } = await throttled('follower', [1, 2])
    cluster.controller.change('t', 0, { replicas: [1, 2, 3] })
    await cluster.until(() => cluster.isInSync('t'), 'node 3 is in sync')
    cluster.controller.change('t', 0, { leaderId: 2, replicas: [2, 3], inSyncReplicas: [2, 3] })
    await cluster.until(() => cluster.node(2).find('t')?.isLeader === true, 'node 2 leads')
    expect((await write(2)).errorCode).toBe(0)
  })

  it.each(['leader', 'follower'] as const)(
    'is not throttled by the %s when it is about to join the ISR',
    async (side) => {
      const { cluster, write } = await throttled(side, [1])
      const copy = () => cluster.node(1).find('t')?.leaderState.remote?.find(3)
      cluster.latencyMs = 200
      cluster.controller.change('t', 0, { replicas: [1, 3] })
      await cluster.until(() => copy()?.durableOffset === 0, 'node 3 has fetched')
      for (let count = 0; count < 3; count++) await write(1)
      await cluster.until(() => copy()?.durableOffset === 1, 'node 3 has what there was then')
      expect(cluster.node(1).find('t')?.highWatermark).toBe(4)
      cluster.latencyMs = 1
      expect((await write(1)).errorCode).toBe(0)
    },
  )

  it('is fetched again if its node is held up while the retry becomes due', async () => {
    const cluster = await ReplicaCluster.start(1, 2)
    cluster.controller.create('t', [[1, 2]])
    await cluster.until(() => cluster.isInSync('t'), 'the topic is there')
    // As on a busy machine, time passes between any two looks at the clock.
    let lostMs = 0
    cluster.node(2).clock.monotonicMs = () => {
      lostMs += 15
      return cluster.world.nowMs + lostMs
    }
    // The leader refuses a fetch, as if it had yet to hear of its election.
    const leader = cluster.node(1).find('t')!
    leader.resign(leader.leaderEpoch)
    await cluster.pass(10)
    leader.lead(cluster.controller.partition('t', 0))
    const { errorCode } = await cluster.finish(cluster.node(1).produce('t', ['x']), 'ack')
    expect([errorCode, leader.inSyncReplicas]).toEqual([0, [1, 2]])
  })
})
