import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { FlushPolicy, Log } from '../../../../src/broker/log/log.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import {
  batchOf,
  readAll,
  type TestEnv,
  TOPIC_ID,
  testEnv,
  topicConfig,
  turn,
  until,
} from './harness.ts'
import { LogUnderTest } from './model.ts'

const OVERRIDES = {
  'segment.bytes': '300000',
  'index.interval.bytes': '600',
  'max.message.bytes': '400000',
  'retention.bytes': '1200000',
  'file.delete.delay.ms': '0',
}

async function underTest(seed: number, policy: 'sync' | 'os'): Promise<LogUnderTest> {
  const random = new SeededRandom(seed)
  const env = testEnv(new SimulatedDisk({ seed: seed + 1 }))
  const overrides = { ...OVERRIDES, 'segment.bytes': seed % 3 === 0 ? '900000' : '300000' }
  const test = new LogUnderTest(env, random, overrides, policy)
  await test.start()
  return test
}

/** Starts a broker and returns the log of its only partition. */
async function started(
  env: TestEnv<SimulatedDisk>,
  policy: FlushPolicy = 'sync',
  overrides = {},
): Promise<Log> {
  const config = new BrokerConfig()
  const logs = await LogManager.open({ env, config, directories: ['/data'], nodeId: 1 })
  const settings = topicConfig(overrides)
  return logs.create('t', 0, TOPIC_ID, {
    config: () => settings,
    flushPolicy: () => policy,
    onProgress: () => undefined,
  })
}

/** Seeds are part of the test name, so that a failing one can be run alone. */
function seeds(count: number, from = 0): number[] {
  return Array.from({ length: count }, (_, i) => from + i)
}

