import { Ajv } from 'ajv'
import { Ajv2020 } from 'ajv/dist/2020.js'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { isObject, type Json } from '../../../../src/base/json/json.ts'
import type { ParsedSchema } from '../../../../src/services/schemas/formats/format.ts'
import { jsonSchema } from '../../../../src/services/schemas/formats/json-schema.ts'
import { jsonValue, schemaPair } from './arbitrary-json-schema.ts'

const numRuns = Number(process.env['OTTLA_TEST_RUNS'] ?? 80)
const values = await fc.sample(fc.noBias(jsonValue), { numRuns: 600 })
const parse = (schema: Json) => jsonSchema.parse(JSON.stringify(schema), [])

function takes(schema: ParsedSchema, value: Json): boolean {
  const text = JSON.stringify(value)
  try {
    return schema.fromJson(text).toString() === text
  } catch {
    return false
  }
}

describe.each([7, 2020] as const)(
  'JSON Schema of draft %d, beside Ajv',
  { timeout: 60_000 + numRuns * 100 },
  (draft) => {
    const options = { strict: false, allErrors: true, code: { optimize: false } }
    const ajv = draft === 7 ? new Ajv(options) : new Ajv2020(options)
    // Ajv errs in what it counts as evaluated, skips `contains` for an array that is shorter than a
    // tuple beside it, and throws at an empty enum. There our validator stands in, for which
    // json-schema.test.ts has examples.
    ajv.opts.unevaluated = false
    const isBeyondAjv = (schema: Json) => {
      const text = JSON.stringify(schema)
      return (
        /unevaluated|"enum":\[\]/.test(text) ||
        (text.includes('"contains"') && /[iI]tems":\[/.test(text))
      )
    }

    /** Which of the values are valid. */
    function verdicts(schema: Json): readonly boolean[] {
      fc.pre(isObject(schema) && ajv.validateSchema(schema) === true)
      if (isBeyondAjv(schema)) {
        const parsed = parse(schema)
        return values.slice(0, 150).map((value) => takes(parsed, value))
      }
      const validate = ajv.compile(schema)
      ajv.removeSchema(schema)
      return values.map((value) => validate(value))
    }

    it('calls a change compatible only if every valid value stays valid', async () => {
      const seen = { compatible: 0, breaking: 0, refusedInVain: 0 }
      await fc.assert(
        fc.property(schemaPair(draft), (pair) => {
          const [one, other] = pair.map((schema) => ({
            valid: verdicts(schema),
            parsed: parse(schema),
          }))
          for (const [reader, writer] of [
            [one, other],
            [other, one],
          ]) {
            if (!reader || !writer) throw new Error('no pair')
            const lost = values.filter(
              (_, index) => writer.valid[index] && reader.valid[index] === false,
            )
            const isCompatible = reader.parsed.problemsReading(writer.parsed).length === 0
            if (isCompatible) expect(lost.slice(0, 1)).toEqual([])
            seen[isCompatible ? 'compatible' : lost.length > 0 ? 'breaking' : 'refusedInVain']++
          }
        }),
        { numRuns },
      )
      // Refusing everything would be sound, too.
      expect(seen.breaking).toBeGreaterThan(numRuns / 10)
      expect(seen.compatible).toBeGreaterThan(seen.refusedInVain * 4)
    })

    it('takes the same values', async () => {
      await fc.assert(
        fc.property(schemaPair(draft), ([schema]) => {
          fc.pre(!isBeyondAjv(schema))
          const valid = verdicts(schema)
          const parsed = parse(schema)
          const disputed = values
            .slice(0, 80)
            .filter((value, index) => takes(parsed, value) !== valid[index])
          expect(disputed.slice(0, 1)).toEqual([])
        }),
        { numRuns: Math.ceil(numRuns / 3) },
      )
    })
  },
)
