import { describe, expect, it } from 'vitest'
import { CBOR_ENCODING } from '../../../../src/gateways/kinesis/api/cbor.ts'
import { JSON_ENCODING } from '../../../../src/gateways/kinesis/api/encoding.ts'

const refusal = (text: string) =>
  expect.objectContaining({
    type: 'SerializationException',
    message: expect.stringContaining(text),
  })
const nested = (depth: number): object => (depth === 1 ? [] : [nested(depth - 1)])
const longTexts = (length: number) => Array.from({ length }, (_, at) => `${at}`.padStart(16_384))

describe.each([JSON_ENCODING, CBOR_ENCODING])('a body in $contentType', (encoding) => {
  const decoded = (value: object) => encoding.decode(Buffer.from(encoding.encode(value)))

  it('may have more than the largest request', () => {
    const Records = Array(2_000).fill({ Data: '', PartitionKey: 'k', ExplicitHashKey: '1' })
    const body = { Records, deep: [nested(298), nested(298)], texts: longTexts(17) }
    expect(decoded(body)).toEqual(body)
  })

  it.each([
    ['more than 20000', Array(20_000).fill({})],
    ['more than 300 deep', nested(301)],
    ['more than 16 names', Object.fromEntries(longTexts(17).map((name) => [name, [{}]]))],
  ])('is refused with %s', (text, value) => {
    expect(() => decoded(value)).toThrow(refusal(text))
  })
})

it('counts the depth of CBOR through tags, and lists without a length', () => {
  const decoded = (hex: string) => CBOR_ENCODING.decode(Buffer.from(hex, 'hex'))
  expect(decoded(`9f${'bf6161c101ff'.repeat(400)}ff`)).toEqual(Array(400).fill({ a: 1 }))
  expect(() => decoded('9f'.repeat(301))).toThrow(refusal('more than 300 deep'))
  expect(() => decoded('c1'.repeat(301))).toThrow(refusal('more than 300 deep'))
})
