import { describe, expect, it, vi } from 'vitest'
import { PauseAwareClock } from '../../../src/env/pause-aware-clock.ts'
import { SettlingClock } from '../manual-clock.ts'

describe('PauseAwareClock', () => {
  it('stops while its process is suspended', async () => {
    const inner = new SettlingClock()
    const clock = new PauseAwareClock(inner)
    const fired: number[] = []
    for (const delayMs of [900, 500, 700]) clock.after(delayMs, () => fired.push(delayMs))
    await inner.advance(200)
    expect(clock.monotonicMs()).toBe(200)
    inner.pause(5_000)
    expect(clock.monotonicMs()).toBe(300)
    expect(fired).toEqual([])
    await inner.advance(450)
    expect(fired).toEqual([500, 700])
    expect(clock.now()).toBe(inner.now())
  })

  it('checks the time less often while no suspension occurs', async () => {
    const inner = new SettlingClock()
    const clock = new PauseAwareClock(inner)
    clock.after(60_000, () => {})
    const after = vi.spyOn(inner, 'after')
    const checksInSecond = async () => {
      after.mockClear()
      await inner.advance(1_000)
      return after.mock.calls.length
    }
    expect(await checksInSecond()).toBe(20)
    await inner.advance(10_000)
    expect(await checksInSecond()).toBe(4)
    expect(clock.monotonicMs()).toBe(12_000)
    inner.pause(5_000)
    expect(clock.monotonicMs()).toBe(12_300)
    await inner.advance(50)
    expect(await checksInSecond()).toBe(20)
  })

  it('removes a cancelled timer, also after it has checked the time', async () => {
    const inner = new SettlingClock()
    const timer = new PauseAwareClock(inner).after(300, () => {
      throw new Error('it was cancelled')
    })
    await inner.advance(200)
    timer.cancel()
    expect(inner.timerCount).toBe(0)
  })
})
