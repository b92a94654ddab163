import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { buildBatch } from '../../src/records/build.ts'
import { EPOCH_MS } from './clock.ts'
import { type Machines, ORDERS, TRANSACTIONS, threeNodes } from './machines.ts'
import { segmentsOn, valuesIn } from './replica-contents.ts'

const ALL = [0, 1, 2]
const HOUR_MS = 3_600_000
const SETTINGS = {
  'ottla.unclean.recovery.timeout.ms': '1000',
  'auto.leader.rebalance.enable': 'false',
  'log.retention.check.interval.ms': '200',
  'log.cleaner.backoff.ms': '200',
  'producer.id.expiration.check.interval.ms': '200',
  'offsets.retention.check.interval.ms': '200',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'transaction.remove.expired.transaction.cleanup.interval.ms': '200',
}
const FOR_AN_HOUR = { 'retention.ms': String(HOUR_MS), 'segment.bytes': '100' }
const COMPACTED = {
  'cleanup.policy': 'compact',
  'segment.bytes': '100',
  'min.cleanable.dirty.ratio': '0',
}
const DIFFERS = 'the clock of a node differs'

/** Node 0 leads. */
const cluster = (configs: Record<string, string>, more = {}) =>
  threeNodes({ voters: 3, replicas: ALL, configs, settings: SETTINGS, ...more })
