import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { ByteList } from '../../../../../src/services/sql/adhoc/byte-list.ts'
import { JsonScanner } from '../../../../../src/services/sql/adhoc/json-scanner.ts'
import { dateText } from '../../../../../src/services/sql/topics/scalar-texts.ts'

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

it('takes what JSON.parse takes, and copies each field as it is', async () => {
  const objects = fc.dictionary(fc.constantFrom('a', 'b', 'ä', '"'), fc.jsonValue({ maxDepth: 2 }))
  const damage = fc.tuple(fc.nat(), fc.nat(1), fc.constantFrom('', ...'{}[]",:\\ 0-.eu\n\u001e'))
  const out = new ByteList()
  const scanner = new JsonScanner({ needsAll: true, isNamed: () => true }, out)
  await fc.assert(
    fc.property(objects, damage, (object, [place, removed, added]) => {
      const whole = JSON.stringify(object, null, place % 2)
      const at = place % whole.length
      const text = whole.slice(0, at) + added + whole.slice(at + removed)
      const expected = parsed(text)
      const kind = scanner.scan(Buffer.from(text))
      out.add(0)
      const copied: object = JSON.parse(`{${out.take().toString().slice(1)}}`)
      expect(kind === undefined).toBe(expected === undefined)
      const fields = Object.entries(copied).map(([index, value]) => [
        scanner.copied[+index]?.name,
        value,
      ])
      expect(Object.fromEntries(fields)).toEqual(kind === 'object' ? expected : {})
    }),
    { seed: 1, numRuns: 1_000 },
  )
})

it.each(['"\\ud800"', '"\\udc00\\ud800"', '"\xff"', '['.repeat(100_000)])(
  'refuses what DuckDB cannot read: %#',
  (text) => {
    const scanner = new JsonScanner({ needsAll: true, isNamed: () => true }, new ByteList())
    expect(scanner.scan(Buffer.from(text, 'latin1'))).toBeUndefined()
  },
)

it.each([
  ['"\\u00e4\\u00C4\\ud83e\\udda6"', 'other'],
  ['"\\x00e4"', undefined],
  ['"\\u00g4"', undefined],
])('checks the escapes in %s', (text, kind) => {
  const scanner = new JsonScanner({ needsAll: true, isNamed: () => true }, new ByteList())
  expect(scanner.scan(Buffer.from(text))).toBe(kind)
})

it('writes the dates of the calendar', () => {
  const days = Array.from({ length: 3_000 }, (_, at) => at * 1_009 - 700_000)
  expect(days.map(dateText)).toEqual(
    days.map((day) => new Date(day * 864e5).toISOString().slice(0, 10)),
  )
})
