import { describe, expect, it } from 'vitest'
import { ControllableClock } from '../../../src/env/controllable/clock.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'

const HOUR_MS = 3_600_000

function frozenClock(): ControllableClock {
  const clock = new ControllableClock(new NodeClock())
  clock.freeze()
  return clock
}

describe('ControllableClock', () => {
  it('follows the inner clock until it is controlled', async () => {
    const clock = new ControllableClock(new NodeClock())
    const startMs = clock.monotonicMs()
    const order: string[] = []
    await new Promise<void>((resolve) => {
      clock.after(20, () => {
        order.push('later')
        resolve()
      })
      clock.after(1, () => order.push('sooner'))
      clock.after(5, () => order.push('never')).cancel()
    })
    expect(order).toEqual(['sooner', 'later'])
    expect(clock.monotonicMs() - startMs).toBeGreaterThanOrEqual(20)
    const beforeMs = Date.now()
    const nowMs = clock.now()
    expect(nowMs).toBeGreaterThanOrEqual(beforeMs)
    expect(nowMs).toBeLessThanOrEqual(Date.now())
  })

  it('stops while frozen, and continues from there', async () => {
    const clock = frozenClock()
    const wallMs = clock.now()
    const monotonicMs = clock.monotonicMs()
    let fired = false
    clock.after(1, () => {
      fired = true
    })
    await new Promise((resolve) => setTimeout(resolve, 20))
    expect([clock.now(), clock.monotonicMs(), fired]).toEqual([wallMs, monotonicMs, false])
    const resumedMs = performance.now()
    clock.resume()
    expect(clock.monotonicMs() - monotonicMs).toBeLessThanOrEqual(performance.now() - resumedMs)
    await expect.poll(() => fired).toBe(true)
  })

  it('advances both times together, and runs the due timers in order', async () => {
    const clock = frozenClock()
    const wallMs = clock.now()
    const monotonicMs = clock.monotonicMs()
    const order: number[] = []
    for (const delayMs of [7_000, 3_000, 11_000, 5_000]) {
      clock.after(delayMs, () => order.push(delayMs))
    }
    await clock.advance(10_000)
    expect(order).toEqual([3_000, 5_000, 7_000])
    expect(clock.now() - wallMs).toBe(10_000)
    expect(clock.monotonicMs() - monotonicMs).toBeCloseTo(10_000)
    await clock.advance(1_000)
    expect(order).toEqual([3_000, 5_000, 7_000, 11_000])
  })

  it('runs a recurring timer at most once per step', async () => {
    const clock = frozenClock()
    let runs = 0
    const recur = () => {
      runs++
      clock.after(1_000, recur)
    }
    clock.after(1_000, recur)
    await clock.advance(5_000)
    expect(runs).toBe(5)
    await clock.advance(100 * HOUR_MS)
    expect(runs).toBeGreaterThan(50)
    expect(runs).toBeLessThanOrEqual(106)
  })

  it('completes the work that became due before advance resolves', async () => {
    const clock = frozenClock()
    const done: string[] = []
    clock.after(60_000, () => {
      setImmediate(() => {
        done.push('answered')
        clock.after(60_000, () => done.push('followed'))
      })
    })
    await clock.advance(HOUR_MS)
    expect(done).toEqual(['answered', 'followed'])
  })

  it('runs overlapping calls of advance one after the other', async () => {
    const clock = frozenClock()
    const startMs = clock.monotonicMs()
    await Promise.all([clock.advance(1_000), clock.advance(2_000)])
    expect(clock.monotonicMs() - startMs).toBeCloseTo(3_000)
  })
})
