import { describe, expect, it } from 'vitest'
import { KeyHash } from '../../../../src/broker/log/cleaner/key-hash.ts'
import { OffsetMap } from '../../../../src/broker/log/cleaner/offset-map.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'

describe('KeyHash', () => {
  // Reference values of HalfSipHash with 64 bits of output, for the key 00 … 07 and the input 00 01
  // 02 …
  it.each([
    [0, '218d1f59b9b83cc8'],
    [1, 'be552412f8387315'],
    [2, '064f39ef7c50eb57'],
  ])('returns the published value for %i bytes', (length, expected) => {
    const key = Buffer.from([0, 1, 2, 3, 4, 5, 6, 7])
    const hash = new KeyHash({ below: () => 0, bytes: () => Buffer.concat([key, key]) })
    const input = Buffer.from([9, 0, 1, 2])
    hash.update(input, 1, 1 + length)
    const output = Buffer.alloc(16)
    for (const [index, word] of [hash.a, hash.b, hash.c, hash.d].entries()) {
      output.writeInt32LE(word, 4 * index)
    }
    expect(output.toString('hex')).toBe(expected + expected)
  })
})

describe('OffsetMap', () => {
  it('returns the last offset of each key, and accepts no new keys when it is full', () => {
    const random = new SeededRandom(1)
    const map = new OffsetMap(1_000, 0.9, random)
    const model = new Map<string, number>()
    const wrong: string[] = []
    for (let offset = 0; offset < 20_000; offset++) {
      const key = `key ${random.below(1_200)}`
      const bytes = Buffer.from(`..${key}..`)
      const isKnown = model.has(key)
      const fits = map.put(bytes, 2, 2 + key.length, offset)
      const shouldFit = isKnown || model.size < 900
      if (fits) model.set(key, offset)
      const found = map.get(bytes, 2, 2 + key.length)
      if (fits !== shouldFit || found !== (model.get(key) ?? -1)) wrong.push(key)
    }
    expect(wrong).toEqual([])
    expect(map.size).toBe(900)
    for (const [key, offset] of model) {
      expect(map.get(Buffer.from(key), 0, key.length)).toBe(offset)
    }
  })
})
