import { expect, it } from 'vitest'
import { jsonParts } from '../../../../src/services/console/page/json-parts.ts'

const shown = (text: string) =>
  jsonParts(text)
    .map((part) => part.text)
    .join('')

it('JSON is shown with one member per line, and other text as it is', () => {
  expect(shown('{"a":[1.10,{}],"b":"{x"}')).toBe(`{
  "a": [
    1.10,
    {}
  ],
  "b": "{x"
}`)
  expect(shown('{no JSON')).toBe('{no JSON')
})

it('a record of brackets does not fill the memory of the browser', () => {
  const depth = 5_000
  expect(shown('['.repeat(depth) + ']'.repeat(depth)).length).toBeLessThan(300 * depth)
})
