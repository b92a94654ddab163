import { describe, expect, it, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { groupRecordCodec } from '../../../../src/broker/group/group-records.ts'
import { InternalTopicStore } from '../../../../src/broker/replica/internal-topic-store.ts'
import { PendingAppend } from '../../../../src/broker/replica/produce/pending-appends.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { recompress } from '../../../../src/records/decompress.ts'
import { codeOf } from '../../code-of.ts'
import { turns } from '../../manual-clock.ts'
import { watch } from '../../watch.ts'
import { GatedDisk } from './gated-disk.ts'
import { World } from './world.ts'

const TOPIC = '__consumer_offsets'

function record(key: string, value: string | null) {
  return { key: Buffer.from(key), value: value === null ? null : Buffer.from(value) }
}

async function opened(disk = new GatedDisk(), partitions = 1) {
  const world = await World.with({ [TOPIC]: partitions }, { disk })
  const store = new InternalTopicStore(TOPIC, world.replicas, world.clock)
  return { world, store, disk }
}

async function loaded(store: InternalTopicStore, index = 0, leaderEpoch = 0) {
  const records: [string, string | null, number][] = []
  await store.load(index, leaderEpoch, ({ key, value }, timestampMs) => {
    records.push([key.toString(), value?.toString() ?? null, timestampMs])
  })
  return records
}

class Ignored extends PendingAppend {
  override settle(): void {}
}

describe('InternalTopicStore', () => {
  it('loads what was appended, in order, including tombstones and timestamps', async () => {
    const { world, store } = await opened()
    const first = world.clock.now()
    await store.append(0, 0, [record('a', '1'), record('b', '2')])
    await world.clock.advance(5)
    await store.append(0, 0, [record('a', null)])
    expect(await loaded(store)).toEqual([
      ['a', '1', first],
      ['b', '2', first],
      ['a', null, first + 5],
    ])
  })

  it('resolves appends when they are synced, in the order of the calls', async () => {
    const { store, disk } = await opened()
    disk.holdSyncs = true
    const done: number[] = []
    const appends = [1, 2, 3].map((number) =>
      store.append(0, 0, [record('k', `${number}`)]).then(() => done.push(number)),
    )
    await turns()
    expect(done).toEqual([])
    disk.release()
    await Promise.all(appends)
    expect(done).toEqual([1, 2, 3])
  })

  it('refuses another leader epoch, a partition led elsewhere and an unknown topic', async () => {
    const { world, store } = await opened()
    const append = (epoch: number) => codeOf(store.append(0, epoch, [record('a', '1')]))
    expect(await append(1)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    expect(await codeOf(store.append(9, 0, [record('a', '1')]))).toBe(
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    )
    world.moveLeader(TOPIC, 0, 2)
    expect(await append(0)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    expect(await append(1)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    const missing = new InternalTopicStore('__transaction_state', world.replicas, world.clock)
    expect(await codeOf(missing.append(0, 0, [record('a', '1')]))).toBe(
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    )
  })

  it('rejects waiting appends when leadership is lost or the disk fails', async () => {
    const lost = await opened()
    lost.disk.holdSyncs = true
    const waiting = codeOf(lost.store.append(0, 0, [record('a', '1')]))
    await turns()
    lost.world.moveLeader(TOPIC, 0, 2)
    expect(await waiting).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)

    const failing = await opened()
    failing.disk.failSyncs = true
    expect(await codeOf(failing.store.append(0, 0, [record('a', '1')]))).toBe(
      ErrorCode.KAFKA_STORAGE_ERROR,
    )
  })

  it('accepts appends although min.insync.replicas exceeds the number of replicas', async () => {
    const disk = new GatedDisk()
    const config = { 'min.insync.replicas': '2' }
    const world = await World.with({ [TOPIC]: 1 }, { disk, config })
    const store = new InternalTopicStore(TOPIC, world.replicas, world.clock)
    await store.append(0, 0, [record('a', '1')])
    expect(await loaded(store)).toHaveLength(1)
  })

  it('loads only in its leader epoch, and skips deleted records', async () => {
    const { world, store } = await opened()
    await store.append(0, 0, [record('a', '1'), record('b', '2')])
    await world.partition(TOPIC).leaderState.deleteRecordsBefore(1)
    expect(await loaded(store)).toMatchObject([['b', '2', expect.any(Number)]])
    expect(await codeOf(loaded(store, 0, 3))).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  })

  it('waits for a partition that is still being opened', async () => {
    const { world } = await opened()
    const late = new InternalTopicStore('__transaction_state', world.replicas, world.clock)
    world.commit(...world.topicRecords('__transaction_state', 1))
    expect(await loaded(late)).toEqual([])
  })

  it('loads large logs in slices, and stops when the epoch changes', async () => {
    const { world, store } = await opened()
    for (let batch = 0; batch < 50; batch++) {
      await store.append(
        0,
        0,
        Array.from({ length: 20 }, (_, index) => record(`${batch}-${index}`, 'v'.repeat(600))),
      )
    }
    let others = 0
    const records: string[] = []
    const load = store.load(0, 0, ({ key }) => {
      records.push(key.toString())
      if (records.length === 10) setImmediate(() => others++)
      if (records.length === 500) world.clock.pause(6)
    })
    await load
    expect(records).toHaveLength(1000)
    expect(records.at(-1)).toBe('49-19')
    expect(others).toBe(1)

    let seen = 0
    const cut = codeOf(
      store.load(0, 0, () => {
        if (++seen === 100) {
          world.moveLeader(TOPIC, 0, 2)
          world.clock.pause(6)
        }
      }),
    )
    expect(await cut).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    expect(seen).toBeLessThan(1000)
  })

  it('loads small partitions first, and all within one time slice per turn', async () => {
    const counts = [40, 40, 40, 40, 40, 40, 10]
    const { world, store } = await opened(new GatedDisk(), counts.length)
    for (const [index, length] of counts.entries()) {
      const append = () => store.append(index, 0, [record('k', 'v'.repeat(60_000))])
      await Promise.all(Array.from({ length }, append))
    }
    let [seen, seenInTurn, mostInTurn] = [0, 0, 0]
    const visit = () => {
      seen++
      if (seenInTurn === 0) setImmediate(() => (seenInTurn = 0))
      mostInTurn = Math.max(mostInTurn, ++seenInTurn)
    }
    // Each record takes a millisecond.
    vi.spyOn(world.clock, 'monotonicMs').mockImplementation(() => seen)
    const readyMs = await Promise.all(
      counts.map((_, index) => store.load(index, 0, visit).then(() => seen)),
    )
    expect(mostInTurn).toBeLessThan(5)
    expect(readyMs.at(-1)).toBeLessThan(30)
    expect(readyMs.filter((ms) => ms < 0.75 * seen).length).toBeGreaterThan(3)
  })

  it('reads compressed batches and skips control batches', async () => {
    const { world, store } = await opened()
    const partition = world.partition(TOPIC)
    const packed = recompress(
      buildBatch({ records: [record('a', 'x'.repeat(100))], timestampMs: 7 }),
      1,
      6,
      { maxBytes: 1_000_000, maxRatio: 1000 },
    )
    const marker = Buffer.from('000000000000', 'hex')
    const control = buildBatch({
      records: [{ key: Buffer.from('00000001', 'hex'), value: marker }],
      timestampMs: 8,
      control: true,
      transactional: true,
      producerId: 5,
      producerEpoch: 0,
    })
    for (const batch of [packed, control]) {
      expect(partition.appendInternal(batch, 0, new Ignored())).toBe(ErrorCode.NONE)
    }
    await store.append(0, 0, [record('b', null)])
    const records = await loaded(store)
    expect(records.map(([key]) => key)).toEqual(['a', 'b'])
    expect(records[0]![2]).toBe(7)
  })

  it('loads groups that do not keep the read buffer alive', async () => {
    const { store } = await opened()
    const bytes = Buffer.alloc(100)
    const names = { memberId: 'm', groupInstanceId: null, clientId: 'c', clientHost: 'h' }
    const timeouts = { rebalanceTimeoutMs: 1, sessionTimeoutMs: 1 }
    const members = [{ subscription: bytes, assignment: bytes, ...names, ...timeouts }]
    const protocol = { protocolType: 'consumer', protocolName: 'range', leaderId: 'm' }
    const group = { generation: 1, stateTimestampMs: 0, members, ...protocol }
    await store.append(0, 0, [groupRecordCodec.encode({ type: 'group', groupId: 'g', group })])
    const kept: Buffer[] = []
    await store.load(0, 0, (stored) => {
      const read = groupRecordCodec.decode(stored)
      const member = read?.type === 'group' ? read.group?.members[0] : undefined
      if (member) kept.push(member.subscription, member.assignment)
    })
    expect(kept.map(({ buffer }) => buffer.byteLength)).toEqual([100, 100])
  })

  it('settles an append only after it has returned', async () => {
    const { store } = await opened()
    const outcome = watch(store.append(0, 0, [record('a', '1')]))
    expect(outcome.settled).toBe(false)
    await turns()
    expect(outcome.settled).toBe(true)
  })
})
