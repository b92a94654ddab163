import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { isControl, recordCountOf } from '../../../../src/records/batch.ts'
import { buildMarker } from '../../../../src/records/transaction-marker.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { CompactedLog, keyed, recordsIn } from './compacted-log.ts'
import { readAll, testEnv, until } from './harness.ts'

const HOUR_MS = 3_600_000
const EAGER = { 'min.cleanable.dirty.ratio': '0' }

/** A compacted log whose cleaner runs only when the test says so. */
async function started(overrides: Record<string, string>, disk = new SimulatedDisk({})) {
  const env = testEnv(disk)
  const configs = { 'delete.retention.ms': String(HOUR_MS), ...overrides }
  const compacted = new CompactedLog(env, configs, { 'log.cleaner.enable': 'false' })
  await compacted.start()
  const put = (key: string, value: string | null, timestampMs = env.clock.now()) => {
    compacted.append({ records: keyed([[key, value]]), timestampMs })
    return compacted.log.flush()
  }
  /** Lets time pass, runs the cleaner, and returns the records that are left. */
  const leftAfter = async (ms: number) => {
    env.clock.wallClockShiftMs += ms
    let isOver = false
    const cleaning = compacted.cleanAll().finally(() => {
      isOver = true
    })
    await until(() => {
      // The cleaner pauses between its steps.
      env.clock.advance(0)
      return isOver
    })
    await cleaning
    const records = await recordsIn(compacted.log)
    return records.flatMap(({ key, value }) => (key === 'filler' ? [] : `${key}=${value ?? null}`))
  }
  /** Like `leftAfter`, with a new sealed segment, which gives the cleaner a reason to run. */
  const compactedAfter = async (ms: number) => {
    await put('filler', '')
    await compacted.log.tiering.seal()
    return leftAfter(ms)
  }
  return { env, compacted, put, leftAfter, compactedAfter }
}

type Started = Awaited<ReturnType<typeof started>>

async function copy({ compacted: from }: Started, { compacted: to }: Started): Promise<void> {
  for (const { bytes, baseOffset } of await readAll(from.log)) {
    if (baseOffset < to.log.logEndOffset) continue
    expect(to.log.append(bytes, 'replication', 0).errorCode).toBe(ErrorCode.NONE)
  }
  await to.log.flush()
}

describe('a delete horizon that came with a copied batch', () => {
  it.each(['was away', 'has truncated its log'])(
    'does not count for a replica that %s',
    async (how) => {
      const [leader, follower] = [await started(EAGER), await started(EAGER)]
      await leader.put('a', '1')
      await copy(leader, follower)
      if (how === 'has truncated its log') {
        for (let round = 0; round < 2; round++) await follower.compactedAfter(0)
        await follower.compacted.log.truncateTo(1)
      }
      await leader.put('a', null)
      expect(await leader.compactedAfter(0)).toEqual(['a=null'])
      await copy(leader, follower)
      expect(await follower.leftAfter(0)).toEqual(['a=1', 'a=null'])
      expect(await follower.compactedAfter(2 * HOUR_MS)).toEqual(['a=null'])
      expect(await follower.compactedAfter(HOUR_MS - 1)).toEqual(['a=null'])
      expect(await follower.compactedAfter(1)).toEqual([])
    },
  )

  it('does not count for a marker whose records the replica still has', async () => {
    const [leader, follower] = [await started(EAGER), await started(EAGER)]
    const producer = { producerId: 1, producerEpoch: 0 }
    const timestampMs = leader.env.clock.now()
    const write = (baseSequence: number, committed: boolean) => {
      const batch = { records: keyed([['a', '1']]), timestampMs, baseSequence, ...producer }
      leader.compacted.append({ transactional: true, ...batch })
      const marker = buildMarker({ committed, coordinatorEpoch: 0, ...producer }, timestampMs)
      leader.compacted.log.append(marker, 'coordinator', 0)
      return leader.compacted.log.flush()
    }
    await write(0, false)
    await write(1, true)
    await copy(leader, follower)
    await follower.compacted.log.truncateTo(1)
    for (let round = 0; round < 2; round++) await leader.compactedAfter(0)
    await copy(leader, follower)
    const hasAbortAfter = async (ms: number) => {
      await follower.compactedAfter(ms)
      const batch = (await readAll(follower.compacted.log)).find((each) => each.baseOffset === 1)
      return batch !== undefined && isControl(batch.bytes, 0) && recordCountOf(batch.bytes, 0) > 0
    }
    // The first compaction removes the aborted record, and the second finds the marker without it.
    for (const ms of [2 * HOUR_MS, 0, HOUR_MS - 1]) expect(await hasAbortAfter(ms)).toBe(true)
    expect(await hasAbortAfter(1)).toBe(false)
  })
})