describe('a log', () => {
  it.each(['sync', 'os'] as const)(
    'of a follower keeps the records after gaps that a compacted leader sent (%s)',
    async (policy) => {
      const env = testEnv(new SimulatedDisk({ seed: 5 }))
      const log = await started(env, policy)
      for (const baseOffset of [0, 1, 50, 51, 70]) {
        const batch = batchOf(['value'], { baseOffset, leaderEpoch: 3 })
        expect(log.append(batch, 'replication', -1).errorCode).toBe(ErrorCode.NONE)
      }
      await until(() => {
        const afterCut = env.disk.copy(1)
        afterCut.cutPower('lost')
        const noted = afterCut.readWhole('/data/recovery-point-offset-checkpoint')
        return noted?.includes('t 0 71') ?? false
      })
      env.disk.cutPower('lost')
      const again = await started(env)
      expect(again.logEndOffset).toBe(71)
      expect((await readAll(again)).map(({ baseOffset }) => baseOffset)).toEqual([0, 1, 50, 51, 70])
    },
  )

  it('of a follower of a compacted leader keeps its start and all records, even without checkpoints', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 5 }))
    const log = await started(env, 'sync', { 'segment.bytes': '100' })
    const offsets = [5, 6, 50, 51, 70]
    for (const baseOffset of offsets) {
      log.append(batchOf(['value'], { baseOffset, leaderEpoch: 3 }), 'replication', -1)
    }
    expect(log.segmentCount).toBe(5)
    await log.flush()
    env.disk.killProcess()
    for (const file of env.disk.files()) {
      if (file.endsWith('checkpoint')) await env.disk.remove(file)
    }
    const again = await started(env)
    expect(again.logStartOffset).toBe(0)
    expect((await readAll(again)).map(({ baseOffset }) => baseOffset)).toEqual(offsets)
  })

  it('of a follower keeps a gap that came again after a truncation', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 5 }))
    const log = await started(env)
    const put = (baseOffset: number) => {
      log.append(batchOf(['value'], { baseOffset, leaderEpoch: 3 }), 'replication', -1)
    }
    put(0)
    await log.flush()
    const { timerCount } = env.clock
    put(50)
    await log.truncateTo(1)
    await until(() => env.clock.timerCount > timerCount)
    env.clock.advance(1_000)
    await turn()
    put(50)
    await log.flush()
    await until(() => log.appends.firstOpenGap === Number.POSITIVE_INFINITY)
    env.disk.cutPower('lost')
    expect((await started(env)).logEndOffset).toBe(51)
  })

  it('continues at its start offset if only an incomplete segment below it is left', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 5 }))
    const log = await started(env)
    for (let i = 0; i < 5; i++) log.append(batchOf(['value']), 'client', 0)
    await log.flush()
    const segment = env.disk.open('/data/t-0/00000000000000000000.log', 'existing')
    segment.truncate(segment.sizeBytes() - 7)
    // Retention had advanced the start to 10, and the power failed before the segment at 10 had a
    // durable name.
    await env.disk.replaceWhole('/data/log-start-offset-checkpoint', Buffer.from('0\n1\nt 0 10\n'))
    env.disk.killProcess()
    // No checkpoint of this start is stored.
    const heal = env.disk.inject({ operation: 'write', path: /recovery-point/, code: 'ENOSPC' })
    const again = await started(env)
    heal()
    expect([again.logStartOffset, again.logEndOffset]).toEqual([10, 10])
    expect(again.append(batchOf(['value']), 'client', 0).baseOffset).toBe(10)
    await again.flush()
    env.disk.killProcess()
    const last = await started(env)
    expect([last.logStartOffset, last.logEndOffset]).toEqual([10, 11])
    expect(await readAll(last)).toHaveLength(1)
  })

  it.each(seeds(15))('survives power loss at any time (seed %i)', async (seed) => {
    const random = new SeededRandom(seed * 31)
    const test = await underTest(seed, 'sync')
    for (let life = 0; life < 5; life++) {
      for (let steps = 20 + random.below(60); steps > 0; steps--) await test.step()
      const durable = test.log.durableOffset
      test.cutPower()
      await test.start()
      await test.checkRecovered(durable)
    }
  })

  it.each(seeds(8, 100))('keeps all written batches when killed (seed %i)', async (seed) => {
    const random = new SeededRandom(seed * 31)
    const test = await underTest(seed, seed % 2 === 0 ? 'sync' : 'os')
    for (let life = 0; life < 5; life++) {
      for (let steps = 20 + random.below(60); steps > 0; steps--) await test.step()
      const { writtenOffset } = test.log
      test.killProcess()
      await test.start()
      await test.checkRecovered(writtenOffset)
    }
  })

  it.each(seeds(6, 200))('is unchanged after a clean restart (seed %i)', async (seed) => {
    const random = new SeededRandom(seed * 31)
    const test = await underTest(seed, seed % 2 === 0 ? 'sync' : 'os')
    for (let life = 0; life < 5; life++) {
      for (let steps = 20 + random.below(60); steps > 0; steps--) await test.step()
      await test.logs.close()
      const end = test.log.logEndOffset
      // Everything is durable after a clean shutdown, so a power failure makes no difference.
      if (life % 2 === 0) test.cutPower()
      await test.start()
      await test.checkRecovered(end)
    }
  })

  it.each(seeds(6, 300))('survives power loss in any disk operation (seed %i)', async (seed) => {
    const random = new SeededRandom(seed * 31)
    for (let round = 0; round < 12; round++) {
      const test = await underTest(seed, 'sync')
      let isOver = false
      const workload = async () => {
        for (let steps = 0; steps < 40 && !isOver; steps++) await test.step()
      }
      const { disk } = test.env
      disk.haltAfter(1 + round * 7 + random.below(7))
      const interrupted = (error: unknown) => {
        if (!disk.isHalted && !isOver) throw error
      }
      await Promise.race([workload().catch(interrupted), disk.halted])
      isOver = true
      // Let operations of the halted process end before the next one starts.
      await turn()
      const durable = test.log.durableOffset
      test.cutPower()
      await test.start()
      await test.checkRecovered(durable)
    }
  })
})
