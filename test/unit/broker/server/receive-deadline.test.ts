import { describe, expect, it } from 'vitest'
import { ReceiveDeadline } from '../../../../src/broker/server/receive-deadline.ts'

const BYTES_PER_SECOND = 1_000

describe('the minimum rate of a frame', () => {
  it('is met by a client that sends enough; otherwise the delay is returned', () => {
    const pace = new ReceiveDeadline()
    expect(pace.behindMs(5_000, 0, BYTES_PER_SECOND)).toBe(0)
    pace.begin(10_000)
    expect(pace.behindMs(11_000, 1_500, BYTES_PER_SECOND)).toBe(0)
    expect(pace.behindMs(13_000, 2_000, BYTES_PER_SECOND)).toBe(1_500)
    pace.end()
    expect(pace.behindMs(20_000, 2_000, BYTES_PER_SECOND)).toBe(0)
  })

  it('gives no credit for sending faster earlier', () => {
    const pace = new ReceiveDeadline()
    pace.begin(0)
    expect(pace.behindMs(1_000, 100_000, BYTES_PER_SECOND)).toBe(0)
    expect(pace.behindMs(4_000, 100_000, BYTES_PER_SECOND)).toBe(3_000)
  })

  it('excludes time in which the broker does not read', () => {
    const pace = new ReceiveDeadline()
    pace.begin(0)
    pace.pause(1_000)
    pace.resume(61_000)
    expect(pace.behindMs(62_000, 500, BYTES_PER_SECOND)).toBe(1_500)
  })
})
