import { describe, expect, it, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { RETRY_HORIZON_MS } from '../../../../src/broker/log/producers/producer-ids.ts'
import { keyed, recordsIn } from '../log/compacted-log.ts'
import { ReplicaCluster, type ReplicaNode } from './replica-cluster.ts'
import { batchOf } from './world.ts'

const THREE = [[1, 2, 3]]
const RACK_AWARE = 'org.apache.kafka.common.replica.RackAwareReplicaSelector'
const MIN_TWO = { 'min.insync.replicas': '2' }

async function bytesOfAll(cluster: ReplicaCluster, topic: string): Promise<Buffer[]> {
  return cluster.finish(Promise.all(cluster.nodes.map((node) => node.bytes(topic))), 'read')
}

async function expectEqual(cluster: ReplicaCluster, topic: string): Promise<Buffer> {
  const [first, ...others] = await bytesOfAll(cluster, topic)
  for (const bytes of others) expect(bytes.equals(first!)).toBe(true)
  return first!
}

async function created(seed: number, configs = {}, settings = {}): Promise<ReplicaCluster> {
  const cluster = await ReplicaCluster.start(seed, 3, settings)
  cluster.controller.create('t', THREE, configs)
  await cluster.until(() => cluster.isInSync('t'), 'the topic is there')
  return cluster
}

function startsAt(cluster: ReplicaCluster, offset: number): boolean {
  return cluster.nodes.every((node) => node.find('t')?.log.logStartOffset === offset)
}

/**
 * Counts the fetches that the first node receives in 10 s, once its followers no longer expect more
 * partitions.
 */
async function fetchesIn10s(cluster: ReplicaCluster): Promise<number> {
  await cluster.pass(1_000)
  const { sessions } = cluster.node(1).process
  const open = sessions.open.bind(sessions)
  let requested = 0
  sessions.open = (...request) => {
    requested++
    return open(...request)
  }
  await cluster.pass(10_000)
  return requested
}

describe('replication', () => {
  it('followers store exactly the bytes of the leader, and learn what is committed', async () => {
    const cluster = await created(1)
    for (let round = 0; round < 20; round++) {
      const values = Array.from({ length: 1 + round }, (_, at) => `${round}:${at}`.repeat(50))
      const { errorCode } = await cluster.finish(cluster.node(1).produce('t', values), 'append')
      expect(errorCode).toBe(ErrorCode.NONE)
    }
    // Much less than a fetch waits for records.
    await cluster.until(() => cluster.isInSync('t'), 'followers know the high watermark', 50)
    expect((await expectEqual(cluster, 't')).length).toBeGreaterThan(10_000)
  })

  it('a follower that catches up takes the age of producer ids from its leader', async () => {
    const cluster = await created(1)
    cluster.node(3).crash('process')
    // Both have old timestamps, as in a backfill.
    const produce = (producerId: number) => {
      const batch = batchOf(['a'], { producerId, producerEpoch: 0, baseSequence: 0 })
      return cluster.finish(cluster.node(1).produceBatch('t', batch, 0, 60_000), 'append', 90_000)
    }
    await produce(7)
    await cluster.pass(RETRY_HORIZON_MS + 60_000)
    await produce(8)
    await cluster.finish(cluster.node(3).start(), 'start')
    await cluster.until(() => cluster.isInSync('t'), 'the copy')
    cluster.node(3).process.logs.producerIds.dropIdle()
    expect(cluster.node(3).find('t')?.log.producers()).toMatchObject([{ producerId: 8 }])
  })

  it.each([
    ['with the next records', {}, 2],
    ['at once, if consumers may read from them', { 'replica.selector.class': RACK_AWARE }, 4],
  ])('followers learn the high watermark %s', async (_, settings, fetchesPerBatch) => {
    const cluster = await created(1, {}, settings)
    await cluster.pass(1_000)
    const open = vi.spyOn(cluster.node(1).process.sessions, 'open')
    for (let round = 0; round < 50; round++) {
      await cluster.finish(cluster.node(1).produce('t', ['a']), 'append')
      await cluster.pass(10)
    }
    expect(Math.round(open.mock.calls.length / 50)).toBe(fetchesPerBatch)
    await cluster.until(() => cluster.isInSync('t'), 'followers know the high watermark', 25)
  })

  it('followers learn the high watermark at once from a leader that begins to stop', async () => {
    const cluster = await created(1)
    await cluster.pass(1_000)
    await cluster.finish(cluster.node(1).produce('t', ['a']), 'append')
    await cluster.pass(5)
    expect(cluster.isInSync('t')).toBe(false)
    cluster.node(1).process.replicas.prepareHandover()
    await cluster.until(() => cluster.isInSync('t'), 'followers know the high watermark', 3)
  })

  it('only the leader counts records as produced, so that the metrics do not jump when it changes', async () => {
    const cluster = await created(1)
    await cluster.finish(cluster.node(1).produce('t', ['a', 'b', 'c']), 'append')
    const { length } = await expectEqual(cluster, 't')
    const counted = cluster.nodes.map((node) => node.find('t')!)
    expect(counted.map(({ producedRecords }) => producedRecords)).toEqual([3, 0, 0])
    expect(counted.map(({ producedBytes }) => producedBytes)).toEqual([length, 0, 0])
  })

  it('followers release the memory of large responses once the records are stored', async () => {
    const cluster = await created(1)
    const rounds = 20
    for (let round = 0; round < rounds; round++) {
      const values = [`${round}`.repeat(20_000), `${round}`.repeat(100_000)]
      await cluster.finish(cluster.node(1).produce('t', values.slice(round % 2)), 'append')
    }
    await expectEqual(cluster, 't')
    const { largeResponses } = cluster.node(1)
    expect(largeResponses.length).toBeGreaterThanOrEqual(2 * rounds)
    // The leader takes memory from the same pool, and here nobody releases it.
    const blocks = new Set(largeResponses.map(({ buffer }) => buffer))
    expect(blocks.size).toBeLessThan(0.8 * largeResponses.length)
  })

  it('a former leader truncates its log where the leader epochs diverge, and no further', async () => {
    const cluster = await created(2, MIN_TWO)
    const { controller } = cluster
    await cluster.finish(cluster.node(1).produce('t', ['kept']), 'append')
    await cluster.until(() => cluster.isInSync('t'), 'all have it')
    cluster.isolate(1)
    const lost = cluster.node(1).produce('t', ['a', 'b', 'c'], 0, 100_000)
    await cluster.pass(100)
    expect(cluster.node(1).find('t')!.log.logEndOffset).toBe(4)
    controller.change('t', 0, { leaderId: 2, inSyncReplicas: [2, 3] })
    await cluster.until(() => cluster.node(2).find('t')!.isLeader, 'a new leader')
    const { errorCode, baseOffset } = await cluster.finish(
      cluster.node(2).produce('t', ['other']),
      'append',
    )
    expect([errorCode, baseOffset]).toEqual([ErrorCode.NONE, 1])
    expect((await cluster.finish(lost, 'refused')).errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    cluster.cut.clear()
    await cluster.until(() => cluster.isInSync('t'), 'the old leader follows', 120_000)
    await expectEqual(cluster, 't')
    expect(cluster.node(1).find('t')!.log.logEndOffset).toBe(2)
    expect(cluster.node(1).logger.lines.filter((line) => line.includes('are truncated'))).toEqual(
      [],
    )
  })

  it('a stopping leader fails what only its followers could commit', async () => {
    const cluster = await created(21)
    cluster.controller.create('alone', [[1]])
    await cluster.until(() => cluster.isInSync('alone'), 'the topic is there')
    const leader = cluster.node(1)
    cluster.isolate(1)
    const [replicated, alone] = ['t', 'alone'].map((topic) =>
      leader.produce(topic, ['a'], 0, 100_000),
    )
    await cluster.pass(100)
    leader.process.replicas.leaveFollowers()
    const responses = await cluster.finish(Promise.all([replicated!, alone!]), 'answers', 1_000)
    expect(responses.map(({ errorCode }) => errorCode)).toEqual([
      ErrorCode.NOT_LEADER_OR_FOLLOWER,
      ErrorCode.NONE,
    ])
  })

  it('a leader without contact to the controller and its followers refuses all requests', async () => {
    const cluster = await created(12)
    const leader = cluster.node(1)
    const refusal = () => leader.find('t')!.refusal(-1)
    cluster.outOfTouch.add(1)
    await cluster.pass(20_000)
    expect(refusal(), 'while all follow').toBe(ErrorCode.NONE)
    cluster.isolate(1)
    await cluster.until(() => refusal() === ErrorCode.NOT_LEADER_OR_FOLLOWER, 'doubt', 2_000)
    const { errorCode } = await cluster.finish(leader.produce('t', ['lost']), 'refused')
    expect(errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    cluster.cut.clear()
    await cluster.until(() => refusal() === ErrorCode.NONE, 'followers again', 60_000)
  })

  it('a delayed fetch does not make a leader that is cut off serve again', async () => {
    const cluster = await created(20)
    const leader = cluster.node(1)
    const refusal = () => leader.find('t')!.refusal(-1)
    cluster.outOfTouch.add(1)
    cluster.isolate(1)
    await cluster.until(() => refusal() === ErrorCode.NOT_LEADER_OR_FOLLOWER, 'doubt', 2_000)
    const { topicId } = cluster.controller.topic('t')
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }]
    for (const replicaId of [2, 3]) {
      const replicaEpoch = cluster.controller.store.current.brokers.get(replicaId)!.brokerEpoch
      const fetch = { replicaState: { replicaId, replicaEpoch }, maxWaitMs: 0, minBytes: 0 }
      const request = { ...fetch, topics: [{ topicId, partitions }] }
      const response = leader.respond(request, leader.nextConnection())
      const { responses } = await cluster.finish(response, 'answer')
      expect(responses[0]?.partitions[0]?.errorCode).toBe(ErrorCode.NONE)
    }
    expect(refusal()).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  })

  it('a leader that is cut off refuses requests while an eligible replica outside the ISR could lead', async () => {
    const cluster = await created(16, MIN_TWO, { 'replica.lag.time.max.ms': '2000' })
    cluster.isolate(1)
    await cluster.until(() => cluster.controller.partition('t').elr.length === 2, 'it is alone')
    await cluster.pass(1_000)
    const refusal = () => cluster.node(1).find('t')!.refusal(-1)
    expect(refusal()).toBe(ErrorCode.NONE)
    cluster.outOfTouch.add(1)
    expect(refusal()).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  })

  it('a leader whose disk fails hands leadership to another in-sync replica', async () => {
    const cluster = await created(17, MIN_TWO)
    await cluster.finish(cluster.node(1).produce('t', ['a']), 'append')
    cluster.node(1).disk.inject({ operation: 'write', path: /t-0/, code: 'EIO' })
    const { errorCode } = await cluster.finish(cluster.node(1).produce('t', ['b']), 'refused')
    expect(errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    await cluster.until(() => cluster.node(2).find('t')!.isLeader, 'a new leader', 2_000)
    const again = await cluster.finish(cluster.node(2).produce('t', ['b']), 'append')
    expect(again.errorCode).toBe(ErrorCode.NONE)
    expect(cluster.controller.partition('t').inSyncReplicas).toEqual([2, 3])
  })

  it('a follower whose disk fails neither delays commits nor can be elected', async () => {
    const cluster = await created(19, MIN_TWO)
    cluster.node(3).disk.inject({ operation: 'write', path: /t-0/, code: 'EIO' })
    const startMs = cluster.world.nowMs
    const { errorCode } = await cluster.finish(cluster.node(1).produce('t', ['a']), 'append')
    expect(errorCode).toBe(ErrorCode.NONE)
    expect(cluster.world.nowMs - startMs).toBeLessThan(100)
    expect(cluster.controller.partition('t')).toMatchObject({ inSyncReplicas: [1, 2], elr: [] })
    // The failed follower reports this once. Only the other one continues to fetch.
    expect(await fetchesIn10s(cluster)).toBeLessThanOrEqual(22)
  })

  it('a new leader commits at once, without waiting for the fetches of its followers to time out', async () => {
    const cluster = await created(3)
    await cluster.pass(10_000)
    cluster.controller.change('t', 0, { leaderId: 2 })
    await cluster.until(() => cluster.node(2).find('t')!.isLeader, 'a new leader')
    const startMs = cluster.world.nowMs
    await cluster.finish(cluster.node(2).produce('t', ['x']), 'append')
    expect(cluster.world.nowMs - startMs).toBeLessThan(100)
  })

  it('a follower that lags leaves the ISR after replica.lag.time.max.ms, and later returns', async () => {
    const cluster = await created(4, {}, { 'replica.lag.time.max.ms': '4000' })
    cluster.isolate(3)
    const startMs = cluster.world.nowMs
    const { errorCode } = await cluster.finish(cluster.node(1).produce('t', ['x']), 'append')
    expect(errorCode).toBe(ErrorCode.NONE)
    const tookMs = cluster.world.nowMs - startMs
    expect(tookMs).toBeGreaterThan(3_400)
    expect(tookMs).toBeLessThan(5_200)
    expect(cluster.controller.partition('t').inSyncReplicas).toEqual([1, 2])
    cluster.cut.clear()
    await cluster.until(() => cluster.isInSync('t'), 'it is back', 120_000)
    expect(cluster.controller.partition('t').inSyncReplicas).toEqual([1, 2, 3])
  })

  it('a follower that joins the ISR with only the committed records does not lag yet', async () => {
    const cluster = await created(4, {}, { 'replica.lag.time.max.ms': '4000' })
    const inSync = () => cluster.controller.partition('t').inSyncReplicas
    cluster.isolate(1)
    cluster.controller.change('t', 0, { leaderId: 1, inSyncReplicas: [1, 2] })
    await cluster.pass(100)
    void cluster.node(1).produce('t', ['not committed'])
    await cluster.pass(100)
    const { brokerEpoch } = cluster.node(1).process.metadata.current.brokers.get(3)!
    cluster
      .node(1)
      .find('t')!
      .fetchedBy(
        { brokerId: 3, brokerEpoch },
        { logStartOffset: 0, durableOffset: 0, fetchOffset: 0 },
      )
    await cluster.pass(3_000)
    expect(inSync()).toEqual([1, 2, 3])
    await cluster.until(() => inSync().length === 1, 'both lag', 4_000)
  })

  it('below min.insync.replicas nothing is acknowledged or committed', async () => {
    const cluster = await created(5, MIN_TWO, { 'replica.lag.time.max.ms': '2000' })
    cluster.isolate(1)
    const { errorCode } = await cluster.finish(cluster.node(1).produce('t', ['x']), 'append')
    expect(errorCode).toBe(ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND)
    expect(cluster.controller.partition('t').inSyncReplicas).toEqual([1])
    expect(cluster.node(1).find('t')!.highWatermark).toBe(0)
    const again = await cluster.finish(cluster.node(1).produce('t', ['y']), 'append')
    expect(again.errorCode).toBe(ErrorCode.NOT_ENOUGH_REPLICAS)
    cluster.cut.clear()
    await cluster.until(() => cluster.isInSync('t'), 'all are back', 120_000)
    expect(cluster.node(1).find('t')!.highWatermark).toBe(1)
  })

  it('nothing is acknowledged without replicas that the controller could elect, even if the leader’s configuration requires fewer', async () => {
    const cluster = await created(5, {}, { 'replica.lag.time.max.ms': '2000' })
    cluster.controller.minInSync = 2
    cluster.isolate(1)
    const { errorCode } = await cluster.finish(cluster.node(1).produce('t', ['x']), 'append')
    expect(errorCode).toBe(ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND)
    expect(cluster.controller.partition('t')).toMatchObject({ inSyncReplicas: [1], elr: [2, 3] })
    const again = await cluster.finish(cluster.node(1).produce('t', ['y']), 'append')
    expect(again.errorCode).toBe(ErrorCode.NOT_ENOUGH_REPLICAS)
    cluster.cut.clear()
    await cluster.until(() => cluster.isInSync('t'), 'all are back', 120_000)
  })

  it.each([0, 1])(
    'what no follower had is not committed because the leader starts again (%i noted)',
    async (noted) => {
      const cluster = await created(16, MIN_TWO, {
        'replica.high.watermark.checkpoint.interval.ms': '9',
      })
      const leader = cluster.node(1)
      if (noted === 1) {
        await cluster.finish(leader.produce('t', ['a']), 'append')
        await cluster.pass(100)
      }
      cluster.isolate(1)
      void leader.produce('t', ['b'])
      await cluster.until(() => leader.find('t')!.log.durableOffset === noted + 1, 'stored')
      leader.crash('process')
      await cluster.finish(leader.start(), 'start')
      const { log, highWatermark } = leader.find('t')!
      expect(log.logEndOffset).toBe(noted + 1)
      expect(highWatermark).toBe(noted)
    },
  )

  it.each(['sync', 'os'])(
    'a follower catches up after a power cut (flush policy %s)',
    async (policy) => {
      const cluster = await created(6, MIN_TWO, { 'ottla.flush.policy': policy })
      await cluster.finish(cluster.node(1).produce('t', ['a']), 'append')
      cluster.node(3).crash('power')
      await cluster.finish(cluster.node(1).produce('t', ['b', 'c']), 'append')
      await cluster.finish(cluster.node(3).start(), 'start')
      await cluster.until(() => cluster.isInSync('t'), 'it caught up')
      await expectEqual(cluster, 't')
      expect([...cluster.controller.partition('t').inSyncReplicas].sort()).toEqual([1, 2, 3])
    },
  )

  it('a partition with one replica accepts records while it is copied to another broker', async () => {
    const cluster = await ReplicaCluster.start(25, 2)
    const { controller } = cluster
    controller.create('t', [[1]], MIN_TWO)
    await cluster.until(() => cluster.isInSync('t'), 'the topic is there')
    cluster.isolate(2)
    controller.change('t', 0, { replicas: [2, 1], addingReplicas: [2] })
    await cluster.until(() => cluster.node(1).find('t')!.hasFollowers, 'the move begins')
    const { errorCode } = await cluster.finish(cluster.node(1).produce('t', ['a']), 'append')
    expect(errorCode).toBe(ErrorCode.NONE)
    expect(cluster.node(1).find('t')!.highWatermark).toBe(1)
  })

  it('former leaders can follow even if their epochs contain no records', async () => {
    const cluster = await created(8)
    await cluster.finish(cluster.node(1).produce('t', ['a']), 'append')
    for (const leaderId of [2, 3, 1, 3, 2]) cluster.controller.change('t', 0, { leaderId })
    await cluster.until(() => cluster.isInSync('t'), 'all follow')
    await cluster.finish(cluster.node(2).produce('t', ['b']), 'append')
    await cluster.until(() => cluster.isInSync('t'), 'all have it')
    await expectEqual(cluster, 't')
  })

  it('an added replica copies all records, and a removed one deletes its files', async () => {
    const cluster = await ReplicaCluster.start(9, 3)
    cluster.controller.create('t', [[1, 2]])
    await cluster.until(() => cluster.isInSync('t'), 'the topic is there')
    await cluster.finish(cluster.node(1).produce('t', ['a', 'b']), 'append')
    cluster.controller.change('t', 0, { replicas: [1, 2, 3] })
    await cluster.until(
      () => cluster.controller.partition('t').inSyncReplicas.includes(3),
      'the new replica has caught up',
    )
    cluster.controller.change('t', 0, { replicas: [1, 3], inSyncReplicas: [1, 3] })
    await cluster.until(() => cluster.node(2).find('t') === undefined, 'it is gone')
    await cluster.until(() => cluster.isInSync('t'), 'the others go on')
    await cluster.until(
      () =>
        !cluster
          .node(2)
          .disk.files()
          .some((file) => file.includes('/t-0')),
      'its files are gone',
      120_000,
    )
    await cluster.finish(cluster.node(1).produce('t', ['c']), 'append')
    expect(cluster.node(3).find('t')!.log.logEndOffset).toBe(3)
  })

  it('a follower that was down while the topic was deleted and created again has none of the old records', async () => {
    const cluster = await created(10)
    await cluster.finish(cluster.node(1).produce('t', ['old', 'old', 'old']), 'append')
    await cluster.until(() => cluster.isInSync('t'), 'all have it')
    cluster.node(3).crash('process')
    cluster.controller.delete('t')
    cluster.controller.create('t', THREE)
    cluster.controller.change('t', 0, { inSyncReplicas: [1, 2] })
    await cluster.until(() => cluster.node(1).find('t')?.isLeader === true, 'it is led')
    await cluster.finish(cluster.node(1).produce('t', ['new']), 'append')
    await cluster.finish(cluster.node(3).start(), 'start')
    await cluster.until(() => cluster.isInSync('t'), 'all have it')
    expect((await expectEqual(cluster, 't')).includes('old')).toBe(false)
  })

  it('a follower restarts its log where the leader’s log starts if the next records are deleted', async () => {
    const cluster = await created(11, { 'segment.bytes': '1000' })
    cluster.node(3).crash('process')
    for (let round = 0; round < 10; round++) {
      await cluster.finish(cluster.node(1).produce('t', ['x'.repeat(300)]), 'append')
    }
    await cluster.finish(cluster.node(1).find('t')!.leaderState.deleteRecordsBefore(7), 'delete')
    await cluster.finish(cluster.node(3).start(), 'start')
    await cluster.until(() => cluster.isInSync('t') && startsAt(cluster, 7), 'all have it')
    await expectEqual(cluster, 't')
  })

  it('a log that starts in the middle of a batch is copied with the whole batch', async () => {
    const cluster = await created(12)
    cluster.node(3).crash('process')
    await cluster.finish(cluster.node(1).produce('t', ['a', 'b', 'c', 'd']), 'append')
    await cluster.finish(cluster.node(1).find('t')!.leaderState.deleteRecordsBefore(2), 'delete')
    await cluster.finish(cluster.node(3).start(), 'start')
    await cluster.until(() => cluster.isInSync('t') && startsAt(cluster, 2), 'all have it')
    await cluster.finish(cluster.node(1).produce('t', ['e']), 'append')
    expect(cluster.node(3).find('t')!.log.logEndOffset).toBe(5)
  })

  it('deleted records do not come back if the leader fails after its answer', async () => {
    const cluster = await created(21)
    await cluster.finish(cluster.node(1).produce('t', ['a', 'b', 'c']), 'append')
    await cluster.until(() => cluster.isInSync('t'), 'all have it')
    const deleted = await cluster.finish(cluster.node(1).deleteRecords('t', 2), 'delete')
    expect(deleted).toMatchObject({ errorCode: ErrorCode.NONE, lowWatermark: 2 })
    cluster.node(1).crash('process')
    await cluster.until(() => cluster.node(2).find('t')!.isLeader, 'a new leader')
    expect(cluster.node(2).find('t')!.log.logStartOffset).toBe(2)
  })

  it('DeleteRecords gets REQUEST_TIMED_OUT while an in-sync replica still has the records', async () => {
    const cluster = await created(22)
    await cluster.finish(cluster.node(1).produce('t', ['a', 'b', 'c']), 'append')
    await cluster.until(() => cluster.isInSync('t'), 'all have it')
    cluster.isolate(3)
    const late = await cluster.finish(cluster.node(1).deleteRecords('t', 2, 1_000), 'delete')
    expect(late.errorCode).toBe(ErrorCode.REQUEST_TIMED_OUT)
    const again = cluster.node(1).deleteRecords('t', 2)
    cluster.controller.fence(3)
    const { errorCode } = await cluster.finish(again, 'nobody waits for it any more')
    expect(errorCode).toBe(ErrorCode.NONE)
  })

  it('DeleteRecords waits for a replica that the controller has put into the ISR, before the leader knows', async () => {
    const cluster = await created(23)
    const { controller } = cluster
    await cluster.finish(cluster.node(1).produce('t', ['a', 'b', 'c']), 'append')
    await cluster.until(() => cluster.isInSync('t'), 'all have it')
    const alter = controller.alterPartition.bind(controller)
    let deletion: ReturnType<ReplicaNode['deleteRecords']> | undefined
    controller.alterPartition = (...proposal) => {
      cluster.isolate(1)
      cluster.latencyMs = 500
      cluster.metadataDelayMs = 500
      deletion ??= cluster.node(1).deleteRecords('t', 2, 1_000)
      return alter(...proposal)
    }
    controller.change('t', 0, { inSyncReplicas: [1] })
    await cluster.until(() => deletion !== undefined, 'a follower joins again')
    const { errorCode } = await cluster.finish(deletion!, 'delete')
    expect(errorCode).toBe(ErrorCode.REQUEST_TIMED_OUT)
  })

  it('a follower joins the ISR only once it knows which records are deleted', async () => {
    const cluster = await created(24)
    await cluster.finish(cluster.node(1).produce('t', ['a', 'b', 'c']), 'append')
    await cluster.until(() => cluster.isInSync('t'), 'all have it')
    cluster.isolate(1)
    cluster.controller.change('t', 0, { inSyncReplicas: [1] })
    await cluster.pass(1_000)
    const { errorCode } = await cluster.finish(cluster.node(1).deleteRecords('t', 2), 'delete')
    expect(errorCode).toBe(ErrorCode.NONE)
    // Fetches reach the leader, but its responses are lost.
    cluster.cut.delete('2>1')
    cluster.cut.delete('3>1')
    await cluster.pass(60_000)
    expect(cluster.controller.partition('t').inSyncReplicas).toEqual([1])
    cluster.cut.clear()
    const inSync = () => cluster.controller.partition('t').inSyncReplicas.length
    await cluster.until(() => inSync() === 3, 'all join again', 120_000)
    expect(startsAt(cluster, 2)).toBe(true)
  })

  it('a follower learns which records are deleted, even if it first has to truncate its log', async () => {
    const cluster = await created(29)
    const { controller } = cluster
    await cluster.finish(cluster.node(1).produce('t', ['a', 'b', 'c']), 'append')
    await cluster.until(() => cluster.isInSync('t'), 'all have it')
    cluster.isolate(3)
    controller.change('t', 0, { leaderId: 3 })
    await cluster.until(() => cluster.node(3).find('t')!.isLeader, 'it leads')
    void cluster.node(3).produce('t', ['x'])
    controller.change('t', 0, { leaderId: 1, inSyncReplicas: [1, 2] })
    await cluster.until(() => cluster.node(1).find('t')!.isLeader, 'the first leads again')
    await cluster.finish(cluster.node(1).deleteRecords('t', 2), 'delete')
    cluster.cut.clear()
    await cluster.until(() => startsAt(cluster, 2), 'it is deleted everywhere')
    await cluster.until(() => controller.partition('t').inSyncReplicas.length === 3, 'all in sync')
  })

  it('a follower joins the ISR only once a crash cannot remove what it copied from a compacted log', async () => {
    const compacted = { 'cleanup.policy': 'compact', 'segment.bytes': '1000' }
    const cluster = await created(25, { ...compacted, 'min.cleanable.dirty.ratio': '0' })
    const [leader, follower] = [cluster.node(1), cluster.node(3)]
    follower.crash('process')
    for (let round = 0; round < 10; round++) {
      await cluster.finish(leader.produce('t', ['x'.repeat(300)]), 'append')
    }
    expect(await cluster.finish(leader.process.logs.cleanOne(), 'compact')).toBe(true)
    await cluster.finish(follower.start(), 'start')
    const path = /recovery-point/
    const heal = follower.disk.inject({ operation: 'write', path, code: 'ENOSPC' })
    await cluster.pass(10_000)
    expect(cluster.controller.partition('t').inSyncReplicas).toEqual([1, 2])
    heal()
    await cluster.until(() => cluster.isInSync('t'), 'it joins')
    follower.crash('power')
    await cluster.finish(follower.start(), 'start')
    expect(follower.find('t')!.log.logEndOffset).toBe(10)
  })

  it('a follower fetches batches again that were damaged below its recovery point', async () => {
    const cluster = await created(13, MIN_TWO)
    for (const value of ['a', 'b', 'c', 'd']) {
      await cluster.finish(cluster.node(1).produce('t', [value]), 'append')
    }
    await cluster.until(() => cluster.isInSync('t'), 'all have it')
    const { process, disk } = cluster.node(3)
    await cluster.finish(process.logs.checkpoint(), 'the recovery point is noted')
    cluster.node(3).crash('process')
    disk.flipBit('/data/t-0/00000000000000000000.log', 2 * 71 + 65, 3)
    await cluster.finish(cluster.node(3).start(), 'start')
    await cluster.until(() => cluster.isInSync('t'), 'it is whole again')
    await expectEqual(cluster, 't')
    expect(cluster.node(3).logger.lines.some((line) => line.includes('were replaced'))).toBe(true)
  })

  it('a damaged follower leaves its log as it is for as long as it could be elected', async () => {
    const cluster = await created(13, MIN_TWO)
    for (const value of ['a', 'b', 'c', 'd']) {
      await cluster.finish(cluster.node(1).produce('t', [value]), 'append')
    }
    await cluster.until(() => cluster.isInSync('t'), 'all have it')
    const node = cluster.node(3)
    await cluster.finish(node.stop(), 'stop')
    node.disk.flipBit('/data/t-0/00000000000000000000.log', 71 + 65, 3)
    await cluster.finish(node.start(false), 'start')
    const isInSync = () => cluster.controller.partition('t').inSyncReplicas.includes(3)
    await cluster.until(isInSync, 'it is back')
    const { log } = node.find('t')!
    const read = async () => log.read(1, 1000, 4, true)
    await expect(cluster.finish(read(), 'read')).rejects.toThrow('damaged')
    await cluster.until(() => log.damage.length === 0, 'it replaces the batch')
    expect(isInSync()).toBe(false)
    await cluster.until(() => cluster.isInSync('t'), 'it is whole again')
    await expectEqual(cluster, 't')
  })

  it('an eligible replica that has lost committed records is reported to the controller', async () => {
    const cluster = await created(18, MIN_TWO)
    const { controller } = cluster
    await cluster.finish(cluster.node(1).produce('t', ['a', 'b']), 'append')
    await cluster.until(() => cluster.isInSync('t'), 'all have it')
    for (const id of [2, 3]) await cluster.finish(cluster.node(id).stop(), 'stop')
    controller.change('t', 0, { inSyncReplicas: [1], elr: [2] })
    await cluster.finish(cluster.node(2).disk.remove('/data/t-0'), 'somebody removes the folder')
    const elrs: (readonly number[])[] = []
    const { onCommit } = controller
    controller.onCommit = () => {
      elrs.push(controller.partition('t').elr)
      onCommit()
    }
    await cluster.finish(cluster.node(2).start(false), 'start')
    await cluster.until(() => controller.partition('t').inSyncReplicas.length === 2, 'it is back')
    expect(controller.partition('t').inSyncReplicas).toEqual([1, 2])
    expect(elrs.at(-2)).toEqual([])
  })

  it('after an unclean election a follower with more records than the leader takes over', async () => {
    for (const hasNewDisk of [true, false]) {
      const cluster = await created(23)
      const { controller } = cluster
      await cluster.finish(cluster.node(1).produce('t', ['a', 'b']), 'append')
      await cluster.until(() => cluster.isInSync('t'), 'all have it')
      await cluster.finish(cluster.node(1).stop(), 'stop')
      await cluster.until(() => cluster.node(2).find('t')!.isLeader, 'a new leader')
      await cluster.finish(cluster.node(2).produce('t', ['c']), 'append')
      for (const id of [3, 2]) await cluster.finish(cluster.node(id).stop(), 'stop')
      if (hasNewDisk) await cluster.finish(cluster.node(1).disk.remove('/data/t-0'), 'replace')
      controller.change('t', 0, { leaderId: 1, inSyncReplicas: [1], recovering: true })
      for (const { id } of cluster.nodes) await cluster.finish(cluster.node(id).start(), 'start')
      const leader = cluster.node(1).find('t')!
      // Records that it accepts before it hears of the others' would be kept instead of theirs.
      await cluster.until(() => leader.refusal(-1) !== ErrorCode.NONE, 'it has heard of them')
      const late = cluster.node(1).produce('t', ['d'])
      await cluster.until(() => cluster.isInSync('t'), 'all are in sync')
      const { errorCode } = await cluster.finish(late, 'refused')
      expect(errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      for (const node of cluster.nodes) expect(node.find('t')!.log.logEndOffset).toBe(3)
      await expectEqual(cluster, 't')
    }
  })

  it('after an unclean election a follower with records of a later epoch takes over, however few they are', async () => {
    const cluster = await created(28)
    const { controller } = cluster
    cluster.isolate(1)
    const lost = cluster.node(1).produce('t', ['x', 'y', 'z'])
    await cluster.pass(100)
    await cluster.finish(cluster.node(1).stop(), 'stop')
    expect((await lost).errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    cluster.cut.clear()
    await cluster.until(() => cluster.node(2).find('t')!.isLeader, 'a new leader')
    const { errorCode } = await cluster.finish(cluster.node(2).produce('t', ['a']), 'append')
    expect(errorCode).toBe(ErrorCode.NONE)
    for (const id of [3, 2]) await cluster.finish(cluster.node(id).stop(), 'stop')
    controller.change('t', 0, { leaderId: 1, inSyncReplicas: [1], recovering: true })
    for (const { id } of cluster.nodes) await cluster.finish(cluster.node(id).start(), 'start')
    await cluster.until(() => cluster.isInSync('t'), 'all are in sync')
    for (const node of cluster.nodes) expect(node.find('t')!.log.logEndOffset).toBe(1)
    await expectEqual(cluster, 't')
  })

  it('a broker that stops while it opens a log does not start to follow', async () => {
    for (let steps = 1; steps < 20; steps++) {
      const cluster = await ReplicaCluster.start(24, 2)
      const { process, clock } = cluster.node(2)
      const { replicas, logs, metadata } = process
      const stopped = new Promise<void>((resolve) => {
        metadata.subscribe(async () => {
          for (let step = 0; step < steps; step++) await Promise.resolve()
          replicas.stop()
          resolve()
        })
      })
      cluster.controller.create('t', [[1, 2]])
      await cluster.finish(stopped, 'stop')
      await cluster.finish(logs.close(), 'close')
      await cluster.pass(2_000)
      expect(clock.pendingTimers, `${steps}`).toBe(0)
    }
  })

  it('a leader that is handing over to a follower with more records accepts no appends', async () => {
    const cluster = await created(26)
    const { controller } = cluster
    await cluster.finish(cluster.node(1).stop(), 'stop')
    await cluster.until(() => cluster.node(2).find('t')!.isLeader, 'a new leader')
    await cluster.finish(cluster.node(2).produce('t', ['a']), 'append')
    for (const id of [3, 2]) await cluster.finish(cluster.node(id).stop(), 'stop')
    controller.change('t', 0, { leaderId: 1, inSyncReplicas: [1], recovering: true })
    await cluster.finish(cluster.node(1).start(), 'start')
    await cluster.pass(10_000)
    await cluster.finish(cluster.node(2).start(), 'start')
    cluster.latencyMs = 100
    let isYielding = false
    cluster.node(1).logger.onLine = (_, message) => {
      isYielding ||= message === 'ISR change proposed'
    }
    await cluster.until(() => isYielding, 'the other one is to lead')
    const late = cluster.node(1).produce('t', ['b'])
    expect(cluster.node(1).find('t')!.log.logEndOffset).toBe(0)
    expect((await late).errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    await cluster.until(() => cluster.isInSync('t'), 'both are in sync')
    expect(cluster.node(1).find('t')!.log.logEndOffset).toBe(1)
  })

  it('a leader accepts no appends once the controller has answered that another one leads', async () => {
    const cluster = await created(27)
    const { controller } = cluster
    const { alterPartition } = controller
    controller.alterPartition = (...request) => {
      const [altered] = alterPartition.apply(controller, request)
      controller.change('t', 0, { leaderId: 2 })
      return [{ ...altered!, errorCode: ErrorCode.NEW_LEADER_ELECTED, leaderId: 2 }]
    }
    cluster.metadataDelayMs = 1_000_000
    cluster.cut.add('3>1')
    const logged = (text: string) =>
      cluster.node(1).logger.lines.some((line) => line.includes(text))
    await cluster.until(() => logged('led to a new leader'), 'the leader is told')
    expect(logged('rejected an ISR')).toBe(false)
    const partition = cluster.node(1).find('t')!
    expect(partition.isLeader).toBe(true)
    void cluster.node(1).produce('t', ['a'])
    expect(partition.log.logEndOffset).toBe(0)
  })

  it('a leader does not warn if a topic is deleted before its ISR change arrives', async () => {
    const cluster = await created(28)
    const { controller } = cluster
    const { alterPartition } = controller
    let responses = 0
    controller.alterPartition = (...request) => {
      const [altered] = alterPartition.apply(controller, request)
      responses++
      return [{ ...altered!, errorCode: ErrorCode.UNKNOWN_TOPIC_ID }]
    }
    cluster.metadataDelayMs = 1_000_000
    cluster.cut.add('3>1')
    await cluster.until(() => responses > 0, 'the leader proposes an ISR')
    await cluster.pass(10_000)
    expect(responses).toBe(1)
    const { lines } = cluster.node(1).logger
    expect(lines.filter((line) => line.includes('rejected an ISR'))).toEqual([])
  })

  it('brokers that are unknown to the controller, or have an outdated epoch, cannot fetch', async () => {
    const cluster = await created(14)
    const { brokerEpoch } = cluster.controller.store.current.brokers.get(2)!
    const topics = [
      {
        topicId: cluster.controller.topic('t').topicId,
        partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }],
      },
    ]
    const send = async (replicaId: number, replicaEpoch: number) => {
      const request = {
        replicaState: { replicaId, replicaEpoch },
        maxWaitMs: 0,
        minBytes: 0,
        topics,
      }
      const response = cluster.node(1).respond(request, cluster.node(1).nextConnection())
      return (await cluster.finish(response, 'answer')).errorCode
    }
    expect(await send(2, brokerEpoch)).toBe(ErrorCode.NONE)
    expect(await send(2, brokerEpoch - 1)).toBe(ErrorCode.STALE_BROKER_EPOCH)
    expect(await send(2, -1)).toBe(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    expect(await send(1, 100)).toBe(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    expect(await send(7, 100)).toBe(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
  })

  it.each([
    ['with fetch sessions', '1000'],
    ['without fetch sessions', '0'],
  ])(
    'a follower of thousands of partitions names a limited number at a time, %s',
    async (_, slots) => {
      const count = 1_200
      const settings = { 'max.incremental.fetch.session.cache.slots': slots }
      const cluster = await ReplicaCluster.start(15, 2, settings)
      const { sessions } = cluster.node(1).process
      const open = sessions.open.bind(sessions)
      let mostNamed = 0
      sessions.open = (request, ...others) => {
        // Those that a session has already are named in addition, with their new offsets.
        const named = request.topics
          .flatMap(({ partitions }) => partitions)
          .filter(({ fetchOffset }) => slots === '0' || fetchOffset === 0)
        mostNamed = Math.max(mostNamed, named.length)
        return open(request, ...others)
      }
      cluster.controller.create('t', Array(count).fill([1, 2]))
      await cluster.until(() => cluster.node(1).find('t', count - 1)?.isLeader === true, 'led')
      for (const index of [0, count - 1]) {
        const append = cluster.node(1).produce('t', ['value'], index)
        expect((await cluster.finish(append, 'acknowledged')).errorCode).toBe(ErrorCode.NONE)
      }
      expect(mostNamed).toBe(1_000)
      // All at once, so that more partitions have new offsets than a request may add. The leader
      // must not send anything twice.
      const appends = Array.from({ length: count }, (_, index) =>
        cluster.node(1).produce('t', ['value'], index),
      )
      await cluster.finish(Promise.all(appends), 'all acknowledged')
      // Until a summary would have been written.
      await cluster.pass(2_000)
      const { lines } = cluster.node(2).logger
      expect(lines.filter((line) => line.includes('could not be fetched'))).toEqual([])
    },
  )

  it('deleted keys do not return with a replica that was away while compaction removed everything else', async () => {
    const configs = {
      'cleanup.policy': 'compact',
      'segment.bytes': '100',
      'delete.retention.ms': '0',
    }
    const cluster = await created(26, { ...configs, 'min.cleanable.dirty.ratio': '0' })
    const [first, away] = [cluster.node(1), cluster.node(3)]
    const put = async (key: string, value: string | null) => {
      const append = first.produceBatch('t', batchOf([], { records: keyed([[key, value]]) }))
      expect((await cluster.finish(append, 'append')).errorCode).toBe(ErrorCode.NONE)
    }
    const compact = async () => {
      for (const node of cluster.nodes) {
        if (!node.isUp) continue
        while (await cluster.finish(node.process.logs.cleanOne(), 'compact'));
      }
    }
    await put('deleted', 'value')
    await put('other', 'value')
    await cluster.until(() => cluster.isInSync('t'), 'all have it')
    away.crash('process')
    await put('deleted', null)
    for (let round = 0; round < 3; round++) {
      await put('other', `${round}`)
      await put('another', `${round}`)
      await compact()
    }
    await cluster.finish(away.start(), 'start')
    await cluster.until(() => cluster.isInSync('t'), 'it is back', 120_000)
    const newest = new Map<string | undefined, string | undefined>()
    const records = await cluster.finish(recordsIn(away.find('t')!.log), 'read')
    for (const { key, value } of records) newest.set(key, value)
    expect(newest.get('deleted')).toBeUndefined()

    // One compaction removes the value, the next writes the horizon, and the last finds it passed.
    for (let round = 0; round < 3; round++) {
      await put('other', 'last')
      await compact()
      await cluster.pass(2_000)
    }
    for (const node of cluster.nodes) {
      const left = await cluster.finish(recordsIn(node.find('t')!.log), 'read')
      expect(left.map(({ key }) => key)).not.toContain('deleted')
    }
  })

  it('idle followers fetch only twice a second', async () => {
    const cluster = await created(15)
    const requested = await fetchesIn10s(cluster)
    expect(requested).toBeGreaterThanOrEqual(38)
    expect(requested).toBeLessThanOrEqual(42)
  })

  it('acknowledged records survive a power cut of all brokers at once', async () => {
    const cluster = await created(7, MIN_TWO)
    const { errorCode } = await cluster.finish(
      cluster.node(1).produce('t', ['a', 'b', 'c']),
      'append',
    )
    expect(errorCode).toBe(ErrorCode.NONE)
    for (const node of cluster.nodes) node.crash('power')
    for (const node of cluster.nodes) await cluster.finish(node.start(), 'start')
    await cluster.until(() => cluster.isInSync('t'), 'all are back', 120_000)
    for (const node of cluster.nodes) expect(node.find('t')!.log.logEndOffset).toBe(3)
  })
})