const logOn = (run: Machines, id: number) => run.node(id).replicaOf(ORDERS)!.log
const starts = (run: Machines) => ALL.map((id) => logOn(run, id).logStartOffset)
const stored = (run: Machines, id: number) =>
  segmentsOn(run.node(id), /orders-0\//)
    .flatMap(valuesIn)
    .join('')
const linesOn = (run: Machines, id: number, text: string) =>
  run.node(id).logger.lines.filter((line) => line.includes(text))

/** Writes records with the true time. `a=1` has a key, and `a=` is a tombstone. */
async function write(run: Machines, words: string, more = {}): Promise<void> {
  for (const [key, value = key] of words.split(' ').map((word) => word.split('='))) {
    await run.read()
    const records = [{ key: Buffer.from(key!), value: value ? Buffer.from(`<<${value}>>`) : null }]
    const batch = buildBatch({
      records,
      timestampMs: EPOCH_MS + Math.floor(run.world.nowMs),
      ...more,
    })
    expect((await run.finish(run.client.produce(ORDERS, -1, batch))).errorCode).toBe(ErrorCode.NONE)
  }
}

async function restart(run: Machines, meanwhile = () => {}): Promise<void> {
  for (const id of [2, 1, 0]) await run.stop(id)
  meanwhile()
  await run.start(...ALL)
  await run.whole()
  await run.pass(2_000)
}

describe('a follower whose clock is ahead', () => {
  it('deletes nothing, also not at the next restart of the cluster', async () => {
    const run = await cluster(FOR_AN_HOUR)
    await write(run, 'a b')
    run.node(2).stepClock(2 * HOUR_MS)
    await run.pass(2_000)
    expect(stored(run, 2)).toBe('ab')
    await restart(run, () => run.node(2).correctClock())
    expect([starts(run), await run.read()]).toEqual([[0, 0, 0], 'ab'])
  })

  it('keeps the local copies of a tiered topic', async () => {
    const configs = {
      'remote.storage.enable': 'true',
      'segment.bytes': '100',
      'local.retention.ms': String(HOUR_MS),
    }
    const run = await cluster(configs, { isTiered: true })
    await write(run, 'a b c')
    await run.until(() => (run.node(0).replicaOf(ORDERS)!.remoteLog!.endOffset ?? 0) >= 2)
    run.node(2).stepClock(2 * HOUR_MS)
    await run.pass(3_000)
    expect(stored(run, 2)).toBe('abc')
    for (const id of [0, 1]) run.node(id).stepClock(2 * HOUR_MS)
    await run.until(() => logOn(run, 2).localLogStartOffset >= 2)
  })

  it('obeys min.compaction.lag.ms by the clock of its leader', async () => {
    const run = await cluster({ ...COMPACTED, 'min.compaction.lag.ms': String(HOUR_MS) })
    await write(run, 'a=1 a=2 b=3')
    run.node(2).stepClock(2 * HOUR_MS)
    await run.pass(2_000)
    expect(stored(run, 2)).toBe('123')
    for (const id of [0, 1]) run.node(id).stepClock(2 * HOUR_MS)
    await run.until(() => stored(run, 2) === '23')
  })

  it('keeps tombstones until they expire by the clock of its leader', async () => {
    const run = await cluster({ ...COMPACTED, 'delete.retention.ms': String(HOUR_MS) })
    const dropped = async () => {
      for (let round = 0; round < 4; round++) {
        await write(run, 'z=0')
        await run.pass(1_000)
      }
      return ALL.map((id) => logOn(run, id).compaction.bounds.current.droppedOffset > 0)
    }
    await write(run, 'a=1 a=')
    await dropped()
    run.node(2).stepClock(2 * HOUR_MS)
    expect(await dropped()).toEqual([false, false, false])
    for (const id of [0, 1]) run.node(id).stepClock(2 * HOUR_MS)
    expect(await dropped()).toEqual([true, true, true])
  })

  it('remembers producers, whose retries it may get as the next leader', async () => {
    const run = await cluster({})
    await write(run, 'a', { producerId: 7, producerEpoch: 0, baseSequence: 0 })
    run.node(2).stepClock(48 * HOUR_MS)
    await run.pass(2_000)
    expect(logOn(run, 2).producerCount).toBe(1)
    for (const id of [0, 1]) run.node(id).stepClock(48 * HOUR_MS)
    await run.until(() => logOn(run, 2).producerCount === 0)
  })
})

it('a follower obeys a leader that has no limit of size yet, and then repeats its deletion', async () => {
  const run = await cluster({ 'segment.bytes': '100' })
  await write(run, 'a b c')
  // Node 0 does not apply retention, as if its next check were minutes away.
  const leader = logOn(run, 0)
  leader.applyRetention = async () => 0
  await run.finish(run.client.configure('topic', ORDERS.topic, { 'retention.bytes': '1' }))
  await run.pass(2_000)
  expect(starts(run)).toEqual([0, 0, 0])
  Reflect.deleteProperty(leader, 'applyRetention')
  await run.until(() => ALL.every((id) => stored(run, id) === 'c'))
})

describe('a leader whose clock is ahead', () => {
  it.each([
    ['a topic', FOR_AN_HOUR, {}],
    [
      'a tiered topic',
      { ...FOR_AN_HOUR, 'remote.storage.enable': 'true', 'local.retention.ms': '1' },
      { isTiered: true },
    ],
  ])('deletes nothing of %s until a majority agrees, and says so', async (_, configs, more) => {
    const run = await cluster(configs, more)
    await write(run, 'a b')
    await run.pass(2_000)
    run.node(0).stepClock(2 * HOUR_MS)
    await run.pass(3_000)
    expect(starts(run)).toEqual([0, 0, 0])
    expect(linesOn(run, 0, DIFFERS)).toEqual([
      expect.stringContaining('"nodeId":0,"aheadSeconds":7200'),
    ])
    expect(run.node(0).context!.settingsWatch!.wrongClocks).toMatchObject([{ nodeId: 0 }])
    for (const id of [1, 2]) run.node(id).stepClock(2 * HOUR_MS)
    await run.until(
      () => ALL.every((id) => stored(run, id) === '') && String(starts(run)) === '2,2,2',
    )
    expect(linesOn(run, 0, 'agree again')).toHaveLength(1)
  })

  it('deletes nothing if it starts with that clock, or the others are down', async () => {
    const run = await cluster(FOR_AN_HOUR, { minInSync: 1 })
    // The others miss the records, or whichever is in service first would lead after the restart.
    for (const id of [2, 1]) await run.stop(id)
    await write(run, 'a b')
    await restart(run, () => run.node(0).stepClock(2 * HOUR_MS))
    expect(run.node(0).replicaOf(ORDERS)!.isLeader).toBe(true)
    run.cutPower(1, 2)
    await run.pass(20_000)
    expect(stored(run, 0)).toBe('ab')
  })

  it('still deletes by size', async () => {
    const run = await cluster({ ...FOR_AN_HOUR, 'retention.bytes': '1' })
    run.node(0).stepClock(2 * HOUR_MS)
    await write(run, 'a b c')
    await run.until(() => String(starts(run)) === '2,2,2')
  })

  it('keeps the offsets of groups', async () => {
    const run = await cluster({})
    const committer = { group: 'g', generation: -1, memberId: '' }
    const client = run.clientOf({ topic: '__consumer_offsets', index: 0 })
    await run.finish(client.findCoordinator('g'))
    while ((await run.finish(client.commit(committer, ORDERS, 5))) !== ErrorCode.NONE)
      await run.pass(100)
    const committed = async () => (await run.finish(client.committed('g', ORDERS))).offset
    const [coordinator, ...others] = run.nodes.toSorted((one) =>
      one.replicaOf({ topic: '__consumer_offsets', index: 0 })?.isLeader ? -1 : 1,
    )
    coordinator!.stepClock(8 * 24 * HOUR_MS)
    await run.pass(2_000)
    expect(await committed()).toBe(5)
    for (const node of others) node.stepClock(8 * 24 * HOUR_MS)
    await run.pass(7_000)
    expect(await committed()).toBe(-1)
  })

  it('keeps transactional ids', async () => {
    const run = await cluster({})
    const client = run.clientOf(TRANSACTIONS)
    await run.finish(client.send('FindCoordinator', 2, { key: 't', keyType: 1 }))
    const producerId = async (): Promise<number> => {
      const request = { transactionalId: 't', transactionTimeoutMs: 60_000 }
      const response = await run.finish(client.send('InitProducerId', 1, request))
      if (response.errorCode === ErrorCode.NONE) return response.producerId
      return run.pass(100).then(producerId)
    }
    const first = await producerId()
    run.nodes.find((node) => node.replicaOf(TRANSACTIONS)?.isLeader)!.stepClock(8 * 24 * HOUR_MS)
    await run.pass(2_000)
    expect(await producerId()).toBe(first)
    for (const node of run.nodes) node.stepClock(24 * 24 * HOUR_MS)
    for (const node of run.nodes)
      if (node.replicaOf(TRANSACTIONS)?.isLeader) node.stepClock(-8 * 24 * HOUR_MS)
    await run.pass(7_000)
    expect(await producerId()).not.toBe(first)
  })
})

it('a leader whose clock is behind shortens the life of no tombstone', async () => {
  const run = await cluster({
    ...COMPACTED,
    'delete.retention.ms': String(HOUR_MS),
    'message.timestamp.after.max.ms': String(3 * HOUR_MS),
  })
  const dropped = async () => {
    for (let round = 0; round < 4; round++) {
      await write(run, 'z=0')
      await run.pass(1_000)
    }
    return logOn(run, 0).compaction.bounds.current.droppedOffset > 0
  }
  run.node(0).stepClock(-2 * HOUR_MS)
  await run.pass(2_000)
  await write(run, 'a=1 a=')
  await dropped()
  run.node(0).correctClock()
  expect(await dropped()).toBe(false)
  for (const id of ALL) run.node(id).stepClock(2 * HOUR_MS)
  expect(await dropped()).toBe(true)
})

it('a follower keeps new records below the start of a history that it has given up', async () => {
  const configs = { 'segment.bytes': '100', 'unclean.leader.election.enable': 'true' }
  const run = await cluster(configs, { voters: 1, minInSync: 1, replicas: [1, 2] })
  const restore = run.copyDisk(1)
  await write(run, 'a b c')
  await run.finish(run.client.deleteRecords(ORDERS, 3))
  run.isolate(2)
  await run.until(() => run.node(1).replicaOf(ORDERS)!.inSyncReplicas.length === 1)
  run.cutPower(1)
  restore()
  await run.start(1)
  await write(run, 'w x y z')
  run.internet.unblock()
  await run.until(() => logOn(run, 2).logEndOffset === 4)
  await run.pass(2_000)
  expect(stored(run, 2)).toBe('wxyz')
})

it.each([
  ['all jump together', [2, 2, 2], 0],
  ['one follower is behind', [2, 2, 0], 1],
  ['the leader is behind', [2, 9, 9], 1],
  ['they differ by seconds', [2.01, 2, 2], 0],
])('records expire if %s', async (_, hours, warnings) => {
  const run = await cluster(FOR_AN_HOUR)
  await write(run, 'a b')
  for (const id of ALL) run.node(id).stepClock(hours[id]! * HOUR_MS)
  await run.until(() => ALL.every((id) => stored(run, id) === ''))
  expect(linesOn(run, 0, DIFFERS)).toHaveLength(warnings)
})

describe('a leader on an old disk, whose follower has deleted more,', () => {
  async function goBack(remove: (run: Machines) => Promise<unknown>): Promise<Machines> {
    const run = await cluster({ 'segment.bytes': '100' })
    await write(run, 'a b c')
    let restores: (() => void)[] = []
    await restart(run, () => {
      restores = [0, 1].map((id) => run.copyDisk(id))
    })
    // Any whole copy may lead after a restart, and node 2 must be a follower.
    const request = { electionType: 0, topicPartitions: null, timeoutMs: 10_000 }
    await run.finish(run.client.send('ElectLeaders', 2, request))
    await run.until(() => run.node(0).replicaOf(ORDERS)!.isLeader)
    await remove(run)
    await restart(run, () => {
      for (const restore of restores) restore()
    })
    return run
  }

  /** Either node with an old disk may lead. */
  const linesOfOld = (run: Machines, text: string) => [0, 1].flatMap((id) => linesOn(run, id, text))

  it('deletes what a user has deleted', async () => {
    const run = await goBack((run) => run.finish(run.client.deleteRecords(ORDERS, 2)))
    expect([starts(run), await run.read()]).toEqual([[2, 2, 2], 'c'])
    expect(linesOfOld(run, 'that a former leader has deleted')).toHaveLength(1)
    expect(linesOfOld(run, 'this leader keeps')).toEqual([])
  })

  it('keeps what that follower has deleted by itself, as one of 0.6.0 does, and says so', async () => {
    const run = await goBack((run) => run.finish(logOn(run, 2).advanceLogStart(2)))
    expect([starts(run), await run.read()]).toEqual([[0, 0, 2], 'abc'])
    expect(linesOfOld(run, 'this leader keeps')).toEqual([
      expect.stringContaining('"brokerIds":[2]'),
    ])
  })

  it('keeps what a leader has deleted while it was cut off', async () => {
    const run = await cluster({ 'segment.bytes': '100' })
    await write(run, 'a b c')
    run.isolate(0)
    await run.until(() => ALL.some((id) => id > 0 && run.node(id).replicaOf(ORDERS)!.isLeader))
    await run.finish(logOn(run, 0).advanceLogStart(2))
    run.cutPower(...ALL)
    run.internet.unblock()
    await run.start(...ALL)
    await run.whole()
    expect(starts(run).slice(1)).toEqual([0, 0])
  })
})
