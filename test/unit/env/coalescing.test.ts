import { describe, expect, it } from 'vitest'
import { coalescedMs } from '../../../src/env/coalescing.ts'

const at = (nowMs: number) => ({ now: () => nowMs })

describe('coalescedMs', () => {
  it.each([250, 500, 2_000])('aligns a period of %i ms, and never lengthens it', (periodMs) => {
    for (let startMs = 0; startMs < 250; startMs++) {
      let nowMs = startMs
      for (let period = 0; period < 5; period++) {
        const delayMs = coalescedMs(at(nowMs), periodMs)
        expect(delayMs).toBeLessThanOrEqual(periodMs)
        expect(delayMs).toBeGreaterThanOrEqual(periodMs - 50)
        nowMs += delayMs
      }
      expect([248, 249, 0]).toContain(nowMs % 250)
    }
  })

  it.each([0, 50, 300, Number.POSITIVE_INFINITY])('leaves a period of %d ms alone', (periodMs) => {
    expect(coalescedMs(at(1_030), periodMs)).toBe(periodMs)
  })
})
