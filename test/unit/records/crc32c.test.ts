import zlib from 'node:zlib'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { crc32c, nativeCrc32c } from '../../../src/records/crc32c.ts'

// From RFC 3720, appendix B.4, and the check value from the catalogues of CRC algorithms.
const KNOWN: readonly (readonly [string, Buffer, number])[] = [
  ['123456789', Buffer.from('123456789'), 0xe3069283],
  ['32 zeros', Buffer.alloc(32), 0x8a9136aa],
  ['32 ones', Buffer.alloc(32, 0xff), 0x62a8ab43],
  ['0 to 31', Buffer.from(Array.from({ length: 32 }, (_, i) => i)), 0x46dd794e],
  ['31 to 0', Buffer.from(Array.from({ length: 32 }, (_, i) => 31 - i)), 0x113fdb5c],
  ['nothing', Buffer.alloc(0), 0],
]

describe('crc32c', () => {
  it.each(KNOWN)('returns the published checksum of %s', (_, bytes, expected) => {
    expect(crc32c(bytes, 0, bytes.length)).toBe(expected)
    expect(nativeCrc32c()?.(bytes)).toBe(expected)
  })

  it('covers only the given range', () => {
    const bytes = Buffer.from('xx123456789yy')
    expect(crc32c(bytes, 2, 11)).toBe(0xe3069283)
  })

  it('is the same for long inputs, before and after they go to the native package', () => {
    const bytes = Buffer.alloc(300_007, 'abcde')
    const expected = zlib.crc32c(bytes.subarray(3, -2))
    for (let round = 0; round < 8; round++)
      expect(crc32c(bytes, 3, bytes.length - 2)).toBe(expected)
  })

  it('is the same with the native package and without it, for all lengths and offsets', async () => {
    const native = nativeCrc32c()
    expect(native).toBeDefined()
    await fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 2_000 }),
        fc.nat(20),
        fc.nat(20),
        (array, before, behind) => {
          const bytes = Buffer.concat([Buffer.alloc(before, 7), array, Buffer.alloc(behind, 9)])
          const end = before + array.length
          const expected = native?.(bytes.subarray(before, end))
          expect(crc32c(bytes, before, end)).toBe(expected)
        },
      ),
    )
  })
})
