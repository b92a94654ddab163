import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { exactText, parseExactJson } from '../../../../src/base/json/exact-json.ts'
import type { Json } from '../../../../src/base/json/json.ts'
import { avro } from '../../../../src/services/schemas/formats/avro.ts'
import {
  InvalidSchema,
  type ParsedSchema,
  type SchemaFormat,
} from '../../../../src/services/schemas/formats/format.ts'
import { jsonSchema } from '../../../../src/services/schemas/formats/json-schema.ts'
import { avroSchema } from './arbitrary-avro.ts'
import { withOneChange } from './arbitrary-change.ts'
import { jsonValue, schemaPair } from './arbitrary-json-schema.ts'

const numRuns = Number(process.env['OTTLA_TEST_RUNS'] ?? 150)
const PIECES = ['', ...'"\\/*,:[]{}-.e0 \n\0#%~', '//', '/*', '\\u', '1e999999999', '__proto__']

/** The text with a piece in place of some characters, or with any value in place of a member. */
function damaged(source: fc.Arbitrary<Json>): fc.Arbitrary<string> {
  const place = fc.noBias(fc.nat())
  return fc.oneof(
    fc
      .tuple(source, place, fc.nat(2), fc.constantFrom(...PIECES))
      .map(([json, index, cut, piece]) => {
        const text = JSON.stringify(json)
        const at = index % text.length
        return text.slice(0, at) + piece + text.slice(at + cut)
      }),
    fc
      .tuple(source, place, jsonValue)
      .map(([json, index, other]) => JSON.stringify(withOneChange(json, index, () => other))),
  )
}

/** Undefined if it is refused with an error of exactly this class. */
function unless<Result>(refusal: new () => Error, run: () => Result): Result | undefined {
  try {
    return run()
  } catch (error) {
    if (
      !(error instanceof Error) ||
      error.constructor !== refusal ||
      /call stack/.test(error.message)
    )
      throw error
    return undefined
  }
}

describe('damaged input', { timeout: 60_000 + numRuns * 20 }, () => {
  it('is JSON for us exactly if it is for JavaScript', async () => {
    const source = fc.json({ maxDepth: 3 }).map((text): Json => JSON.parse(text))
    await fc.assert(
      fc.property(damaged(source), (text) => {
        const ours = unless(SyntaxError, () => exactText(parseExactJson(text)))
        expect(ours && JSON.parse(ours)).toEqual(unless(SyntaxError, () => JSON.parse(text)))
      }),
      { numRuns: numRuns * 3 },
    )
  })

  it.each<[string, SchemaFormat, fc.Arbitrary<Json>]>([
    ['an Avro schema', avro, avroSchema],
    ['a JSON schema', jsonSchema, schemaPair(2020).map(([schema]) => schema)],
  ])('is refused as %s, or works as one', async (_, format, source) => {
    let previous: ParsedSchema | undefined
    await fc.assert(
      fc.property(damaged(source), fc.boolean(), jsonValue, (text, isLenient, value) => {
        const parsed = unless(InvalidSchema, () => format.parse(text, [], { isLenient }))
        if (parsed === undefined) return
        const again = format.parse(parsed.text, [], { isLenient: true })
        expect([again.text, again.normalized]).toEqual([parsed.text, parsed.normalized])
        // A field whose alias is another field cannot be read in Java either.
        expect(
          parsed.problemsReading(again).filter((each) => !each.startsWith('AMBIGUOUS_FIELD')),
        ).toEqual([])
        expect(parsed.problemsReading(previous ?? again).length).toBeLessThanOrEqual(20)
        previous = parsed
        unless(Error, () => parsed.fromJson(JSON.stringify(value)))
      }),
      { numRuns },
    )
  })

  it('is refused as Avro data, or can be encoded again', async () => {
    const data = fc.array(fc.constantFrom(0, 0, 0, 1, 2, 2, 4, 0x41, 0xff), { maxLength: 12 })
    await fc.assert(
      fc.property(avroSchema, data, (schema, bytes) => {
        const parsed = unless(InvalidSchema, () => avro.parse(JSON.stringify(schema), []))
        for (let length = 0; parsed && length <= bytes.length; length++) {
          const json = unless(RangeError, () => parsed.toJson(Buffer.from(bytes.slice(0, length))))
          const encoded = json && parsed.fromJson(json)
          if (encoded) expect(JSON.parse(parsed.toJson(encoded))).toEqual(JSON.parse(json))
        }
      }),
      { numRuns },
    )
  })
})