it("a user's topic keeps a commit marker without records for delete.retention.ms", async () => {
  const { env, compacted, put, compactedAfter } = await started(EAGER)
  const producer = { producerId: 1, producerEpoch: 0 }
  const timestampMs = env.clock.now()
  for (const baseSequence of [0, 1]) {
    const batch = { records: keyed([['a', '1']]), timestampMs, baseSequence, ...producer }
    compacted.append({ transactional: true, ...batch })
    const marker = buildMarker({ committed: true, coordinatorEpoch: 0, ...producer }, timestampMs)
    compacted.log.append(marker, 'coordinator', 0)
  }
  await put('b', '1')
  const hasFirstMarkerAfter = async (ms: number) => {
    await compactedAfter(ms)
    const batch = (await readAll(compacted.log)).find(({ baseOffset }) => baseOffset === 1)
    return batch !== undefined && recordCountOf(batch.bytes, 0) > 0
  }
  for (const ms of [0, 0, 0, HOUR_MS - 1]) expect(await hasFirstMarkerAfter(ms)).toBe(true)
  expect(await hasFirstMarkerAfter(1)).toBe(false)
})

it('a marker that ends a segment leaves an empty batch, but no control batch without a record', async () => {
  // A segment takes one batch, and no two are merged.
  const { env, compacted, compactedAfter } = await started({ ...EAGER, 'segment.bytes': '100' })
  const producer = { producerId: 1, producerEpoch: 0 }
  const timestampMs = env.clock.now()
  const marker = buildMarker({ committed: true, coordinatorEpoch: 0, ...producer }, timestampMs)
  compacted.log.append(marker, 'coordinator', 0)
  compacted.append({ records: keyed([['a', '1']]), timestampMs, baseSequence: 0, ...producer })
  for (const ms of [0, 0, HOUR_MS]) await compactedAfter(ms)
  const { bytes } = (await readAll(compacted.log)).find(({ baseOffset }) => baseOffset === 0)!
  expect([recordCountOf(bytes, 0), isControl(bytes, 0)]).toEqual([0, false])
})

describe('a tombstone', () => {
  it('gets its horizon when all replicas have compacted it, without further records', async () => {
    const { compacted, put, leftAfter, compactedAfter } = await started(EAGER)
    let cleanedByAll = 1
    compacted.log.attach({ ...compacted.log.owner, cleanedByAll: () => cleanedByAll })
    await put('a', '1')
    await put('a', null)
    for (const ms of [0, 2 * HOUR_MS]) expect(await compactedAfter(ms)).toEqual(['a=null'])
    cleanedByAll = 2
    expect(await leftAfter(2 * HOUR_MS)).toEqual(['a=null'])
    expect(await compactedAfter(HOUR_MS - 1)).toEqual(['a=null'])
    expect(await compactedAfter(1)).toEqual([])
  })

  it('outlives its values by delete.retention.ms also if their removal takes long', async () => {
    const { env, put, compactedAfter } = await started(EAGER)
    await put('a', '1')
    await put('a', null)
    env.disk.onOperation = () => {
      if (!env.disk.files().some((path) => path.endsWith('.cleaned'))) return
      env.disk.onOperation = () => undefined
      env.clock.advance(1_000)
    }
    for (const ms of [0, HOUR_MS - 1]) expect(await compactedAfter(ms)).toEqual(['a=null'])
    expect(await compactedAfter(1)).toEqual([])
  })
})

