import { describe, expect, it, vi } from 'vitest'
import {
  type ControlPeer,
  decodeControlResponse,
  ErrorCode,
  encodeControlResponse,
} from '#protocol'
import { OffsetTable } from '../../../../src/broker/metrics/offset-table.ts'
import { Backlogs } from '../../../../src/broker/replica/backlog/backlogs.ts'
import { NOTHING_UNREAD } from '../../../../src/broker/replica/backlog/unread-times.ts'
import { NetworkError } from '../../../../src/env/env.ts'
import { pause } from '../../../../src/env/pause.ts'
import { buildMarker } from '../../../../src/records/transaction-marker.ts'
import { turns } from '../../manual-clock.ts'
import { watch } from '../../watch.ts'
import { BROKER_ID, batchOf, World } from '../replica/world.ts'

/** A broker with the topic `t`, of one partition. */
async function lagging(configs: Record<string, string> = {}) {
  const world = await World.with({})
  await world.create('t', 1, configs)
  const { clock, metadata, replicas } = world
  const peer = () => {
    throw new NetworkError('ECONNREFUSED', 'nobody is there')
  }
  const backlogs = new Backlogs({ clock, metadata, replicas, brokerId: BROKER_ID, peer })
  const { log } = world.partition('t')
  const store = async (batch: Buffer, origin: 'client' | 'coordinator' = 'client') => {
    expect(log.append(batch, origin, 0).errorCode).toBe(ErrorCode.NONE)
    await turns()
  }
  const backlogAt = (...offsets: number[]) =>
    backlogs.of({
      topics: offsets.map(() => 't'),
      partitions: offsets.map(() => 0),
      offsets,
      sinceMs: [],
      readers: [],
    })
  return {
    world,
    log,
    backlogAt,
    timesAt: async (...offsets: number[]) => (await backlogAt(...offsets)).timestampsMs,
    write: (...times: number[]) =>
      world.append('t', 0, ...times.map((timestampMs) => batchOf(['v'], { timestampMs }))),
    writeInTransaction: (producerId: number, timestampMs: number) => {
      const producer = { producerId, producerEpoch: 0, baseSequence: 0, transactional: true }
      return store(batchOf(['v'], { timestampMs, ...producer }))
    },
    end: (producerId: number, committed: boolean) => {
      const marker = { producerId, producerEpoch: 0, committed, coordinatorEpoch: 0 }
      return store(buildMarker(marker, 1), 'coordinator')
    },
  }
}

