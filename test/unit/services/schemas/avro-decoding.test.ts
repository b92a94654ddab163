import { describe, expect, it } from 'vitest'
import { AvroSchema, avro } from '../../../../src/services/schemas/formats/avro.ts'

function decoded(schema: unknown, bytes: readonly number[] | string): string {
  const parsed = avro.parse(JSON.stringify(schema), [])
  if (!(parsed instanceof AvroSchema)) throw new Error('not an Avro schema')
  return parsed.toJson(typeof bytes === 'string' ? Buffer.from(bytes, 'hex') : Buffer.from(bytes))
}

describe('Avro data as JSON', () => {
  it('keeps every digit of a long', () => {
    expect(decoded('long', 'feffffffffffffffff01')).toBe('9223372036854775807')
    expect(decoded('long', 'ffffffffffffffffff01')).toBe('-9223372036854775808')
    expect(decoded('int', [1])).toBe('-1')
  })

  it('shows records, unions, maps, arrays and enums', () => {
    const schema = {
      type: 'record',
      name: 'Order',
      fields: [
        { name: 'id', type: ['null', 'string'] },
        { name: 'counts', type: { type: 'map', values: 'int' } },
        { name: 'flags', type: { type: 'array', items: 'boolean' } },
        { name: 'size', type: { type: 'enum', name: 'Size', symbols: ['S', 'L'] } },
        { name: 'next', type: ['null', 'Order'] },
      ],
    }
    // The second block of `flags` states its size in bytes.
    const order = [2, 4, 0x61, 0x22, 2, 2, 0x6b, 14, 0, 2, 1, 1, 2, 0, 0, 2]
    const text = decoded(schema, [...order, 2, 0, 0, 0, 0, 0])
    expect(JSON.parse(text)).toEqual({
      id: 'a"',
      counts: { k: 7 },
      flags: [true, false],
      size: 'L',
      next: { id: null, counts: {}, flags: [], size: 'S', next: null },
    })
  })

  it('shows decimals as numbers, and other bytes one character each', () => {
    const decimal = { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 }
    expect(decoded(decimal, [4, 0xff, 0x38])).toBe('-2.00')
    expect(decoded(decimal, [2, 7])).toBe('0.07')
    expect(decoded('bytes', [4, 0x41, 0xff])).toBe('"Aÿ"')
    expect(decoded({ type: 'fixed', name: 'F', size: 2 }, [0x41, 0x42])).toBe('"AB"')
  })

  it('refuses data that does not fit', () => {
    expect(() => decoded('string', [20, 0x41])).toThrow(RangeError)
    expect(() => decoded('int', [2, 2])).toThrow(RangeError)
    expect(() => decoded(['null', 'int'], [8])).toThrow(RangeError)
    const nulls = { type: 'array', items: 'null' }
    expect(() => decoded(nulls, 'feffffffffffffffff0100')).toThrow(RangeError)
    const endless = { type: 'record', name: 'E', fields: [{ name: 'e', type: 'E' }] }
    expect(() => decoded(endless, [])).toThrow(RangeError)
  })
})
