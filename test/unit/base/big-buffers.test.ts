import { beforeEach, describe, expect, it } from 'vitest'
import { BigBuffers, POOLED_FROM_BYTES } from '../../../src/base/big-buffers.ts'

describe('big buffers', () => {
  // The pool of the process may hold blocks of the brokers of other files.
  let bigBuffers: BigBuffers
  beforeEach(() => {
    bigBuffers = new BigBuffers()
  })

  it('reuses a released block, but no block that is in use', () => {
    const first = bigBuffers.take(100_000)
    const second = bigBuffers.take(100_000)
    expect(second.buffer).not.toBe(first.buffer)
    bigBuffers.release(first)
    const third = bigBuffers.take(70_000)
    expect(third.length).toBe(70_000)
    expect(third.buffer).toBe(first.buffer)
    bigBuffers.releaseAll([second, third])
  })

  it('releases a block with its last user', () => {
    const block = bigBuffers.take(200_000)
    const part = block.subarray(1_000, 90_000)
    bigBuffers.retain(part)
    bigBuffers.release(block)
    const other = bigBuffers.take(200_000)
    expect(other.buffer).not.toBe(block.buffer)
    bigBuffers.release(part)
    const again = bigBuffers.take(200_000)
    expect(again.buffer).toBe(block.buffer)
    bigBuffers.releaseAll([other, again])
  })

  it('ignores the release of other memory, and a second release', () => {
    const foreign = Buffer.allocUnsafeSlow(100_000)
    bigBuffers.retain(foreign)
    bigBuffers.release(foreign)
    const own = bigBuffers.take(100_000)
    expect(own.buffer).not.toBe(foreign.buffer)
    bigBuffers.release(own)
    bigBuffers.release(own)
    const first = bigBuffers.take(100_000)
    const second = bigBuffers.take(100_000)
    expect(first.buffer).not.toBe(second.buffer)
    bigBuffers.releaseAll([first, second])
  })

  it('reuses up to 96 MiB of large blocks, until they have gone unused for five sweeps', () => {
    const use = () => {
      const blocks = Array.from({ length: 8 }, () => bigBuffers.take(11_000_000))
      bigBuffers.releaseAll(blocks)
      return new Set(blocks.map(({ buffer }) => buffer))
    }
    const reusedAfter = (sweeps: number) => {
      const before = use()
      for (let count = 0; count < sweeps; count++) bigBuffers.sweep()
      return [...use()].filter((memory) => before.has(memory)).length
    }
    bigBuffers.sweep()
    expect([reusedAfter(4), reusedAfter(5), use().size]).toEqual([6, 0, 8])
  })

  it('does not pool very small buffers, nor very large ones without sweeps', () => {
    bigBuffers.sweep()
    bigBuffers.dropSurplus()
    const small = bigBuffers.take(POOLED_FROM_BYTES - 1)
    const large = bigBuffers.take(5 * 1024 * 1024)
    expect([small.length, large.length]).toEqual([POOLED_FROM_BYTES - 1, 5 * 1024 * 1024])
    bigBuffers.releaseAll([small, large])
    expect(bigBuffers.take(5 * 1024 * 1024).buffer).not.toBe(large.buffer)
  })
})
