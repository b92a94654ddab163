import { describe, expect, it } from 'vitest'
import { DiskPace } from '../../../../src/broker/log/disk-pace.ts'
import { ManualClock } from '../../manual-clock.ts'

describe('DiskPace', () => {
  function pace() {
    const clock = new ManualClock()
    const { reads } = new DiskPace(clock, {})
    const call = (tookMs: number) => {
      const startMs = clock.monotonicMs()
      clock.advance(tookMs)
      reads.observe(startMs)
    }
    return { clock, reads, call }
  }

  it('ignores single slow calls', () => {
    const { clock, reads, call } = pace()
    for (let i = 0; i < 20; i++) {
      call(100)
      clock.advance(3_000)
      expect(reads.allowsSync).toBe(true)
    }
  })

  it('switches to asynchronous calls after several slow ones, and back after a while', () => {
    const { clock, reads, call } = pace()
    call(6)
    call(6)
    expect(reads.allowsSync).toBe(true)
    call(6)
    expect(reads.allowsSync).toBe(false)
    clock.advance(999)
    expect(reads.allowsSync).toBe(false)
    clock.advance(1)
    expect(reads.allowsSync).toBe(true)
    call(1)
    call(6)
    expect(reads.allowsSync).toBe(true)
  })

  it('switches after one very slow call', () => {
    const { reads, call } = pace()
    call(3_000)
    expect(reads.allowsSync).toBe(false)
  })

  it('doubles the time whenever the next synchronous call is slow again', () => {
    const { clock, reads, call } = pace()
    call(6)
    call(6)
    call(6)
    for (const waitMs of [1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 32_000]) {
      clock.advance(waitMs - 1)
      expect(reads.allowsSync).toBe(false)
      clock.advance(1)
      expect(reads.allowsSync).toBe(true)
      call(6)
    }
  })
})
