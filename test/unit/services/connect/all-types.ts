import { unscaledBytes } from '../../../../src/services/connect/data/decimals.ts'
import {
  DATE,
  decimalSchema,
  TIME,
  TIMESTAMP,
  VARIABLE_DECIMAL,
} from '../../../../src/services/connect/data/logical-types.ts'
import type {
  PrimitiveType,
  Schema,
  StructSchema,
  Value,
} from '../../../../src/services/connect/data/schema.ts'

export const optional = (type: PrimitiveType, more: Partial<Schema> = {}) =>
  ({ type, isOptional: true, ...more }) as Schema

export function struct(fields: Record<string, Schema>, more: Partial<Schema> = {}): StructSchema {
  const list = Object.entries(fields).map(([name, schema]) => ({ name, schema }))
  return { type: 'struct', isOptional: false, fields: list, ...more } as StructSchema
}

const required = (type: PrimitiveType): Schema => ({ type, isOptional: false })
const list = (items: Schema): Schema => ({ type: 'array', isOptional: true, items })
const named = (type: PrimitiveType, name: string) => optional(type, { name, version: 1 })
const point = struct(
  { x: optional('int32'), tags: list(optional('string')) },
  { name: 'shop.Point', isOptional: true },
)

/** Each has a schema, and two values: the ends of its range, or the hard cases. */
const COLUMNS: Record<string, readonly [Schema, Value, Value]> = {
  flag: [optional('boolean'), true, false],
  tiny: [optional('int8'), -128, 127],
  small: [optional('int16'), -32768, 32767],
  whole: [optional('int32'), -(2 ** 31), 2 ** 31 - 1],
  long: [optional('int64'), -(2n ** 63n), 2n ** 63n - 1n],
  single: [optional('float32'), Math.fround(0.1), Math.fround(3.4e38)],
  double: [optional('float64'), 1e-7, 12345678.9],
  text: [optional('string'), 'é "\\\n\u001f😀', ''],
  blob: [optional('bytes'), Buffer.from([0, 255, 128]), Buffer.alloc(0)],
  price: [{ ...decimalSchema(2, 10), isOptional: true }, unscaledBytes(-128n), unscaledBytes(5n)],
  huge: [
    { ...decimalSchema(8, 38), isOptional: true },
    unscaledBytes(10n ** 38n - 1n),
    unscaledBytes(-1n),
  ],
  free: [{ ...VARIABLE_DECIMAL, isOptional: true }, [3, unscaledBytes(-5n)], [0, Buffer.of(7)]],
  day: [named('int32', DATE), -1, 19_782],
  time: [named('int32', TIME), 0, 86_399_999],
  instant: [named('int64', TIMESTAMP), -1, 1_709_164_800_123],
  micros: [named('int64', 'io.debezium.time.MicroTimestamp'), -1, 1_709_164_800_123_456],
  clock: [named('int64', 'io.debezium.time.MicroTime'), 1, 86_399_999_999],
  zoned: [
    named('string', 'io.debezium.time.ZonedTimestamp'),
    '2024-02-29T02:00:00.000001+02:00',
    '1969-12-31T23:59:59.5Z',
  ],
  point: [point, [1, ['a', null]], [null, []]],
  points: [list(point), [[1, null], null, [null, ['b']]], []],
  matrix: [list(list(optional('int64'))), [[1, null], [], null], [[2n ** 53n + 1n]]],
  labels: [
    { type: 'map', isOptional: true, keys: required('string'), values: optional('string') },
    [['a', null]],
    [],
  ],
  byId: [
    { type: 'map', isOptional: true, keys: required('int32'), values: point },
    [[7, [1, []]]],
    [[-1, null]],
  ],
}

export const ALL_TYPES = struct(
  Object.fromEntries(Object.entries(COLUMNS).map(([name, [schema]]) => [name, schema])),
  { name: 'shop.All' },
)

/** The last has only nulls. */
export const ALL_ROWS: readonly Value[] = [1, 2, 3].map((index) =>
  Object.values(COLUMNS).map((column) => (column[index] as Value | undefined) ?? null),
)
