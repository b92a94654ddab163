import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { BALLAST } from '../../src/broker/log/directories/ballast.ts'
import { Witness } from '../disk/witness.ts'
import { IS_WHOLE_MATRIX } from '../file-faults.ts'
import { SimBroker } from './broker.ts'
import type { Client, Partition } from './client.ts'
import { Run } from './failover-run.ts'

const VOLUME_BYTES = 2 * 1024 * 1024
const RESERVE_BYTES = Math.ceil(VOLUME_BYTES / 10)
const BATCH_BYTES = 40_000
/** All records of this partition are in its active segment. */
const BULK = { topic: 'bulk', index: 0 }
const KEPT = { topic: 'kept', index: 0 }
/** Less than the default delays of retention and of the removal of files. */
const FREED_WITHIN_MS = 15_000
const SETTINGS = { 'min.insync.replicas': '2' }
const TOPIC_CONFIGS = [{ name: 'message.timestamp.type', value: 'LogAppendTime' }]

const ROLES = ['only node', 'leader', 'follower', 'controller', 'mere broker', 'cluster'] as const
type Role = (typeof ROLES)[number]

/** Nodes with small disks, on which one topic takes the space, and another must lose nothing. */
class Site {
  readonly run = new Run(1, () => SETTINGS)
  readonly kept = new Witness(KEPT, 100)
  readonly bulk = new Witness(BULK, BATCH_BYTES)
  nodes = this.run.nodes
  full: SimBroker[] = []

  async start(role: Role): Promise<this> {
    const { world, internet, cluster } = this.run
    const alone = { world, internet, name: 'alone', settings: SETTINGS }
    if (role === 'only node') this.nodes = [new SimBroker(alone)]
    if (role === 'mere broker') this.nodes.push(cluster.brokerWithoutVote(3))
    for (const node of this.nodes) {
      node.disk.capacityBytes = VOLUME_BYTES
      node.start()
    }
    await this.whole()
    for (const partition of [BULK, KEPT]) {
      await this.send(partition, (client) => client.createTopic(partition.topic, 1, TOPIC_CONFIGS))
      if (role === 'mere broker') await this.send(KEPT, (it) => it.reassign(partition, [1, 2, 3]))
    }
    await this.run.pass(1_000)
    await this.write(12)
    expect([this.bulk.acknowledgedCount, this.kept.acknowledgedCount]).toEqual([12, 12])
    const leader = this.leaderOf(BULK)
    const [follower] = this.nodes.filter((node) => node !== leader && !node.isController)
    const { controller } = this.run
    const byRole = {
      'only node': leader,
      leader,
      follower,
      controller,
      'mere broker': this.nodes[3],
    }
    this.full = role === 'cluster' ? this.nodes : [byRole[role]!]
    return this
  }

  leaderOf(partition: Partition): SimBroker {
    const running = this.nodes.filter(({ isUp }) => isUp)
    return running.find((node) => node.replicaOf(partition)?.isLeader) ?? running[0]!
  }

  send<T>(partition: Partition, request: (client: Client) => Promise<T>): Promise<T> {
    return this.run.finish(request(this.run.clientOf(this.leaderOf(partition))))
  }

  /** Writes to both topics, without waiting for answers that a full disk holds up. */
  async write(count: number): Promise<void> {
    for (let sent = 0; sent < count; sent++) {
      void this.bulk.write(this.run.clientOf(this.leaderOf(BULK)))
      void this.kept.write(this.run.clientOf(this.leaderOf(KEPT)))
      await this.run.pass(100)
    }
  }

  /** Another program takes all but `leftBytes`. */
  fill(leftBytes = 0): void {
    for (const { disk } of this.full) {
      const file = disk.open('/other', 'create')
      file.truncate(file.sizeBytes() + Math.max(0, disk.space().freeBytes - leftBytes))
    }
  }

  /** Waits until all nodes run, and all replicas are in sync. */
  whole(): Promise<void> {
    const isWhole = ({ image }: SimBroker) =>
      image !== undefined &&
      [...image.topicsByName.values()]
        .flatMap(({ partitions }) => partitions)
        .every(({ inSyncReplicas, replicas }) => inSyncReplicas.length === replicas.length)
    return this.run.world.runUntil(() => this.nodes.every(isWhole), FREED_WITHIN_MS, 'all in sync')
  }

