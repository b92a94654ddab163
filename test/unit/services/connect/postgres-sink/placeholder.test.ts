import { expect, it } from 'vitest'
import { parseSchemaless } from '../../../../../src/services/connect/data/json-scanner.ts'
import { Placeholder } from '../../../../../src/services/connect/postgres/sink/values/placeholder.ts'

it.each(['gone', 'hex:676f6e65'])('the placeholder %s is recognized in each type', (setting) => {
  const placeholder = new Placeholder(setting)
  const typed = ['gone', Buffer.from('gone'), ['gone'], [103, 111n, 110, 101], [['gone', 'gone']]]
  const plain = ['"Z29uZQ=="', '[103,111,110,101.0]', '{"gone":"gone"}'].map((text) =>
    parseSchemaless(text),
  )
  expect([...typed, ...plain].filter((value) => !placeholder.is(value))).toEqual([])
  const others = ['gone ', '', null, 1, [], ['gone', 'gone'], [103, 111, 110, 0], Buffer.from('go')]
  expect(others.filter((value) => placeholder.is(value))).toEqual([])
})
