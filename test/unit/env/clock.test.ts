import { describe, expect, it } from 'vitest'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'

describe('NodeClock', () => {
  it('runs callbacks in order, and callbacks that they add in the same turn', async () => {
    const clock = new NodeClock()
    const order: string[] = []
    await new Promise<void>((resolve) => {
      setImmediate(() => order.push('next turn'))
      const addItselfAgain = (times: number) => {
        order.push(`added, ${times} left`)
        if (times > 0) clock.endOfTick(() => addItselfAgain(times - 1))
        else resolve()
      }
      clock.endOfTick(() => {
        order.push('first')
        clock.endOfTick(() => addItselfAgain(2))
        setImmediate(() => order.push('a turn later'))
      })
      clock.endOfTick(() => order.push('second'))
    })
    expect(order.filter((entry) => !entry.includes('turn'))).toEqual([
      'first',
      'second',
      'added, 2 left',
      'added, 1 left',
      'added, 0 left',
    ])
    // Callbacks that add themselves again and again must not keep I/O and immediates from running.
    expect(order.indexOf('added, 0 left')).toBeGreaterThan(order.indexOf('next turn'))
    expect(order.indexOf('added, 0 left')).toBeGreaterThan(order.indexOf('a turn later'))
  })

  it('runs callbacks in the same turn if promises resolved by earlier ones add them', async () => {
    const clock = new NodeClock()
    const order: string[] = []
    await new Promise<void>((resolve) => {
      clock.endOfTick(() => {
        setImmediate(() => resolve())
        void Promise.resolve()
          .then(() => order.push('answer ready'))
          .then(() => clock.endOfTick(() => order.push('answer sent')))
      })
    })
    expect(order).toEqual(['answer ready', 'answer sent'])
  })

  it('fires timers once, in order of their delays, unless cancelled', async () => {
    const clock = new NodeClock()
    const fired: number[] = []
    const alive = setInterval(() => undefined, 1_000)
    const cancelled = clock.after(1, () => fired.push(1))
    clock.after(3, () => fired.push(3))
    cancelled.cancel()
    const before = clock.monotonicMs()
    await new Promise<void>((resolve) => clock.after(20, resolve))
    clearInterval(alive)
    expect(fired).toEqual([3])
    expect(clock.monotonicMs()).toBeGreaterThan(before)
  })

  it('does not run a timer early if its delay exceeds the maximum of setTimeout', async () => {
    const clock = new NodeClock()
    let fired = false
    const timer = clock.after(30 * 24 * 3_600_000, () => {
      fired = true
    })
    await new Promise((resolve) => setTimeout(resolve, 20))
    timer.cancel()
    expect(fired).toBe(false)
  })
})

describe('NodeRandom', () => {
  it('returns all integers below the limit, and no others', () => {
    const random = new NodeRandom()
    const seen = new Set(Array.from({ length: 500 }, () => random.below(5)))
    expect([...seen].sort()).toEqual([0, 1, 2, 3, 4])
    expect(random.bytes(16)).toHaveLength(16)
  })
})
