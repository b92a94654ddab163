import { expect, it } from 'vitest'
import { BatchSize } from '../../../../../src/services/sql/continuous/runtime/failing-records.ts'

it('batches grow while they are full and few records fail, and shrink while many do', () => {
  const size = new BatchSize(8 * 1024 * 1024)
  const kibAfter = (failing: number, isFull = true) => {
    size.adapt([{ failing, isFull }])
    return size.bytes / 1024
  }
  expect(kibAfter(0, false)).toBe(256)
  expect([0, 10, 0, 0, 20, 500, 500, 500, 500].map((failing) => kibAfter(failing))).toEqual([
    1_024, 4_096, 8_192, 8_192, 8_192, 2_048, 512, 256, 256,
  ])
})
