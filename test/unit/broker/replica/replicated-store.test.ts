import { describe, expect, it } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import { InternalTopicStore } from '../../../../src/broker/replica/internal-topic-store.ts'
import { ReplicaCluster } from './replica-cluster.ts'

const TOPIC = '__consumer_offsets'

function storeOf(cluster: ReplicaCluster, id: number): InternalTopicStore {
  const node = cluster.node(id)
  return new InternalTopicStore(TOPIC, node.process.replicas, node.clock)
}

function record(key: string) {
  return { key: Buffer.from(key), value: Buffer.from('value') }
}

async function started(seed: number): Promise<ReplicaCluster> {
  const cluster = await ReplicaCluster.start(seed, 3)
  cluster.controller.create(TOPIC, [[1, 2, 3]], { 'min.insync.replicas': '2' })
  await cluster.until(() => cluster.isInSync(TOPIC), 'the topic is there')
  return cluster
}

async function moveLeader(cluster: ReplicaCluster, leaderId: number): Promise<number> {
  cluster.controller.change(TOPIC, 0, { leaderId })
  const { leaderEpoch } = cluster.controller.partition(TOPIC)
  const leads = () => {
    const partition = cluster.node(leaderId).find(TOPIC)
    return partition?.isLeader === true && partition.leaderEpoch === leaderEpoch
  }
  await cluster.until(leads, 'the new leader')
  return leaderEpoch
}

async function keysIn(cluster: ReplicaCluster, id: number, leaderEpoch: number): Promise<string[]> {
  const keys: string[] = []
  const load = storeOf(cluster, id).load(0, leaderEpoch, ({ key }) => keys.push(key.toString()))
  await cluster.finish(load, 'load')
  return keys
}

describe('a coordinator that moves to another broker', () => {
  it('finds on the new leader everything that the old one has acknowledged', async () => {
    const cluster = await started(1)
    for (const key of ['a', 'b', 'c']) {
      await cluster.finish(storeOf(cluster, 1).append(0, 0, [record(key)]), 'append')
    }
    const leaderEpoch = await moveLeader(cluster, 2)
    expect(await keysIn(cluster, 2, leaderEpoch)).toEqual(['a', 'b', 'c'])
    await cluster.finish(storeOf(cluster, 2).append(0, leaderEpoch, [record('d')]), 'append')
    const next = await moveLeader(cluster, 3)
    expect(await keysIn(cluster, 3, next)).toEqual(['a', 'b', 'c', 'd'])
  })

  it('the previous coordinator acknowledges nothing more', async () => {
    const cluster = await started(2)
    cluster.isolate(1)
    const pending = storeOf(cluster, 1).append(0, 0, [record('lost')])
    const refused = pending.then(
      () => undefined,
      (error: unknown) => (error instanceof KafkaError ? error.code : error),
    )
    const leaderEpoch = await moveLeader(cluster, 2)
    expect(await cluster.finish(refused, 'refusal')).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    cluster.controller.change(TOPIC, 0, { inSyncReplicas: [2, 3] })
    expect(await keysIn(cluster, 2, leaderEpoch)).toEqual([])
  })

  it('knows whether the partition has enough replicas', async () => {
    const cluster = await started(4)
    expect(storeOf(cluster, 1).hasEnoughReplicas(0)).toBe(true)
    cluster.controller.change(TOPIC, 0, { inSyncReplicas: [1] })
    await cluster.until(() => !storeOf(cluster, 1).hasEnoughReplicas(0), 'the change is known')
    const append = storeOf(cluster, 1).append(0, 0, [record('a')])
    await expect(append).rejects.toMatchObject({ code: ErrorCode.NOT_ENOUGH_REPLICAS })
  })

  it('a load waits until everything it has read is committed, since another leader could truncate it', async () => {
    const cluster = await started(3)
    await cluster.finish(storeOf(cluster, 1).append(0, 0, [record('a')]), 'append')
    cluster.isolate(1)
    storeOf(cluster, 1)
      .append(0, 0, [record('only on one')])
      .catch((error: unknown) => expect(error).toBeInstanceOf(KafkaError))
    await cluster.pass(50)
    let loaded = false
    const keys: string[] = []
    const load = storeOf(cluster, 1).load(0, 0, ({ key }) => keys.push(key.toString()))
    void load.then(() => {
      loaded = true
    })
    await cluster.pass(200)
    expect([keys, loaded]).toEqual([['a', 'only on one'], false])
    cluster.cut.clear()
    await cluster.finish(load, 'load', 120_000)
  })
})
