import { expect, it } from 'vitest'
import { parseSchemaless } from '../../../../../src/services/connect/data/json-scanner.ts'
import { cellCounter } from '../../../../../src/services/connect/files/parquet/cells.ts'
import { inferredType } from '../../../../../src/services/connect/files/parquet/inferred-type.ts'

it('counts each item of a list for all columns in the list, also those that it lacks', () => {
  const row = parseSchemaless('{"id":1,"lines":[{"a":1},{"b":1},{"c":[1,2]}]}')
  expect(cellCounter([inferredType(row)])([row])).toBe(4 + 3 * 3 + 2)
})
