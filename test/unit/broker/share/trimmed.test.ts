import { expect, it } from 'vitest'
import { trimToAcquired } from '../../../../src/broker/share/trimmed.ts'
import { recordsFrom } from '../../../../src/client/received-records.ts'
import { stampOffset } from '../../../../src/records/batch.ts'
import { buildBatch } from '../../../../src/records/build.ts'

/** Of ten records, whose values begin with their offsets. */
function batchAt(baseOffset: number, valueBytes = 1_000): Buffer {
  const records = Array.from({ length: 10 }, (_, index) => ({
    key: null,
    value: Buffer.from(String(baseOffset + index).padEnd(valueBytes)),
  }))
  const batch = buildBatch({ records, timestampMs: 1 })
  stampOffset(batch, baseOffset, 0)
  return batch
}

it('cuts large batches down to the span of their acquired records, if that is small', () => {
  const chunks = [Buffer.concat([batchAt(0), batchAt(10, 2), batchAt(20)]), batchAt(30)]
  const acquired = [3, 5, 19, 21, 29, 39].map((it) => ({ firstOffset: it, lastOffset: it }))
  const fetched = {
    partitionIndex: 0,
    records: trimToAcquired(chunks, acquired),
    abortedTransactions: [],
  }
  const { records } = recordsFrom('topic', fetched, 0)
  const whole = Array.from({ length: 20 }, (_, index) => 10 + index)
  expect(records.map(({ offset }) => offset)).toEqual([3, 4, 5, ...whole, 39])
  for (const { offset, value } of records) expect(Number(`${value}`)).toBe(offset)
})
