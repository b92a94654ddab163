import { expect, it } from 'vitest'
import { SchemaParser } from '../../../../src/services/schemas/parse-schema.ts'
import type { Schema } from '../../../../src/services/schemas/schema.ts'
import { schemaRecord } from '../../../../src/services/schemas/schema-records.ts'
import { sourceOf } from '../../../../src/services/schemas/schema-source.ts'
import { StoredSchemas } from '../../../../src/services/schemas/stored-schemas.ts'

it('parses a schema once, and again when something else is behind its references', () => {
  const stored = new StoredSchemas()
  const parser = new SchemaParser()
  const parse = (schema: Schema) => parser.parse(sourceOf(stored, 's', schema), false)
  const store = (symbol: string) => {
    const schema = `{"type":"enum","name":"E","symbols":["${symbol}"]}`
    const version = { subject: 'e', version: 1, id: 1, guid: '', deleted: false }
    stored.apply(schemaRecord({ ...version, schemaType: 'AVRO', schema, references: [] }), {
      offset: 0,
    })
  }
  const references = [{ name: 'E', subject: 'e', version: 1 }]
  const schema: Schema = { schemaType: 'AVRO', schema: '{"type":"array","items":"E"}', references }
  store('A')
  const first = parse(schema)
  expect(parse({ ...schema })).toBe(first)
  store('B')
  expect(first.problemsReading(parse(schema))).toEqual([
    expect.stringMatching(/^MISSING_ENUM_SYMBOLS/),
  ])
})
