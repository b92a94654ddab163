import { afterEach, describe, expect, it, vi } from 'vitest'
import { ErrorCode, type FetchRequestDraft } from '#protocol'
import { fetch } from '../../../../src/broker/api/handlers/fetch.ts'
import { Log } from '../../../../src/broker/log/log.ts'
import { FollowedPartition } from '../../../../src/broker/replica/follower/followed-partition.ts'
import { Partition } from '../../../../src/broker/replica/partition.ts'
import { Authorizer } from '../../../../src/security/acls/authorizer.ts'
import { turns } from '../../manual-clock.ts'
import { watch } from '../../watch.ts'
import { client } from '../api/handler-client.ts'
import { ReplicaCluster } from './replica-cluster.ts'
import { batchOf, World } from './world.ts'

const send = client('Fetch', fetch)
const LAG_MS = 10_000

afterEach(() => void vi.restoreAllMocks())

/** Returns a function that counts how often fetches and periodic checks look at the topic `idle`. */
function countLooks(): () => number {
  const leader = vi.spyOn(Partition.prototype, 'refusal')
  const lagCheck = vi.spyOn(Partition.prototype, 'lookAfterFollowers')
  const checkpoint = vi.spyOn(Log.prototype, 'durableHighWatermark', 'get')
  const follower = vi.spyOn(FollowedPartition.prototype, 'mayBeThrottled')
  return () =>
    [
      ...[leader, lagCheck, checkpoint].flatMap(({ mock }) => mock.contexts),
      ...follower.mock.contexts.map((it) => it.partition),
    ].filter(({ topic }) => topic === 'idle').length
}

describe('a consumer with a fetch session', () => {
  /** Has all partitions of the topic `idle`, which the session no longer looks at. */
  async function idleSession(count: number) {
    const world = await World.with({ idle: count })
    await world.append('idle', 0, batchOf(['x']))
    const position = (partition: number, fetchOffset = partition === 0 ? 1 : 0) => ({
      topic: 'idle',
      partitions: [{ partition, fetchOffset, partitionMaxBytes: 1_000 }],
    })
    const usual = { maxWaitMs: 0, minBytes: 1, maxBytes: 1_000_000, topics: [] }
    const topics = Array.from({ length: count }, (_, index) => position(index))
    const { sessionId } = await send(world.call(12), { ...usual, sessionEpoch: 0, topics })
    let sessionEpoch = 1
    const next = async (fields: Partial<FetchRequestDraft> = {}, context = world.call(12)) => {
      const request = { ...usual, sessionId, sessionEpoch: sessionEpoch++, ...fields }
      return (await send(context, request)).responses.flatMap(({ partitions }) => partitions)
    }
    expect(await next()).toEqual([])
    expect([...world.partition('idle').changes.idle]).toHaveLength(1)
    return { world, next, position, sessionId }
  }

  it('costs the same for a record beside ten times as many idle partitions', async () => {
    const looksBeside = async (count: number) => {
      const { world, next, position } = await idleSession(count)
      const looks = countLooks()
      for (let index = 1; index < 5; index++) {
        const waiting = next({ maxWaitMs: 500 })
        await world.append('idle', index, batchOf(['x']))
        expect(await waiting).toMatchObject([{ partitionIndex: index, highWatermark: 1 }])
        await next({ topics: [position(index, 1)] })
      }
      const counted = looks()
      vi.restoreAllMocks()
      return counted
    }
    expect(await looksBeside(100)).toBe(await looksBeside(10))
  })

  it('waits its time although all its partitions are idle', async () => {
    const { world, next } = await idleSession(2)
    const response = watch(next({ maxWaitMs: 500 }))
    await world.clock.advance(499)
    expect(response.settled).toBe(false)
    await world.clock.advance(1)
    expect(response.value).toEqual([])
  })

  it.each<[string, (world: World) => unknown, object[]]>([
    ['another leader', (world) => world.moveLeader('idle', 0, 2), [{ errorCode: 6 }]],
    ['a deletion', (world) => world.delete('idle'), [{ errorCode: 3 }]],
    ['a stop', (world) => world.replicas.completeParkedFetches(), []],
  ])('is answered at once after %s', async (_, change, expected) => {
    const { world, next } = await idleSession(1)
    const response = watch(next({ maxWaitMs: 500 }))
    change(world)
    await turns()
    expect(response.value).toMatchObject(expected)
  })

  it('learns of a new log start', async () => {
    const { world, next } = await idleSession(2)
    await world.partition('idle').leaderState.deleteRecordsBefore(1)
    expect(await next()).toMatchObject([{ partitionIndex: 0, logStartOffset: 1 }])
  })

  it('gets no record of an idle partition once it has lost the right to read it', async () => {
    const { world, next } = await idleSession(2)
    const context = world.call(12)
    const authorizer = new Authorizer({ superUsers: '', allowWithoutAcls: false })
    const waiting = next(
      { maxWaitMs: 500 },
      { ...context, broker: { ...context.broker, authorizer } },
    )
    await world.append('idle', 1, batchOf(['secret']))
    const refusal = { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, highWatermark: -1 }
    expect(await waiting).toMatchObject([refusal, refusal])
  })

  it('leaves nothing on a partition that it forgets, or after its end', async () => {
    const { world, next } = await idleSession(2)
    const left = () =>
      [0, 1].map((index) => [...world.partition('idle', index).changes.idle].length)
    await next({ forgottenTopicsData: [{ topic: 'idle', partitions: [0] }] })
    expect(left()).toEqual([0, 1])
    await next({ sessionEpoch: -1 })
    expect(left()).toEqual([0, 0])
  })
})

