import { expect, it } from 'vitest'
import { sizeText } from '../../../src/base/size-text.ts'

it.each([
  [0, '0 B'],
  [999, '999 B'],
  [1_000, '1 kB'],
  [999_999, '1 MB'],
  [12_345_678, '12.3 MB'],
  [120e9, '120 GB'],
])('%d bytes are %s', (bytes, text) => {
  expect(sizeText(bytes)).toBe(text)
})
