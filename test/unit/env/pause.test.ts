import { describe, expect, it } from 'vitest'
import { within } from '../../../src/env/pause.ts'
import { ManualClock } from '../manual-clock.ts'

describe('within', () => {
  const clock = new ManualClock()

  it('settles as the work does, and then no timer is left', async () => {
    const late = () => 'late'
    expect(await within(clock, 10, Promise.resolve('done'), late)).toBe('done')
    await expect(within(clock, 10, Promise.reject(new Error('no')), late)).rejects.toThrow('no')
    expect(clock.timerCount).toBe(0)
  })

  it('resolves or rejects as `late` says when the time is up', async () => {
    const never = new Promise<string>(() => undefined)
    const response = within(clock, 10, never, () => 'late')
    const refusal = within(clock, 10, never, () => Promise.reject(new Error('too late')))
    clock.advance(10)
    expect(await response).toBe('late')
    await expect(refusal).rejects.toThrow('too late')
  })
})