describe('three replicas', () => {
  async function atRest(count: number) {
    const cluster = await ReplicaCluster.start(1, 3, { 'replica.lag.time.max.ms': String(LAG_MS) })
    cluster.controller.create('busy', [[1, 2, 3]])
    cluster.controller.create('idle', Array(count).fill([1, 2, 3]))
    const isIdle = () => [...(cluster.node(1).find('idle', count - 1)?.changes.idle ?? [])].length
    await cluster.until(() => isIdle() === 2 && cluster.isInSync('busy'), 'all are idle')
    await cluster.pass(6_000)
    const inSync = () => cluster.controller.partition('idle').inSyncReplicas
    return { cluster, inSync }
  }

  it.each([10, 100])('replicate a record without a look at %i idle partitions', async (count) => {
    const { cluster } = await atRest(count)
    const looks = countLooks()
    for (let record = 0; record < 5; record++) {
      const { errorCode } = await cluster.finish(cluster.node(1).produce('busy', ['x']), 'append')
      expect(errorCode).toBe(ErrorCode.NONE)
    }
    await cluster.pass(6_000)
    expect(looks()).toBe(0)
    await cluster.finish(cluster.node(1).produce('idle', ['x'], count - 1), 'append')
    expect(looks()).toBeGreaterThan(0)
  })

  it('keep an idle follower in sync for the lag time after its last fetch, and no longer', async () => {
    const { cluster, inSync } = await atRest(1)
    await cluster.pass(3 * LAG_MS)
    cluster.isolate(3)
    await cluster.pass(LAG_MS / 2)
    void cluster.node(1).produce('idle', ['x'])
    await cluster.pass(LAG_MS / 2 - 1_000)
    expect(inSync()).toEqual([1, 2, 3])
    await cluster.pass(2_500)
    expect(inSync()).toEqual([1, 2])
    cluster.cut.clear()
    await cluster.until(() => inSync().length === 3, 'it is back', 40_000)
  })

  it('serve an idle partition without the controller only while the followers fetch', async () => {
    const { cluster } = await atRest(1)
    cluster.outOfTouch.add(1)
    await cluster.pass(900)
    const refusal = () => cluster.node(1).find('idle')!.refusal(-1)
    expect(refusal()).toBe(ErrorCode.NONE)
    cluster.isolate(3)
    await cluster.pass(2_000)
    expect(refusal()).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  })
})
