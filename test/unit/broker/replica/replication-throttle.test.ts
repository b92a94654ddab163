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
