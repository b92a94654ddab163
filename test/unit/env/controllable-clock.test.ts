import { describe, expect, it } from 'vitest'
import { ControllableClock } from '../../../src/env/controllable/clock.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { ManualClock } from '../manual-clock.ts'

const HOUR_MS = 3_600_000

function frozenClock(): ControllableClock {
  const clock = new ControllableClock(new NodeClock())
  clock.freeze()
  return clock
}

describe('ControllableClock', () => {
  it('follows the inner clock until it is controlled', () => {
    const inner = new ManualClock()
    const clock = new ControllableClock(inner)
    const order: string[] = []
    clock.after(20, () => order.push('later'))
    clock.after(1, () => order.push('sooner'))
    clock.after(5, () => order.push('never')).cancel()
    inner.advance(19)
    expect(order).toEqual(['sooner'])
    inner.advance(1)
    expect(order).toEqual(['sooner', 'later'])
    expect([clock.now(), clock.monotonicMs()]).toEqual([inner.now(), 20])
  })

  it('stops while frozen, and continues from there', () => {
    const inner = new ManualClock()
    const clock = new ControllableClock(inner)
    clock.freeze()
    const wallMs = clock.now()
    let fired = false
    clock.after(1, () => {
      fired = true
    })
    inner.advance(20)
    expect([clock.now(), clock.monotonicMs(), fired]).toEqual([wallMs, 0, false])
    clock.resume()
    inner.advance(1)
    expect([clock.now(), clock.monotonicMs(), fired]).toEqual([wallMs + 1, 1, true])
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
