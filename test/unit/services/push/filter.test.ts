import { describe, expect, it } from 'vitest'
import { FilterError, parseFilter } from '../../../../src/services/push/filter.ts'

const header = (key: string, value: string | Buffer | null) => ({
  key,
  value: value === null ? null : Buffer.from(value),
})

const record = {
  key: Buffer.from('order-42'),
  headers: [
    header('type', 'order.paid'),
    header('tag', 'a'),
    header('tag', 'b'),
    header('empty', null),
    header('x.y z', 'say "hi"\n'),
    header('größe', '😀'),
    header('binary', Buffer.from([0xff])),
    header('AND', 'OR'),
  ],
}

describe('a filter', () => {
  it.each([
    ['', true],
    [' \n', true],
    ['key = "order-42"', true],
    ["key='order-4'", false],
    ['key != "order-42"', false],
    ['hasPrefix(key, "order-")', true],
    ['hasPrefix(key, "order-421")', false],
    ['attributes.type = "order.paid"', true],
    ['headers.type = "ORDER.PAID"', false],
    ['headers:type', true],
    ['attributes:"x.y z"', true],
    ['headers:missing', false],
    ['headers:empty', true],
    ['headers.empty = ""', false],
    ['headers.missing != "x"', true],
    ['hasPrefix(headers.missing, "")', false],
    ['headers.tag = "a" AND headers.tag = "b"', true],
    ['headers.tag != "a"', false],
    [String.raw`headers."x.y z" = "say \"hi\"\n"`, true],
    [String.raw`headers.größe = "\ud83d\ude00"`, true],
    ['headers.binary = "\ufffd"', false],
    ['headers.AND = "OR"', true],
    ['NOT headers:type', false],
    ['-headers:missing', true],
    ['NOT headers:missing AND headers:other', false],
    ['headers:a OR headers:b OR headers:type', true],
    ['headers:type AND (key = "x" OR NOT hasPrefix(headers.type, "user."))', true],
  ])('%s is %s', (text, expected) => {
    expect(parseFilter(text)(record)).toBe(expected)
  })

  it('matches no text with a null key', () => {
    const keyless = { key: null, headers: [] }
    const results = ['key = ""', 'hasPrefix(key, "")', 'key != ""'].map(parseFilter)
    expect(results.map((filter) => filter(keyless))).toEqual([false, false, true])
  })

  it.each([
    ['value = "x"', 'has "value" at character 1, where it needs key or headers.NAME'],
    ['key = 42', 'has "42" at character 7, where it needs a text in quotes'],
    ['key == "x"', 'has "=" at character 6, where it needs a text in quotes'],
    ['key = "open', 'at character 7, where it needs a text in quotes'],
    ['key', 'ends, where it needs = or !='],
    ['(headers:a', 'ends, where it needs )'],
    ['headers:', 'ends, where it needs the name of a header'],
    ['headers ":" a', 'where it needs .'],
    ['headers:a and headers:b', 'has "and" at character 11, where it needs AND, OR or the end'],
    ['headers:a AND headers:b OR headers:c', 'needs parentheses'],
    [`${'('.repeat(100)}headers:a${')'.repeat(100)}`, 'at most 32 levels'],
    [`${'NOT '.repeat(100)}headers:a`, 'at most 32 levels'],
    [`key = "${'x'.repeat(5_000)}"`, 'at most 4096 characters'],
  ])('refuses text %#, and says why', (text, reason) => {
    expect(() => parseFilter(text)).toThrow(FilterError)
    expect(() => parseFilter(text)).toThrow(reason)
  })
})