describe('an idle partition', () => {
  const LAG = { 'max.compaction.lag.ms': String(HOUR_MS), 'min.cleanable.dirty.ratio': '1' }

  it.each([
    ['of now', (nowMs: number) => nowMs, {}],
    ['that are missing', () => -1, { 'cleanup.policy': 'compact,delete' }],
    ['in the future', (nowMs: number) => 2 * nowMs, { 'min.compaction.lag.ms': '1000' }],
  ])('is compacted after max.compaction.lag.ms, with timestamps %s', async (_, timeOf, more) => {
    const ahead = { 'message.timestamp.after.max.ms': String(Number.MAX_SAFE_INTEGER) }
    const { env, compacted, put, leftAfter } = await started({ ...LAG, ...ahead, ...more })
    for (const value of ['1', '2']) await put('a', value, timeOf(env.clock.now()))
    expect(await leftAfter(HOUR_MS)).toEqual(['a=1', 'a=2'])
    expect(await leftAfter(1)).toEqual(['a=2'])
    env.clock.wallClockShiftMs += 2 * HOUR_MS
    expect(await compacted.logs.cleanOne()).toBe(false)
    expect(compacted.log.segmentCount).toBe(2)
  })

  it('is left alone without that config, and compacted once it is set', async () => {
    const { compacted, put, leftAfter } = await started(EAGER)
    for (const value of ['1', '2']) await put('a', value)
    expect(await leftAfter(1_000 * HOUR_MS)).toEqual(['a=1', 'a=2'])
    const config = { ...compacted.log.config, 'max.compaction.lag.ms': HOUR_MS }
    compacted.log.attach({ ...compacted.log.owner, config: () => config })
    expect(await leftAfter(0)).toEqual(['a=2'])
  })

  it.each(['in use', 'checkpointed', 'found after a crash'])(
    'leaves a replaced value in no file, with a write-ahead log that is %s',
    async (how) => {
      const { env, compacted, put, leftAfter } = await started(LAG)
      compacted.log.attach({ ...compacted.log.owner, flushPolicy: () => 'sync' })
      for (const value of ['first', 'secret', 'last']) await put('a', value)
      const holders = () =>
        env.disk.files().filter((path) => env.disk.readWhole(path)?.includes('secret'))
      await until(() => holders().includes('/data/ottla-0.wal'))
      if (how === 'checkpointed') await compacted.logs.checkpoint()
      if (how === 'found after a crash') {
        env.disk.killProcess()
        await compacted.start()
      }
      expect(await leftAfter(HOUR_MS + 1)).toEqual(['a=last'])
      env.clock.advance(compacted.log.config['file.delete.delay.ms'])
      await until(() => holders().length === 0)
    },
  )

  it.each(['runs on', 'restarts'])(
    'loses values, and then their tombstones, if the broker %s',
    async (how) => {
      const { compacted, put, leftAfter } = await started(LAG)
      for (const key of ['a', 'b']) for (const value of ['1', null]) await put(key, value)
      const left: string[][] = []
      for (const ms of [HOUR_MS + 1, HOUR_MS - 1, 1, 9 * HOUR_MS]) {
        if (how === 'restarts') await compacted.logs.close().then(() => compacted.start())
        left.push(await leftAfter(ms))
      }
      // The last record of a log stays.
      expect(left).toEqual([['a=null', 'b=null'], ['a=null', 'b=null'], ['b=null'], ['b=null']])
      await put('c', '1')
      await leftAfter(HOUR_MS + 1)
      expect(await leftAfter(HOUR_MS)).toEqual(['c=1'])
    },
  )
})
