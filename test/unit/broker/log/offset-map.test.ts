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
    for (const [index, word] of hash.words.entries()) {
      output.writeInt32LE(word, 4 * index)
    }
    expect(output.toString('hex')).toBe(expected + expected)
  })
})

describe('OffsetMap', () => {
  it.each([5, 2 ** 40])(
    'knows the replaced records from offset %i on, until it is full',
    (first) => {
      const random = new SeededRandom(1)
      const map = new OffsetMap(1_000, 0.9, random)
      const model = new Map<string, number>()
      const records = Array.from({ length: 1_200 }, (_, id) => ({ key: `key ${id}`, offset: 4 }))
      const wrong: string[] = []
      // The map has bits for 24,000 offsets, and looks the others up.
      for (let offset = first; offset < first + 26_000; offset++) {
        const key = `key ${random.below(1_200)}`
        const fits = map.put(Buffer.from(`..${key}..`), 2, 2 + key.length, offset)
        if (fits !== (model.has(key) || model.size < 900)) wrong.push(key)
        if (fits) model.set(key, offset)
        records.push({ key, offset })
      }
      for (const { key, offset } of records) {
        const isReplaced = map.isReplaced(Buffer.from(key), 0, key.length, offset)
        if (isReplaced !== (model.get(key) ?? -1) > offset) wrong.push(`${key} at ${offset}`)
      }
      expect(wrong).toEqual([])
      expect(map.size).toBe(900)
    },
  )

  it('is full at an offset that is too far from its first', () => {
    const map = new OffsetMap(16, 0.9, new SeededRandom(1))
    const key = Buffer.from('k')
    const offsets = [7, 2 ** 31 + 5, 2 ** 31 + 6, 2 ** 31 + 7]
    expect(offsets.map((offset) => map.put(key, 0, 1, offset))).toEqual([true, true, true, false])
    expect(offsets.filter((offset) => map.isReplaced(key, 0, 1, offset))).toEqual([7, 2 ** 31 + 5])
  })
})
