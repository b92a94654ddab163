// The Java client writes transactions to a tiered topic on three nodes, while leaders die in the
// middle of uploads and the bucket hangs. Then it reads all of them, most from the bucket.
import assert from 'node:assert/strict'
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { JavaWriter } from '../cluster/java-writer.ts'
import { check } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { type ClusterNode, type ServerCluster, startCluster } from '../servers/cluster.ts'
import { ottlaMain } from '../servers/ottla.ts'
import type { Seaweed } from '../servers/seaweed.ts'
import { until, within } from '../servers/until.ts'
import { eagerTiering } from './answers.ts'
import { HoldingProxy } from './holding-proxy.ts'

/**
 * Transactions that are committed during each fault. Then the writer waits: each run of the tiering
 * task seals a segment, and a busy machine uploads fewer than a steady writer would fill.
 */
const STEP = 5
const TIERED = 'remote.storage.enable=true,segment.ms=1000,local.retention.ms=1'
/** After an outage, each segment is uploaded, and then checked by three replicas. */
const CATCH_UP_MS = 180_000

/** Partition 0 of the writer's topic. */
class Observed {
  suspended: ClusterNode | undefined
  readonly #cluster: ServerCluster
  readonly #writer: JavaWriter

  constructor(cluster: ServerCluster, writer: JavaWriter) {
    this.#cluster = cluster
    this.#writer = writer
  }

  async tool(name: string, ...words: string[]): Promise<string> {
    const awake = this.#cluster.nodes.filter((node) => node !== this.suspended)
    const address = awake.map(({ process }) => process.address).join()
    const about = ['--bootstrap-server', address, '--topic', this.#writer.topic]
    return String((await run(process.execPath, [ottlaMain, name, ...about, ...words])).stdout)
  }

  async offset(time: string): Promise<number> {
    const printed = await this.tool('kafka-get-offsets', '--partitions', '0', '--time', time)
    return Number(/:0:(\d+)/.exec(printed)?.[1] ?? -1)
  }

  async replicas(): Promise<{ leader: ClusterNode; inSync: number }> {
    const printed = await this.tool('kafka-topics', '--describe')
    const [, id, isr = ''] = /Partition: 0\s+Leader: (\d+).*Isr: (\S+)/.exec(printed) ?? []
    const leader = this.#cluster.nodes.find((node) => node.id === Number(id))
    assert(leader, printed)
    return { leader, inSync: isr.split(',').length }
  }

  async commits(why: string): Promise<void> {
    const wanted = this.#writer.pauseAfter(STEP)
    await until(`commits ${why}`, () => this.#writer.committed.length >= wanted)
  }

  /** Waits until the leader has nothing left on its disk of what there is now. */
  async tiers(why: string): Promise<number> {
    await this.commits(why)
    const end = await this.offset('latest')
    const isTiered = async () => (await this.offset('earliest-local')) >= end
    await until(`uploads ${why}`, isTiered, CATCH_UP_MS)
    assert.equal(await this.offset('earliest'), 0)
    return end
  }

  async isInSync(): Promise<void> {
    await until('three replicas in sync', async () => (await this.replicas()).inSync === 3)
  }
}

export async function tierThroughFaults(seaweed: Seaweed): Promise<void> {
  const proxy = new HoldingProxy(seaweed.endpoint)
  const cluster = await startCluster({
    ...eagerTiering,
    ...seaweed.settingsFor('faults'),
    'ottla.remote.storage.endpoint': await proxy.listen(),
    'auto.leader.rebalance.enable': 'false',
    // A stop waits this long for a bucket that hangs.
    'ottla.remote.stop.timeout.ms': '2000',
  })
  const writer = new JavaWriter(cluster.address, 5_000)
  const partition = new Observed(cluster, writer)
  /** Holds up the next such write to the bucket, and leaves transactions under way. */
  const hold = async (pattern: RegExp) => {
    writer.pauseAfter(STEP)
    const write = await proxy.hold(pattern)
    writer.pauseAfter(STEP)
    return write
  }
  try {
    await partition.commits('at first')
    await partition.tool('kafka-configs', '--alter', '--add-config', TIERED)
    await partition.tiers('at first')

    await check('restart', 'a leader is killed while it uploads a segment', async () => {
      const { leader } = await partition.replicas()
      const upload = await hold(/\/0\/\d+-.*\.log/)
      await leader.process.kill()
      await partition.tiers('without the leader')
      assert.equal(await upload.release(), 200)
      await leader.process.start()
      await partition.isInSync()
    })

    await check('restart', "a suspended leader's late manifest is refused", async () => {
      const { leader } = await partition.replicas()
      const manifest = await hold(/\/0\/manifest/)
      leader.process.pause()
      partition.suspended = leader
      try {
        await partition.tiers('while the leader is suspended')
        assert.equal(await manifest.release(), 412)
      } finally {
        leader.process.resume()
        partition.suspended = undefined
      }
      await partition.isInSync()
      await partition.tiers('after the leader has woken up')
    })

    await check('restart', 'produce, failover and start do not wait for the bucket', async () => {
      seaweed.pause()
      try {
        const end = await partition.offset('latest')
        const { leader } = await partition.replicas()
        writer.pauseAfter(STEP)
        await leader.process.stop()
        await partition.commits('without bucket and leader')
        await leader.process.start()
        await partition.isInSync()
        assert((await partition.offset('earliest-local')) <= end)
      } finally {
        seaweed.resume()
      }
      await partition.tiers('when the bucket is back')
    })

    await check('restart', 'a node with an empty disk copies only the local part', async () => {
      const { leader } = await partition.replicas()
      const { process: node } = cluster.nodes.find((each) => each !== leader)!
      const folder = join(node.dataDirectory, `${writer.topic}-0`)
      await node.stop()
      rmSync(folder, { recursive: true })
      const tiered = await partition.tiers('without a follower')
      await node.start()
      await partition.isInSync()
      const starts = readdirSync(folder).flatMap((name) => /^(\d+)\.log$/.exec(name)?.[1] ?? [])
      assert(Math.min(...starts.map(Number)) >= tiered, `${starts} for ${tiered}`)
    })

    writer.end()
    await within('the writer has read all its transactions', writer.ended, 180_000)
    await check('transactions', 'all that was committed is read from the bucket', async () => {
      assert(writer.aborted.size > 0)
      for (const read of writer.finalRead) {
        assert.deepEqual(
          read.filter((value) => writer.committed.includes(value)),
          writer.committed,
        )
        assert.deepEqual(
          read.filter((value) => writer.aborted.has(value)),
          [],
        )
      }
    })
  } finally {
    writer.kill()
    await cluster.dispose()
    proxy.close()
  }
}
