import { expect, it } from 'vitest'
import { BULK_BYTES, ByteBudget } from '../../../src/env/scheduler.ts'
import { countInTurns } from '../count-in-turns.ts'
import { ManualClock } from '../manual-clock.ts'

const KIB = 1024
const MIB = 1024 * KIB

/** Runs jobs to their end. Returns the order of their steps, and the bytes of each busy turn. */
async function run(jobs: string[], steps: number, stepBytes: number, liveBytes?: number) {
  const { scheduler } = new ManualClock()
  const order: string[] = []
  if (liveBytes !== undefined) scheduler.noteWrite(liveBytes)
  const job = async (name: string) => {
    for (let step = 0; step < steps; step++) {
      await scheduler.turn(stepBytes)
      order.push(name)
    }
  }
  const turns = await countInTurns(Promise.all(jobs.map(job)), () => {
    if (liveBytes !== undefined) scheduler.noteWrite(liveBytes)
    return order.length * stepBytes
  })
  return { order: order.join(''), turns }
}

it('bulk work that is alone gets 4 MiB in each turn, and waits for no timer', async () => {
  expect((await run(['a'], 24, MIB / 2)).turns).toEqual([4 * MIB, 4 * MIB, 4 * MIB])
})

it.each([1, 50])('beside live traffic, %i jobs share 128 KiB in each turn', async (count) => {
  const { turns } = await run(Array(count).fill('a'), 4, 64 * KIB, 0)
  expect(turns).toEqual(Array(2 * count).fill(128 * KIB))
})

it('steps that exceed the budget run one in a turn, and jobs alternate', async () => {
  expect(await run(['a', 'b', 'c'], 2, MIB, 100)).toEqual({
    order: 'abcabc',
    turns: Array(6).fill(MIB),
  })
})

it('each job keeps ahead of heavy live traffic', async () => {
  const { turns } = await run(Array(10).fill('a'), 3, MIB, 100 * KIB)
  expect(turns[1]).toBeGreaterThanOrEqual(10 * MIB)
})

it('only small writes are live traffic, and for a second', () => {
  const clock = new ManualClock()
  clock.scheduler.noteWrite(BULK_BYTES + 1)
  expect(clock.scheduler.deviceBytes).toBe(Infinity)
  clock.scheduler.noteWrite(BULK_BYTES)
  clock.advance(999)
  expect(clock.scheduler.deviceBytes).toBe(1.5 * MIB)
  clock.advance(1)
  expect(clock.scheduler.deviceBytes).toBe(Infinity)
})

it('a slow step ends the turn, although bytes are left', () => {
  const clock = new ManualClock()
  expect([clock.scheduler.turn(1), clock.scheduler.turn(1)]).toEqual([undefined, undefined])
  clock.advance(6)
  expect(clock.scheduler.turn(1)).toBeInstanceOf(Promise)
})

it('a job of small pieces waits once for every 256 KiB after the first', () => {
  const { scheduler } = new ManualClock()
  void scheduler.turn(100 * MIB)
  const budget = new ByteBudget(scheduler)
  const waits = Array.from({ length: 64 }, (_, at) => (budget.take(16 * KIB) ? [at] : []))
  expect(waits.flat()).toEqual([16, 32, 48])
})
