import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { exactText, parseExactJson } from '../../../src/base/json/exact-json.ts'
import { JsonSplitter, type Span } from '../../../src/base/json/json-splitter.ts'
import { JsonFault } from '../../../src/base/json/json-tokenizer.ts'
import {
  JsonSyntaxError,
  parseSchemaless,
} from '../../../src/services/connect/data/json-scanner.ts'
import { elementsOf, membersOf } from '../../../src/services/input/json-members.ts'
import { jsonValues } from '../../../src/services/input/json-values.ts'
import { ByteList } from '../../../src/services/sql/adhoc/byte-list.ts'
import { JsonScanner } from '../../../src/services/sql/adhoc/json-scanner.ts'

/** The lower bytes of the last three are a quote, a backslash and a line break. */
const SIGNS = [...'{}[]",:\\/ \n\r\t-+.eE019ux\x01é\u00a0\u0122\u015c\u010a']
const WORDS = ['true', 'nul', '\\u00e9', '\\"', '"a":', '"__proto__":1,', '\\\\', '']

const valid = fc
  .tuple(fc.jsonValue({ maxDepth: 2, stringUnit: 'grapheme' }), fc.nat(1))
  .map(([value, indent]) => JSON.stringify({ a: value, 'b"\\': [value, 1] }, null, indent))
const mutated = fc
  .tuple(valid, fc.nat(), fc.nat(2), fc.constantFrom(...SIGNS, ...WORDS))
  .map(([json, place, removed, added]) => {
    const characters = [...json]
    characters.splice(place % (characters.length + 1), removed, added)
    return characters.join('')
  })

/** Undefined if `read` throws this error. */
function unless<Value>(Refusal: new (...given: never[]) => Error, read: () => Value) {
  try {
    return read()
  } catch (error) {
    if (error instanceof Refusal) return undefined
    throw error
  }
}

function split(text: string, splitsArray: boolean, step = 7): string[] {
  const bytes = Buffer.from(text)
  const splitter = new JsonSplitter(bytes, { splitsArray })
  const spans: Span[] = []
  while (!splitter.isDone) splitter.scan(step, spans)
  return spans.map(({ start, end }) => bytes.toString('utf8', start, end))
}

async function streamed(text: string, splitsArray: boolean, size: number) {
  async function* chunks() {
    for (let at = 0; at < text.length; at += size) yield text.slice(at, at + size)
  }
  const values = []
  for await (const some of jsonValues(chunks(), splitsArray)) values.push(...some)
  return values
}

/** Each returns JSON with the value that it has read, or undefined if it refuses the text. */
const READERS: Record<string, (text: string) => string | undefined> = {
  JsonSplitter: (text) => {
    const values = unless(JsonFault, () => split(text, false))
    return values?.length === 1 ? values[0] : undefined
  },
  parseExactJson: (text) => unless(SyntaxError, () => exactText(parseExactJson(text))),
  'the scanner of Connect': (text) =>
    unless(JsonSyntaxError, () => exactText(parseSchemaless(text))),
  'the scanner of SQL': (text) => {
    const scanner = new JsonScanner({ needsAll: true, isNamed: () => true }, new ByteList())
    return scanner.scan(Buffer.from(text)) && text
  },
}

it.each(Object.entries(READERS))(
  '%s reads what JSON.parse does, and nothing else',
  { tags: 'system' },
  async (_, read) => {
    const check = (text: string) => {
      const json = read(text)
      expect(json && JSON.parse(json)).toEqual(unless(SyntaxError, () => JSON.parse(text)))
    }
    await fc.assert(fc.property(fc.oneof(valid, mutated, mutated), check), { numRuns: 1_000 })
  },
)

it('membersOf and elementsOf find the parts that JSON.parse does', async () => {
  const check = (text: string) => {
    const members = [...membersOf(text)!].map(([name, json]) => [name, JSON.parse(json)])
    expect(Object.fromEntries(members)).toEqual(JSON.parse(text))
    expect(elementsOf(` [${text} ,\n1.10,${text}]`)).toEqual([text, '1.10', text])
  }
  await fc.assert(fc.property(valid, check))
})

it('the values of arrays and lines are found, wherever a step or a chunk ends', async () => {
  const texts = fc.array(fc.oneof(valid, fc.json({ maxDepth: 0 })), { maxLength: 4 })
  const check = async (values: string[], step: number) => {
    const [array, lines] = [` [${values.join(' ,\r\n')}]\n`, values.join('\r\n')]
    expect(split(array, true, step)).toEqual(values)
    expect(split(lines, false, step)).toEqual(values)
    const expected = values.map((json, at) => ({
      text: JSON.stringify(JSON.parse(json)),
      line: [...values.slice(0, at), ''].join('\n').split('\n').length,
    }))
    expect(await streamed(array, true, step)).toEqual(expected)
    expect(await streamed(lines, false, step)).toEqual(expected)
  }
  await fc.assert(fc.property(texts, fc.integer({ min: 1, max: 50 }), check))
})

it('records may have byte order marks between them, and a comma behind the last', () => {
  expect(split('\ufeff[1\ufeff,\ufeff[2],]\ufeff', true)).toEqual(['1', '[2]'])
  for (const text of ['[[1,]]', '[[\ufeff1]]']) expect(() => split(text, true)).toThrow(JsonFault)
})

describe('parseExactJson', () => {
  it('keeps digits, half of a surrogate pair, and a member named __proto__', () => {
    const text = '{"__proto__":{"a":9007199254740993},"b":[1.10,1e999,-0,"\\ud800"]}'
    expect(exactText(parseExactJson(`\ufeff${text}`))).toBe(text)
    expect(parseExactJson('"\ud800"')).toBe('\ud800')
  })

  it.each([
    ['/* a\r\nb */ [1, // c\r secret]', 'a value is expected (line 3, column 2)'],
    ['["°€", “secret”]', 'a value is expected, not a special character (line 1, column 8)'],
    ['1 2', 'the end is expected (line 1, column 3)'],
    [' ', 'a value is expected at the end (line 1, column 2)'],
    ['['.repeat(301), 'it is nested more than 300 deep (line 1, column 301)'],
  ])('names the place of a fault, and quotes no data: %#', (text, cause) => {
    const parse = () => parseExactJson(text, { allowsComments: true })
    expect(parse).toThrow(new SyntaxError(`not valid JSON: ${cause}`))
  })
})

it('a column counts characters, also those of earlier chunks', async () => {
  await expect(streamed('1\n{"€":1,"b":2,x}', false, 3)).rejects.toThrow(
    'line 2 is not JSON: a name in double quotes is expected (column 14)',
  )
})