describe('the time of the next unread record', () => {
  it('is that of the record at the offset, however long the topic was idle before', async () => {
    const { write, timesAt } = await lagging()
    await write(1_000, 9_000_000)
    expect(await timesAt(2, 0, 1, 7)).toEqual([NOTHING_UNREAD, 1_000, 9_000_000, NOTHING_UNREAD])
  })

  it('skips markers and aborted records, also of a transaction that was open', async () => {
    const { write, writeInTransaction, end, timesAt } = await lagging()
    await writeInTransaction(1, 10_000)
    await end(1, true)
    expect(await timesAt(0, 1)).toEqual([10_000, NOTHING_UNREAD])
    await writeInTransaction(2, 20_000)
    expect(await timesAt(1)).toEqual([20_000])
    await end(2, false)
    expect(await timesAt(1)).toEqual([NOTHING_UNREAD])
    await write(30_000)
    expect(await timesAt(1)).toEqual([30_000])
  })

  it('skips deleted records, and finds those of later segments', async () => {
    const { world, log, write, timesAt } = await lagging({ 'segment.ms': '1000' })
    for (const timestampMs of [10_000, 20_000, 30_000]) await write(timestampMs)
    expect(log.segmentCount).toBe(3)
    expect(await timesAt(0, 1, 2)).toEqual([10_000, 20_000, 30_000])
    await world.partition('t').leaderState.deleteRecordsBefore(2)
    expect(await timesAt(0)).toEqual([30_000])
    await world.partition('t').leaderState.deleteRecordsBefore(3)
    expect(await timesAt(0)).toEqual([NOTHING_UNREAD])
  })

  it('is unknown for records without a timestamp, and if the leader does not answer', async () => {
    const { world, write, timesAt, backlogAt } = await lagging()
    await write(-1)
    expect(await timesAt(0)).toEqual([Number.NaN])
    const elsewhere = { leaderId: 2, replicas: [BROKER_ID, 2], inSyncReplicas: [2] }
    const partition = { topicId: world.idOf('t'), partitionIndex: 0 }
    world.commit({ type: 'PartitionChangeRecord', ...partition, ...elsewhere })
    expect(await backlogAt(0)).toMatchObject({
      highWatermarks: [Number.NaN],
      timestampsMs: [Number.NaN],
    })
  })

  it('takes a few reads for many groups, and none while they stand still', async () => {
    const { world, log, write, timesAt } = await lagging()
    const offsets = Array.from({ length: 500 }, (_, offset) => offset)
    await write(...offsets.map((offset) => offset * 10))
    const reads = vi.spyOn(log.lookups, 'timeOfNextBatch')
    const times = await timesAt(...offsets)
    const errorsMs = times.map((timeMs, offset) => Math.abs(timeMs - offset * 10))
    expect(Math.max(...errorsMs)).toBeLessThanOrEqual(1_000)
    expect(reads.mock.calls.length).toBeLessThan(12)
    reads.mockClear()
    for (let minute = 0; minute < 6; minute++) {
      world.clock.advance(60_000)
      expect(await timesAt(...offsets)).toEqual(times)
    }
    expect(reads).not.toHaveBeenCalled()
  })

  it('is given up, but not the end offset, for as long as a read hangs', async () => {
    const { world, log, write, backlogAt, timesAt } = await lagging()
    await write(1_000)
    let release = () => {}
    const hanging = new Promise<undefined>((resolve) => {
      release = () => resolve(undefined)
    })
    vi.spyOn(log.lookups, 'timeOfNextBatch').mockReturnValueOnce(hanging)
    const backlog = backlogAt(0)
    await turns()
    world.clock.advance(2_000)
    expect(await backlog).toMatchObject({ highWatermarks: [1], timestampsMs: [Number.NaN] })
    expect(await timesAt(0)).toEqual([Number.NaN])
    release()
    await turns()
    expect(await timesAt(0)).toEqual([1_000])
  })
})

it('the lag in seconds of a topic is the largest that is known, and never negative', () => {
  const table = new OffsetTable()
  const timesByTopic = {
    behind: [Number.NaN, 40_000, 70_000, NOTHING_UNREAD],
    idle: [NOTHING_UNREAD],
    future: [500_000],
    unknown: [Number.NaN],
    partlyUnknown: [Number.NaN, NOTHING_UNREAD],
  }
  for (const [topic, times] of Object.entries(timesByTopic)) {
    for (const partition of times.keys()) table.add(topic, partition, 0)
    table.endTopic('g', topic)
  }
  const backlog = {
    offsets: [],
    highWatermarks: [],
    areExact: [],
    timestampsMs: Object.values(timesByTopic).flat(),
  }
  const samples = [...table.maxima(table.columns(backlog, 100_000).seconds, [])]
  expect(samples.map(({ labels, value }) => [labels?.['topic'], value])).toEqual([
    ['behind', 60],
    ['idle', 0],
    ['future', 0],
  ])
})

it('only the first scrape waits for a leader that is cut off, and it is asked again once it answers', async () => {
  const world = await World.with({ t: 1 })
  world.assignReplicas('t', 0, [2])
  world.moveLeader('t', 0, 2)
  const { clock, metadata, replicas } = world
  let isCutOff = true
  const control: ControlPeer['control'] = async (_, timeoutMs) => {
    if (!isCutOff)
      return decodeControlResponse(encodeControlResponse({ backlog: { highWatermarks: [7] } }))
    await pause(clock, timeoutMs)
    throw new NetworkError('ETIMEDOUT', 'no answer')
  }
  const peer = () => ({ control })
  const backlogs = new Backlogs({ clock, metadata, replicas, brokerId: BROKER_ID, peer })
  const endAfter = async (ms: number) => {
    const positions = { topics: ['t'], partitions: [0], offsets: [0], sinceMs: [], readers: ['r'] }
    const backlog = watch(backlogs.of(positions))
    await turns()
    await clock.advance(ms)
    return backlog.value?.highWatermarks[0]
  }
  expect(await endAfter(4_000)).toBeNaN()
  expect(await endAfter(100)).toBeNaN()
  isCutOff = false
  await clock.advance(2_000)
  expect(await endAfter(0)).toBe(7)
})
