import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { parseHttpUrl } from '../../../src/base/http-url.ts'
import { normalizeUnicode } from '../../../src/base/normalized.ts'
import { searchFor } from '../../../src/base/text-search.ts'

const textOf = (units: readonly string[], minLength: number, maxLength: number) =>
  fc.string({ unit: fc.constantFrom(...units), minLength, maxLength })

it('finds a long text where indexOf does', async () => {
  const blocks = ['a'.repeat(130), `${'a'.repeat(129)}b`, 'ab'.repeat(65)]
  const cases = fc.tuple(textOf(blocks, 2, 4), textOf([...blocks, 'a'], 8, 20), fc.nat(300))
  const found = (await fc.sample(cases, { numRuns: 500 })).filter(([wanted, text, from]) => {
    expect(searchFor(wanted)(text, from)).toBe(text.indexOf(wanted, from))
    return text.includes(wanted, from)
  })
  expect(found.length).toBeGreaterThan(50)
})

it('parses the URLs of HTTP that URL does, unless the host is too long for any name', async () => {
  const starts = fc.constantFrom('http:', ' HT\tTPS://', 'ftp://', '')
  await fc.assert(
    fc.property(starts, textOf([...'/\\@:?#a1é\n'], 0, 8), (start, rest) => {
      const url = URL.parse(start + rest)
      const expected = url?.protocol.startsWith('http') ? url.href : undefined
      expect(parseHttpUrl(start + rest)?.href).toBe(expected)
    }),
  )
  const long = 'é'.repeat(1_001)
  expect(parseHttpUrl(`http://${long}@bücher.example/${long}`)?.host).toBe('xn--bcher-kva.example')
  for (const start of ['http://', 'http:', ' ht\ntp:/\t\\/a@']) {
    expect(parseHttpUrl(start + long)).toBeUndefined()
  }
})

it('normalizes a text unless it has too many marks in a row', () => {
  expect(normalizeUnicode('e\u0301\ufb01'.repeat(200), 'NFKC')).toBe('éfi'.repeat(200))
  const marks = `e${'\u0301\u0316'.repeat(51)}`
  expect(normalizeUnicode(marks, 'NFKC')).toBe(marks)
})
