import { expect, it } from 'vitest'
import { Asking } from '../../unit/services/sql/adhoc/asking.ts'

const sql = new Asking({ memoryBytes: 96e6 })

it('answers on records that are larger than its memory together', async () => {
  const body = 'abcdefghij'.repeat(5_000)
  for (let round = 0; round < 20; round++) {
    await sql.broker.produce(
      'large',
      Array.from({ length: 100 }, () => ({ value: { round, body } })),
    )
  }
  const query = 'select count(*), sum(length(body)), max(round) from large'
  expect(await sql.rows(query)).toEqual([[2_000, 100_000_000, 19]])
})
