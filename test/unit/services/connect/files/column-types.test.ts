import { expect, it } from 'vitest'
import { parseSchemaless } from '../../../../../src/services/connect/data/json-scanner.ts'
import {
  type ColumnType,
  MIXED,
  mergeTypes,
} from '../../../../../src/services/connect/files/parquet/column-type.ts'
import {
  holds,
  inferredType,
} from '../../../../../src/services/connect/files/parquet/inferred-type.ts'

const integer = (bits: 8 | 32 | 53 | 64): ColumnType => ({ kind: 'integer', bits })
const float = (bits: 32 | 64): ColumnType => ({ kind: 'float', bits })
const decimal = (precision: number, scale: number): ColumnType => ({
  kind: 'decimal',
  precision,
  scale,
})
const both = (one: ColumnType, other: ColumnType) => mergeTypes(one, other, () => MIXED)

const INFERRED: [string, ColumnType][] = [
  ['-1', integer(53)],
  ['9007199254740991', integer(53)],
  ['9007199254740992', integer(64)],
  ['-9223372036854775808', integer(64)],
  ['9223372036854775808', decimal(38, 0)],
  [`-${'9'.repeat(38)}`, decimal(38, 0)],
  ['9'.repeat(39), MIXED],
  ['1.5', float(64)],
  ['1e400', MIXED],
  ['true', { kind: 'boolean' }],
  ['"a"', { kind: 'string' }],
]

it.each(INFERRED)('%s is of the type %j, and is held by no type that it changes', (text, type) => {
  const json = parseSchemaless(text)
  expect(inferredType(json)).toEqual(type)
  for (const other of [float(32), ...INFERRED.map(([, each]) => each)]) {
    if (holds(other, json)) expect(both(other, type)).toBe(other)
  }
  expect(holds(inferredType(json), json)).toBe(true)
})

it.each([
  [integer(8), integer(32), integer(32)],
  [integer(53), float(64), float(64)],
  [integer(64), float(64), MIXED],
  [integer(32), float(32), MIXED],
  [integer(64), decimal(21, 2), decimal(21, 2)],
  [integer(64), decimal(20, 2), MIXED],
  [decimal(5, 2), decimal(6, 3), decimal(6, 3)],
  [decimal(5, 2), decimal(5, 3), MIXED],
  [float(64), decimal(5, 2), MIXED],
])('%j and %j share the type %j', (one, other, type) => {
  expect([both(one, other), both(other, one)]).toEqual([type, type])
})
