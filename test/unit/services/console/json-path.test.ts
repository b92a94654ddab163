import { expect, it } from 'vitest'
import { jsonPathOf, textsAt } from '../../../../src/services/console/json-path.ts'

it.each([
  ['{"a":{"b":1.10}}', 'a.b', ['1.10']],
  ['\ufeff { "x": [{"a":1}], "y": {"a":2}, "a": "€\\n" } ', 'a', ['€\n']],
  ['{"a":[{"b":1},2,{"b":[true,null]},{"c":3}]}', 'a.b', ['1', 'true']],
  ['{"a":[[1],{"b":2},{"b":3}]}', 'a.1.b', ['2']],
  ['{"a":{"1":"member"}}', 'a.1', ['member']],
  ['{"a.b":1,"a":{"b":2}}', 'a.b', ['1']],
  ['{"a":1,"\\u0061":2}', 'a', ['2']],
  ['{"a": { "b" : [ 1 ] }}', 'a', ['{"b":[1]}']],
  ['{"a":null}', 'a', []],
  ['{"a":"text"}', 'a.length', []],
  ['{"a":1,"b":[', 'a', []],
  ['{"a":1} and more', 'a', []],
  ['"text"', '', ['text']],
  ['false', '', ['false']],
  ['', '', []],
])('%j has at %j the texts %j', (json, path, texts) => {
  expect(textsAt(json, jsonPathOf(path))).toEqual(texts)
})
