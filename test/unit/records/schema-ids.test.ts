import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { HEADER_BYTES } from '../../../src/records/batch.ts'
import { MAX_SCHEMA_USES, schemaUsesOf } from '../../../src/records/schema-ids.ts'
import { withSchemaId } from '../../../src/services/schemas/wire-format.ts'
import { batchOf } from '../checked-topics.ts'

const GUID = '00112233-4455-6677-8899-aabbccddeeff'
const guidBytes = Buffer.from(`01${GUID.replaceAll('-', '')}`, 'hex')
const named = fc.oneof(
  { weight: 8, arbitrary: fc.constant({ id: 7, bytes: withSchemaId(7, Buffer.alloc(200)) }) },
  fc.constant({ id: 2 ** 32 - 1, bytes: withSchemaId(2 ** 32 - 1, Buffer.alloc(0)) }),
  fc.constant({ id: GUID, bytes: guidBytes }),
  fc
    .constantFrom('', '\0abc', 'plain text')
    .map((text) => ({ id: undefined, bytes: Buffer.from(text) })),
  fc.constant(null),
)
const header = fc.tuple(
  fc.constantFrom('__value_schema_id', '__key_schema_id', '__value_schema_ix'),
  named,
)
const record = fc.record({ key: named, value: named, headers: fc.array(header, { maxLength: 2 }) })

it('finds the schema of each key and value, in the last header or else before the data', async () => {
  const property = fc.property(fc.array(record, { minLength: 1, maxLength: 3 }), (records) => {
    const batch = batchOf(
      records.map(({ key, value, headers }) => ({
        key: key?.bytes ?? null,
        value: value?.bytes ?? null,
        headers: headers.map(([name, each]) => ({ key: name, value: each?.bytes ?? null })),
      })),
    )
    const expected = (['key', 'value'] as const).flatMap((part) =>
      records.flatMap((each, index) => {
        const inHeader = each.headers.findLast(([name]) => name === `__${part}_schema_id`)?.[1]
        return each[part] === null ? [] : `${part} ${index} ${(inHeader ?? each[part]).id}`
      }),
    )
    const found = schemaUsesOf(batch, HEADER_BYTES, records.length, 'ids', 'ids').flatMap(
      ({ part, id, ranges }) =>
        records.flatMap((_, index) => {
          const isInside = ranges.filter((bound) => bound <= index).length % 2 === 1
          return isInside ? `${part} ${index} ${id}` : []
        }),
    )
    expect(found.sort()).toEqual(expected.sort())
  })
  await fc.assert(property, { numRuns: 1_000 })
})

it('stops behind the limit of schemas', () => {
  const values = Array.from({ length: 3_000 }, (_, id) => withSchemaId(id, Buffer.alloc(0)))
  const uses = schemaUsesOf(batchOf(values), HEADER_BYTES, values.length, 'no', 'ids')
  expect(uses).toHaveLength(MAX_SCHEMA_USES + 1)
})
