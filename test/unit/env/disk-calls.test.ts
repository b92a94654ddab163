import { expect, it } from 'vitest'
import { type CallKind, DiskCalls } from '../../../src/env/node/disk/disk-calls.ts'
import { ManualClock } from '../manual-clock.ts'

function pool(threads: number) {
  const clock = new ManualClock()
  const calls = new DiskCalls(clock, () => threads)
  const started: (() => void)[] = []
  const hang = (kind: CallKind, deviceBytes = 0) =>
    calls.run(1, kind, () => new Promise<void>((end) => started.push(end)), deviceBytes)
  return { clock, calls, started, hang }
}

it('leaves a thread to others while all calls on one device hang', async () => {
  const { calls, started, hang } = pool(8)
  const kinds = ['sync', 'write', 'read', 'priority'] as const
  const all = kinds.flatMap((kind) => Array.from({ length: 20 }, () => hang(kind)))
  expect(started).toHaveLength(7)
  expect(await calls.run(2, 'sync', async () => 'synced')).toBe('synced')
  for (const end of started) {
    end()
    await new Promise(setImmediate)
  }
  await Promise.all(all)
  expect(started).toHaveLength(80)
})

it.each([4, 8])('lets calls with priority pass waiting syncs, with %d threads', async (threads) => {
  const { calls, started, hang } = pool(threads)
  for (let count = 0; count < 100; count++) void hang('sync')
  expect(await calls.run(1, 'priority', async () => 'first')).toBe('first')
  void hang('priority')
  const second = calls.run(1, 'priority', async () => 'second')
  for (const end of started.slice(0, 2)) end()
  if (threads === 4) started[2]!()
  expect(await second).toBe('second')
})

it('frees the thread of a call that fails', async () => {
  const { calls } = pool(4)
  const fail = () => calls.run(1, 'sync', () => Promise.reject(new Error('EIO'))).catch(String)
  expect(await Promise.all([fail(), fail(), fail()])).toEqual(Array(3).fill('Error: EIO'))
})

it.each([
  [50, false, false],
  [200, true, false],
  [3_000, true, true],
])('with a call of %d ms, is slow meanwhile: %s, and afterwards: %s', async (ms, during, after) => {
  const { clock, calls, started, hang } = pool(8)
  const call = hang('sync')
  clock.advance(ms)
  expect(calls.isSlow).toBe(during)
  started[0]!()
  await call
  expect(calls.isSlow).toBe(after)
  clock.advance(10_000)
  expect(calls.isSlow).toBe(false)
})

it.each([
  [2, true],
  [4, false],
])('runs %i syncs of 1 MB at once on a device (live traffic: %s)', async (count, hasLive) => {
  const { clock, calls, started, hang } = pool(8)
  if (hasLive) clock.scheduler.noteWrite(1)
  const all = Array.from({ length: 10 }, () => hang('sync', 1e6))
  expect(await calls.run(2, 'sync', async () => 'other device', 1e6)).toBe('other device')
  expect(await calls.run(1, 'priority', async () => 'frame', 1e6)).toBe('frame')
  for (const [at, end] of started.entries()) {
    expect(started).toHaveLength(Math.min(at + count, 10))
    end()
    await new Promise(setImmediate)
  }
  await Promise.all(all)
})
