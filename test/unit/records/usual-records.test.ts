import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { HEADER_BYTES, recordCountOf } from '../../../src/records/batch.ts'
import { buildBatch } from '../../../src/records/build.ts'
import { RecordCursor } from '../../../src/records/record-cursor.ts'
import { walkUsualRecords } from '../../../src/records/usual-records.ts'
import { walkRecords } from '../../../src/records/validate.ts'

const bytes = (maxLength: number) =>
  fc.uint8Array({ maxLength }).map((content) => Buffer.from(content))

const records = fc.array(
  fc.record({
    key: fc.option(bytes(100)),
    value: fc.option(fc.oneof(bytes(20), bytes(20_000))),
    timestampMs: fc.integer({ min: 0, max: 100_000 }),
    headers: fc.array(fc.record({ key: fc.string(), value: fc.option(bytes(20)) }), {
      maxLength: 2,
    }),
  }),
  { minLength: 1, maxLength: 100 },
)

function byCursor(batch: Buffer, keysRequired: boolean) {
  const count = recordCountOf(batch, 0)
  const cursor = new RecordCursor(batch, HEADER_BYTES, batch.length, count)
  return { ...walkRecords(cursor, keysRequired) }
}

function quickly(batch: Buffer, keysRequired: boolean) {
  return walkUsualRecords(batch, HEADER_BYTES, recordCountOf(batch, 0), keysRequired)
}

describe('walkUsualRecords', () => {
  it('returns the same result as the cursor', async () => {
    await fc.assert(
      fc.property(records, (list) => {
        const batch = buildBatch({ records: list, timestampMs: 0 })
        expect(quickly(batch, false)).toEqual(byCursor(batch, false))
      }),
    )
  })

  it('leaves missing keys to the cursor if keys are required', () => {
    const one = { key: Buffer.from('k'), value: null }
    const whole = buildBatch({ records: [one, one], timestampMs: 0 })
    const half = buildBatch({ records: [one, { ...one, key: null }], timestampMs: 0 })
    expect(quickly(whole, true)).toEqual(byCursor(whole, true))
    expect(quickly(half, true)).toBeUndefined()
  })

  it('never accepts records that the cursor refuses, whatever the bytes are', {
    tags: 'system',
  }, async () => {
    const small = fc.array(
      fc.record({
        key: fc.option(bytes(3)),
        value: fc.option(bytes(3)),
        headers: fc.array(
          fc.record({ key: fc.string({ maxLength: 2 }), value: fc.option(bytes(2)) }),
          { maxLength: 2 },
        ),
      }),
      { minLength: 1, maxLength: 3 },
    )
    const change = fc.record({
      at: fc.nat(),
      byte: fc.oneof(
        fc.constantFrom(0, 1, 2, 3, 4, 127, 128, 129, 255),
        fc.integer({ min: 0, max: 255 }),
      ),
    })
    let taken = 0
    await fc.assert(
      fc.property(small, fc.array(change, { minLength: 1, maxLength: 3 }), (list, changes) => {
        const batch = buildBatch({ records: list, timestampMs: 0 })
        for (const { at, byte } of changes) {
          batch[HEADER_BYTES + (at % (batch.length - HEADER_BYTES))] = byte
        }
        const quick = quickly(batch, false)
        if (quick === undefined) return
        taken++
        expect(quick).toEqual(byCursor(batch, false))
      }),
      { numRuns: 20_000 },
    )
    expect(taken).toBeGreaterThan(1_000)
  })
})
