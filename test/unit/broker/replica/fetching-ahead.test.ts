import { expect, it, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { ReplicaCluster } from './replica-cluster.ts'

/** Returns two nodes in virtual time. Each sync of the follower takes `syncMs`. */
async function withSlowFollower(syncMs: number, settings = {}) {
  const cluster = await ReplicaCluster.start(1, 2, settings)
  const [leader, follower] = [cluster.node(1), cluster.node(2)]
  cluster.controller.create('t', [[1, 2]], {})
  await cluster.until(() => cluster.isInSync('t'), 'the topic is there')
  await cluster.finish(leader.produce('t', ['first']), 'append')
  await cluster.pass(1_000)
  follower.pace = { syncMaxMs: 0, otherMaxMs: 0, syncExtraMs: syncMs }
  /** Sends records 10 ms apart, without waiting for their answers. */
  const send = async (count: number, value = 'a') => {
    const answers = []
    for (let sent = 0; sent < count; sent++) {
      answers.push(leader.produce('t', [value]))
      await cluster.pass(10)
    }
    return answers
  }
  return { cluster, leader, send, copy: follower.find('t')!.log }
}

it('a follower fetches while it syncs, and only what it has synced is committed', async () => {
  const { cluster, leader, copy, send } = await withSlowFollower(100)
  await send(5)
  const partition = leader.find('t')!
  expect([copy.logEndOffset, copy.durableOffset, partition.highWatermark]).toEqual([6, 1, 1])
  for (const offset of [2, 6]) {
    await cluster.until(() => copy.durableOffset === offset, 'a sync')
    expect(partition.highWatermark).toBeLessThan(offset)
    await cluster.until(
      () => partition.highWatermark === offset,
      'its report',
      2 * cluster.latencyMs,
    )
  }
})

it('a follower names only durable offsets to a leader that has not allowed more', async () => {
  const { cluster, leader, copy, send } = await withSlowFollower(100)
  const respond = leader.respond.bind(leader)
  const ahead: number[] = []
  vi.spyOn(leader, 'respond').mockImplementation(async (request, caller) => {
    for (const { fetchOffset } of request.topics[0]?.partitions ?? [])
      ahead.push(fetchOffset - copy.durableOffset)
    return { ...(await respond(request, caller)), takesDurableOffsets: false }
  })
  const report = vi.spyOn(leader, 'takeReport')
  await cluster.pass(1_000)
  await cluster.finish(Promise.all(await send(20)), 'answers')
  expect(Math.max(...ahead)).toBe(0)
  expect(report).not.toHaveBeenCalled()
})

it('a follower whose syncs are always behind stays in sync', { tags: 'system' }, async () => {
  const { cluster, send } = await withSlowFollower(100, { 'replica.lag.time.max.ms': '1000' })
  const { partitionEpoch } = cluster.controller.partition('t', 0)
  await send(300)
  expect(cluster.controller.partition('t', 0).partitionEpoch).toBe(partitionEpoch)
})

it('a follower whose sync hangs stops fetching, and leaves the ISR', async () => {
  const { cluster, copy, send } = await withSlowFollower(100_000, {
    'replica.lag.time.max.ms': '1000',
  })
  const answers = await send(250)
  expect(copy.logEndOffset).toBeLessThan(60)
  expect(cluster.controller.partition('t', 0).inSyncReplicas).toEqual([1])
  expect((await answers[0]!).errorCode).toBe(ErrorCode.NONE)
})

it('a follower fetches no further ahead than the size of one response', async () => {
  const { copy, send } = await withSlowFollower(400, {
    'replica.fetch.response.max.bytes': '25000',
  })
  await send(10, 'x'.repeat(10_000))
  expect(copy.logEndOffset - copy.durableOffset).toBe(3)
})

it('a follower does not blame its disk for a truncation that its stop interrupts', async () => {
  const { cluster, leader, send } = await withSlowFollower(1)
  cluster.isolate(1)
  await send(1)
  leader.pace = { syncMaxMs: 0, otherMaxMs: 0, syncExtraMs: 100 }
  cluster.controller.change('t', 0, { leaderId: 2, inSyncReplicas: [2] })
  cluster.cut.clear()
  await cluster.until(() => leader.find('t')!.log.isPaused, 'the truncation begins')
  const warn = vi.spyOn(leader.logger, 'warn')
  await cluster.finish(leader.stop(), 'the stop')
  expect(warn).not.toHaveBeenCalled()
})

it('a follower sends no reports while a quick disk is busy, but again once it stays slow', {
  tags: 'system',
}, async () => {
  const { cluster, leader, send } = await withSlowFollower(0)
  await send(1)
  cluster.node(2).pace = { syncMaxMs: 0, otherMaxMs: 0, syncExtraMs: 8 }
  const report = vi.spyOn(leader, 'takeReport')
  await cluster.finish(Promise.all(await send(200)), 'answers')
  expect(report).not.toHaveBeenCalled()
  await cluster.pass(10_000)
  await cluster.finish(Promise.all(await send(1)), 'answer')
  expect(report).toHaveBeenCalledOnce()
})
