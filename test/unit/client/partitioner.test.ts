import { describe, expect, it } from 'vitest'
import { murmur2, Partitioner } from '../../../src/client/partitioner.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'

describe('partitions', () => {
  // From Java's client (Utils.murmur2).
  it.each([
    ['21', -973932308],
    ['foobar', -790332482],
    ['a-little-bit-long-string', -985981536],
    ['a-little-bit-longer-string', -1486304829],
    ['lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8', -58897971],
    ['abc', 479470107],
  ])('the hash of %s is the same as in other clients', (text, hash) => {
    expect(murmur2(Buffer.from(text))).toBe(hash)
  })

  it('records without a key go to one partition until it has received enough', () => {
    const partitioner = new Partitioner(new NodeRandom())
    const chosen = Array.from({ length: 16 }, () => partitioner.partitionFor(null, 1024, 1000))
    expect(new Set(chosen).size).toBe(1)
    const next = Array.from({ length: 160 }, () => partitioner.partitionFor(null, 1024, 1000))
    expect(new Set(next).size).toBeGreaterThan(1)
  })
})
