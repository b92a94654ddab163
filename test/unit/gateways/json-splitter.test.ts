import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { JsonFault, JsonSplitter, type Span } from '../../../src/base/json/json-splitter.ts'

function split(text: string, splitsArray: boolean, step = 1_000): string[] | undefined {
  const bytes = Buffer.from(text)
  const splitter = new JsonSplitter(bytes, splitsArray)
  const spans: Span[] = []
  try {
    while (!splitter.isDone) splitter.scan(step, spans)
  } catch (error) {
    if (error instanceof JsonFault) return undefined
    throw error
  }
  return spans.map(({ start, end }) => bytes.toString('utf8', start, end))
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

describe('JsonSplitter', () => {
  it('finds the values of arrays and lines, wherever it stops', () => {
    const texts = fc.array(
      fc.jsonValue({ maxDepth: 3 }).map((each) => JSON.stringify(each, null, 1)),
    )
    fc.assert(
      fc.property(texts, fc.integer({ min: 1, max: 50 }), (values, step) => {
        expect(split(` [${values.join(' ,\r\n')}]\n`, true, step)).toEqual(values)
        expect(split(values.join('\n'), false, step)).toEqual(values)
      }),
    )
  })

  it('accepts what JSON.parse does, and nothing else', () => {
    const signs = [...'{}[]",:\\ \n\t-+.eE019ux\x01é', 'true', 'nul', '\\u00e9', '"a":', '']
    const edit = fc.tuple(fc.json({ maxDepth: 2 }), fc.nat(), fc.nat(2), fc.constantFrom(...signs))
    fc.assert(
      fc.property(edit, ([json, place, removed, added]) => {
        const at = place % (json.length + 1)
        const text = `[${json.slice(0, at)}${added}${json.slice(at + removed)}]`
        expect([text, split(text, false)?.length === 1]).toEqual([text, isJson(text)])
      }),
      { numRuns: 1_000 },
    )
  })
})
