import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { HEADER_BYTES, hasValidCrc, sizeOf } from '../../../src/records/batch.ts'
import { buildBatch } from '../../../src/records/build.ts'
import { haveValidCrcs, verifyBatches } from '../../../src/records/verify-batches.ts'

function batchesOf(valueBytes: readonly number[]): Buffer {
  const batches = valueBytes.map((size, index) =>
    buildBatch({ records: [{ key: null, value: Buffer.alloc(size, index) }], timestampMs: index }),
  )
  return Buffer.concat(batches)
}

function flipBit(bytes: Buffer, bit: number): void {
  bytes[bit >> 3]! ^= 1 << (bit & 7)
}

/** Returns how far `step` gets through whole batches. */
function reachedBy(bytes: Buffer, step: (at: number) => number): number {
  for (let at = 0; ;) {
    const size = sizeOf(bytes, at)
    const next = size >= HEADER_BYTES && at + size <= bytes.length ? step(at) : at
    if (next === at) return at
    at = next
  }
}

function expectSameAsOneByOne(bytes: Buffer): void {
  const expected = reachedBy(bytes, (at) => at + (hasValidCrc(bytes, at) ? sizeOf(bytes, at) : 0))
  const copy = Buffer.from(bytes)
  expect(reachedBy(copy, (at) => verifyBatches(copy, at))).toBe(expected)
  expect(copy.equals(bytes)).toBe(true)
}

it('one checksum accepts intact batches', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(1_000), { minLength: 1 }), fc.nat(9), (sizes, start) => {
      const bytes = Buffer.concat([Buffer.alloc(start, 7), batchesOf(sizes)])
      expect(haveValidCrcs(bytes, start, bytes.length)).toBe(true)
    }),
  )
})

it('a call verifies 64 KiB of small batches, but none beyond the limit except the first', () => {
  const bytes = batchesOf(Array(500).fill(300))
  const size = sizeOf(bytes, 0)
  expect(verifyBatches(bytes, 0)).toBe(size * Math.floor(65_536 / size))
  expect(verifyBatches(bytes, size, 5 * size - 1)).toBe(4 * size)
  expect(verifyBatches(bytes, size, 0)).toBe(2 * size)
})

it('finds each flipped bit, also if the next batch has the same one', () => {
  const intact = batchesOf([20, 20, 20, 20])
  for (let bit = 0; bit < 8 * intact.length; bit++) {
    const bytes = Buffer.from(intact)
    flipBit(bytes, bit)
    expectSameAsOneByOne(bytes)
    flipBit(bytes, (bit + 8 * sizeOf(intact, 0)) % (8 * intact.length))
    expectSameAsOneByOne(bytes)
  }
})

it('stops at the first damaged or cut batch among those of any size', async () => {
  const sizes = fc.array(fc.nat(4_200), { minLength: 2, maxLength: 200, size: 'max' })
  await fc.assert(
    fc.property(sizes, fc.array(fc.nat(), { maxLength: 3 }), fc.nat(100), (all, bits, cut) => {
      const bytes = batchesOf(all)
      for (const bit of bits) flipBit(bytes, bit % (8 * bytes.length))
      expectSameAsOneByOne(bytes.subarray(0, bytes.length - cut))
    }),
  )
})
