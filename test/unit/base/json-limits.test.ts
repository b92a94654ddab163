import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { parseExactJson } from '../../../src/base/json/exact-json.ts'
import { isJson } from '../../../src/base/json/is-json.ts'
import { JsonLimitError, parseJson } from '../../../src/base/json/json.ts'
import { atOnce } from '../../../src/base/steps.ts'
import { jsonRecords } from '../../../src/gateways/http/native/json-body.ts'
import { jsonOfBody } from '../../../src/http/request-body.ts'
import { membersOf } from '../../../src/services/input/json-members.ts'
import { keyInSteps } from '../../../src/services/input/key-field.ts'

const valuesIn = (json: unknown): number =>
  json instanceof Object ? Object.values(json).reduce((sum, each) => sum + valuesIn(each), 1) : 1
const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth)
const withNames = (count: number, length: number) =>
  `{${Array.from({ length: count }, (_, at) => `"${`${at}`.padStart(length)}" : 0`).join()},"id":1}`

describe('JSON from outside', () => {
  it('has its values counted exactly, whatever its strings hold', async () => {
    const stringUnit = fc.constantFrom(...'"\\,:[]{}a ')
    await fc.assert(
      fc.property(fc.jsonValue({ stringUnit }), fc.nat(1), (value, indent) => {
        const text = JSON.stringify(value, null, indent)
        expect(parseJson(text, valuesIn(value))).toEqual(JSON.parse(text))
        expect(() => parseJson(text, valuesIn(value) - 1)).toThrow(JsonLimitError)
      }),
      { numRuns: 1_000 },
    )
  })

  it('is refused beyond a limit before its syntax is looked at', () => {
    expect(parseJson(`[${nested(299)},${nested(299)}]`)).toHaveLength(2)
    expect(() => parseJson('['.repeat(301))).toThrow('is nested more than 300 deep')
    expect(() => jsonOfBody(`[${'{},'.repeat(100_001)}`)).toThrow(
      expect.objectContaining({
        status: 400,
        message: 'the body has more than 100000 JSON values',
      }),
    )
    expect(jsonOfBody('[{},')).toBeUndefined()
  })

  it('is not cut into more members than the caller takes', () => {
    expect(membersOf(withNames(9_999, 9), 10_000)?.size).toBe(10_000)
    expect(membersOf(withNames(10_000, 9), 10_000)).toBeUndefined()
    expect(membersOf(withNames(30_000, 9), 10_000)).toBeUndefined()
  })

  const recordOf = function* (json: string) {
    return { ...(yield* keyInSteps(json, 'id')), value: null }
  }
  it.each<[string, (text: string) => unknown]>([
    ['parseJson', parseJson],
    ['parseExactJson', parseExactJson],
    [
      'jsonRecords',
      (text) => atOnce(jsonRecords(Buffer.from(text), { splitsArray: true, recordOf })),
    ],
  ])('has few names that are too long to be hashed, in %s', (_, parse) => {
    expect(parse(withNames(16, 16_384))).toBeDefined()
    expect(parse(withNames(17, 16_383))).toBeDefined()
    expect(parse(`{"id":1,"texts":[${Array(17).fill(`"${'x'.repeat(20_000)}"`)}]}`)).toBeDefined()
    expect(() => parse(withNames(17, 16_384))).toThrow('more than 16 names of over 16383')
  })

  it.each(['1', '"é€"', nested(400), '', '1 2', '[1,]', '{"a"}', '[', '\ufeff1', '"\n"', '01'])(
    'is recognized alike whether it is short or long: %#',
    (text) => {
      const isValid = ['1', '"é€"', nested(400)].includes(text)
      expect([isJson(text), isJson(text + ' '.repeat(70_000))]).toEqual([isValid, isValid])
    },
  )
})
