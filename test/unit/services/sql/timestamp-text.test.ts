import { DuckDBTimestampValue } from '@duckdb/node-api'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { isoOfMicros, isoText } from '../../../../src/services/sql/engine/timestamp-text.ts'

const DAY = 86_400_000_000n
const [SAFE, INFINITE] = [2n ** 53n, 2n ** 63n - 1n]

const expectAsLibrary = (micros: bigint) => {
  const text = String(new DuckDBTimestampValue(micros))
  expect([isoOfMicros(micros, ''), isoOfMicros(micros, 'Z')]).toEqual([
    isoText(text, ''),
    isoText(text, 'Z'),
  ])
}

it('writes the ends of days and of the safe integers as the library of DuckDB does', () => {
  for (const edge of [0n, DAY, 104_249n * DAY, SAFE, INFINITE - 2n]) {
    for (const step of [-2n, -1n, 0n, 1n, 2n]) {
      expectAsLibrary(edge + step)
      expectAsLibrary(-edge + step)
    }
  }
})

it('writes any time and fraction as that library does', async () => {
  const micros = fc.bigInt(-2n * SAFE, 2n * SAFE)
  const unit = fc.constantFrom(1n, 10n, 1_000n, 100_000n, 1_000_000n)
  await fc.assert(
    fc.property(micros, unit, (any, step) => expectAsLibrary(any - (any % step))),
    { numRuns: 1_000 },
  )
})