  async expectFreed(): Promise<void> {
    const isFreed = () => this.full.every(({ disk }) => disk.space().freeBytes > RESERVE_BYTES)
    await this.run.world.runUntil(isFreed, FREED_WITHIN_MS, 'free space')
    await this.run.pass(5_000)
    await this.whole()
    expect(await this.send(KEPT, (client) => this.kept.write(client))).toBe(ErrorCode.NONE)
    expect(await this.send(KEPT, (client) => this.kept.missing(client))).toEqual([])
    for (const { exits, disk } of this.full) {
      expect([exits, disk.sizeOf(`/data/${BALLAST}`)]).toEqual([0, VOLUME_BYTES / 32])
    }
  }
}

const SHORTAGES = {
  async 'is below the reserve'(site: Site) {
    site.fill(RESERVE_BYTES + BATCH_BYTES)
    await site.run.pass(2_500)
    await site.write(10)
    await site.run.pass(3_000)
    for (const { disk } of site.full) {
      expect(disk.space().freeBytes).toBeGreaterThan(BATCH_BYTES)
      expect(disk.space().freeBytes).toBeLessThan(RESERVE_BYTES)
    }
  },
  async 'has no byte left'(site: Site) {
    site.fill()
    await site.write(2)
    await site.run.pass(5_000)
    site.fill()
  },
  async 'has no byte left at a start after a kill'(site: Site) {
    site.fill()
    await site.write(2)
    await site.run.finish(site.run.cluster.crash(site.full, 'process', 500, () => site.fill()))
    await site.run.world.runUntil(() => site.full.every(({ isUp }) => isUp), 20_000, 'the start')
    await site.run.pass(5_000)
    site.fill()
  },
}

const REMEDIES = {
  'a trim': async (client: Client) => (await client.deleteRecords(BULK, -1)).errorCode,
  'a deletion': (client: Client) => client.deleteTopic(BULK.topic),
  'a lower retention': (client: Client) =>
    client.configure('topic', BULK.topic, { 'retention.ms': '1' }),
}

/** The sample has each pair of a role, a shortage and a remedy. */
const CASES = ROLES.flatMap((role, first) =>
  Object.entries(SHORTAGES).flatMap(([shortage, runShort], second) =>
    Object.entries(REMEDIES)
      .filter((_, third) => IS_WHOLE_MATRIX || (first + second + third) % 3 === 0)
      .map(([name, remedy]) => [name, role, shortage, runShort, remedy] as const),
  ),
)

it.each(CASES)('%s frees the %s that %s', async (_name, role, _shortage, runShort, remedy) => {
  const site = await new Site().start(role)
  await runShort(site)
  expect(await site.send(BULK, remedy)).toBe(ErrorCode.NONE)
  await site.expectFreed()
})

it.each([false, true])(
  'a node frees a topic that was deleted while it was down; created again: %s',
  async (again) => {
    const site = await new Site().start('follower')
    site.full[0]!.crash('process')
    site.fill()
    await site.run.pass(5_000)
    await site.send(BULK, REMEDIES['a deletion'])
    if (again) {
      await site.send(BULK, (client) => client.createTopic(BULK.topic, 1))
      await site.send(BULK, (client) => client.reassign(BULK, [0, 1, 2]))
    }
    site.full[0]!.start()
    await site.expectFreed()
  },
)

it.each(Object.entries(REMEDIES))(
  'files that %s has left lose their delay on a full disk',
  async (_, remedy) => {
    const site = await new Site().start('only node')
    await site.write(16)
    await site.send(BULK, remedy)
    await site.run.pass(31_000)
    site.fill()
    await site.expectFreed()
  },
)

it('full followers return to an ISR that commits nothing without them', async () => {
  const site = await new Site().start('cluster')
  await SHORTAGES['is below the reserve'](site)
  const leader = site.leaderOf(BULK)
  const { inSyncFollowers } = leader.replicaOf(BULK)!.leaderState
  const followers = inSyncFollowers.map(({ brokerId }) => site.nodes[brokerId]!)
  await site.run.finish(site.run.cluster.separate(followers, 'cut off', 10_000))
  await site.run.pass(3_000)
  expect(site.leaderOf(BULK).replicaOf(BULK)?.hasEnoughInSync).toBe(true)
})
