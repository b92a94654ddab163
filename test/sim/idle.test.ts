import { afterEach, describe, expect, it, vi } from 'vitest'
import { Log } from '../../src/broker/log/log.ts'
import { FetchSession } from '../../src/broker/replica/fetch/fetch-session.ts'
import { Run } from './failover-run.ts'

const SECONDS = 10
/** Timers that fire within this time of each other share a wake-up. */
const TOGETHER_MS = 5

afterEach(() => void vi.restoreAllMocks())

async function idleRun(): Promise<Run> {
  const run = await new Run(1).start()
  await run.pass(15_000)
  return run
}

describe('an idle node', () => {
  it('is woken by its timers little more than four times a second', async () => {
    const run = await idleRun()
    const { world, broker } = run
    const schedule = world.schedule.bind(world)
    let [wakeUps, lastMs] = [0, 0]
    vi.spyOn(world, 'schedule').mockImplementation((delayMs, label, work) =>
      schedule(delayMs, label, () => {
        if (label === `${broker.name} timer`) {
          if (world.nowMs > lastMs + TOGETHER_MS) wakeUps++
          lastMs = world.nowMs
        }
        work()
      }),
    )
    await run.pass(1_000 * SECONDS)
    expect(wakeUps / SECONDS).toBeGreaterThan(3)
    expect(wakeUps / SECONDS).toBeLessThan(5)
  })

  it('reads no partition for the fetches of its followers', async () => {
    const run = await idleRun()
    const fetches = vi.spyOn(FetchSession.prototype, 'begin')
    const reads = vi.spyOn(Log.prototype, 'endOffsetForEpoch')
    await run.pass(1_000 * SECONDS)
    expect(fetches).toHaveBeenCalled()
    expect(reads).not.toHaveBeenCalled()
  })

  it('does not look at its logs to see whether the disk hangs', async () => {
    const run = await new Run(1, () => ({
      'replica.high.watermark.checkpoint.interval.ms': '60000',
    })).start()
    // Without followers, no fetch looks at these logs.
    const topic = { name: 'alone', numPartitions: 30, replicationFactor: 1 }
    const topics = [{ ...topic, assignments: [], configs: [] }]
    const looks = vi.spyOn(Log.prototype, 'durableOffset', 'get')
    const looksAtTopic = () =>
      looks.mock.contexts.filter((log) => log instanceof Log && log.topic === topic.name).length
    await run.finish(run.clientOf(run.broker).send('CreateTopics', 7, { topics, timeoutMs: 9_000 }))
    await run.pass(2_000)
    expect(looksAtTopic()).toBeGreaterThan(0)
    looks.mockClear()
    await run.pass(1_000 * SECONDS)
    expect(looksAtTopic()).toBe(0)
  })
})
