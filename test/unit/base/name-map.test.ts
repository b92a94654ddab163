import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { hashable, NameMap } from '../../../src/base/name-map.ts'

const NAMES = [1, 16_383, 16_384].flatMap((length) => ['a', 'b'].map((end) => end.padStart(length)))

it('a NameMap behaves like a Map, under keys that V8 hashes', async () => {
  expect(Math.max(...NAMES.map((name) => hashable(name).length))).toBe(16_383)
  const steps = fc.array(fc.tuple(fc.constantFrom(...NAMES), fc.option(fc.nat())))
  await fc.assert(
    fc.property(steps, (steps) => {
      const [own, plain] = [new NameMap<number>(), new Map<string, number>()]
      for (const [name, value] of steps) {
        if (value === null) expect(own.delete(name)).toBe(plain.delete(name))
        else for (const map of [own, plain]) map.set(name, value)
      }
      expect([...own]).toEqual([...plain])
      expect(NAMES.map((name) => own.get(name))).toEqual(NAMES.map((name) => plain.get(name)))
    }),
  )
})
