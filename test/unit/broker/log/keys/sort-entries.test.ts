import { expect, it } from 'vitest'
import { Entries } from '../../../../../src/broker/log/keys/entries.ts'
import { sortEntries } from '../../../../../src/broker/log/keys/sort-entries.ts'
import { SeededRandom } from '../../../../sim/seeded-random.ts'

it.each([0, 1, 7, 3_000])('sorts %i entries whose hashes repeat or begin alike', (count) => {
  const random = new SeededRandom(count)
  const entries = new Entries(count)
  for (let index = 0; index < count; index++) {
    const a = random.pick([0, 1, 2 ** 30, 2 ** 31 - 1, random.below(2 ** 31)])
    entries.set(index, { a, b: random.below(3) - 1, c: random.below(3) - 1 }, 0, index, 0)
  }
  const indexes = Array.from({ length: count }, (_, index) => index)
  const sorted = indexes.sort((one, other) => entries.compareHashes(one, entries, other))
  expect([...sortEntries(entries, count)]).toEqual(sorted)
})
