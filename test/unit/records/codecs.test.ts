import zlib from 'node:zlib'
import * as fc from 'fast-check'
import lz4Napi from 'lz4-napi'
import nativeSnappy from 'snappy'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { assembleBlocks } from '../../../scripts/assemble.ts'
import { bigBuffers } from '../../../src/base/big-buffers.ts'
import { BLOCKS_MODULE } from '../../../src/records/codecs/blocks-module.ts'
import { WasmBlocks } from '../../../src/records/codecs/blocks-wasm.ts'
import {
  type Codec,
  CodecError,
  DecompressionLimitError,
  decompressedLimit,
  NATIVE_FROM_BYTES,
} from '../../../src/records/codecs/codec.ts'
import { codecById, codecByName } from '../../../src/records/codecs/codecs.ts'
import { gzip } from '../../../src/records/codecs/gzip.ts'
import { lz4, lz4With } from '../../../src/records/codecs/lz4.ts'
import { decompressBlock } from '../../../src/records/codecs/lz4-block.ts'
import { Output } from '../../../src/records/codecs/output.ts'
import { type NativeSnappy, snappy, snappyWith } from '../../../src/records/codecs/snappy.ts'
import { decompressElements } from '../../../src/records/codecs/snappy-block.ts'
import { xxhash32 } from '../../../src/records/codecs/xxhash32.ts'
import { zstd } from '../../../src/records/codecs/zstd.ts'

const absent = () => undefined
const lz4InScript = lz4With(absent, absent)
const snappyInScript = snappyWith(absent, absent)
const CODECS: Record<string, Codec> = {
  gzip,
  snappy,
  lz4,
  zstd,
  'snappy in JavaScript': snappyInScript,
  'lz4 in JavaScript': lz4InScript,
}
const NO_LIMIT = 1 << 30

const codec = (name: string) => CODECS[name]!

const texty = Buffer.from(
  Array.from({ length: 9_000 }, (_, i) => `{"id":${i},"name":"record ${i % 97}"}`).join('\n'),
)

/** Bytes that compress in some places only: literals, near and distant repeats, long runs. */
const patchwork = fc
  .array(
    fc.oneof(
      fc.uint8Array({ maxLength: 300 }),
      fc.tuple(fc.nat(255), fc.nat(3_000)).map(([byte, count]) => Buffer.alloc(count, byte)),
      fc.constant(Buffer.from('the same words again and again, ')),
    ),
    { maxLength: 60 },
  )
  .map((parts) => Buffer.concat(parts))

describe.each(Object.keys(CODECS))('codec %s', (name) => {
  it('is found by its number and its name', () => {
    expect(codecById(codec(name).id)?.name).toBe(codec(name).name)
    expect(codecByName(codec(name).name)?.id).toBe(codec(name).id)
  })

  it('restores the compressed bytes', async () => {
    await fc.assert(
      fc.property(patchwork, (bytes) => {
        const packed = codec(name).compress(bytes, 3)
        expect(codec(name).decompress(packed, NO_LIMIT).equals(bytes)).toBe(true)
      }),
      { numRuns: 60 },
    )
  })

  it('restores an empty input', () => {
    const empty = Buffer.alloc(0)
    expect(codec(name).decompress(codec(name).compress(empty, 3), 1)).toHaveLength(0)
  })

  it('compresses text', () => {
    const packed = codec(name).compress(texty, 3)
    expect(packed.length).toBeLessThan(texty.length / 2)
    expect(codec(name).decompress(packed, texty.length).equals(texty)).toBe(true)
  })

  it.each([100, 400, 3_000, 20_000])('holds little memory for results of %i bytes', (size) => {
    const inputs = Array.from({ length: 500 }, (_, at) => texty.subarray(at, at + size))
    const packed = inputs.map((bytes) => codec(name).compress(bytes, 3))
    const results = packed.map((bytes) => codec(name).decompress(bytes, NO_LIMIT))
    expect(Buffer.concat(results).equals(Buffer.concat(inputs))).toBe(true)
    const memories = [...new Set(results.map(({ buffer }) => buffer))]
    const heldBytes = memories.reduce((sum, { byteLength }) => sum + byteLength, 0)
    expect(heldBytes / results.length).toBeLessThan(16 * size)
  })

  it('refuses to exceed the size limit', () => {
    const zeros = Buffer.alloc(4 << 20)
    const packed = codec(name).compress(zeros, 3)
    expect(packed.length).toBeLessThan(zeros.length / 10)
    expect(() => codec(name).decompress(packed, zeros.length - 1)).toThrow(DecompressionLimitError)
    expect(codec(name).decompress(packed, zeros.length)).toHaveLength(zeros.length)
  })

  it('throws only CodecError for invalid data', async () => {
    const packed = codec(name).compress(texty.subarray(0, 20_000), 3)
    await fc.assert(
      fc.property(fc.nat(packed.length - 1), fc.integer({ min: 1, max: 255 }), (at, change) => {
        const broken = Buffer.from(packed)
        broken[at] = broken[at]! ^ change
        expectBytesOrCodecError(() => codec(name).decompress(broken, 1 << 20))
        expectBytesOrCodecError(() => codec(name).decompress(packed.subarray(0, at), 1 << 20))
      }),
      { numRuns: 150 },
    )
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        expectBytesOrCodecError(() => codec(name).decompress(Buffer.from(bytes), 1 << 20))
      }),
    )
  })
})

function expectBytesOrCodecError(decompress: () => Buffer): void {
  try {
    expect(decompress().length).toBeLessThanOrEqual(1 << 20)
  } catch (error) {
    expect(error).toBeInstanceOf(CodecError)
  }
}

describe.each([
  ['lz4', lz4With(() => lz4Napi, WasmBlocks.load), lz4InScript],
  ['snappy', snappyWith(() => nativeSnappy as NativeSnappy, WasmBlocks.load), snappyInScript],
])('%s with and without its package and WebAssembly', (_name, native, inScript) => {
  const outcomeOf = (codec: Codec, packed: Buffer) => {
    try {
      return codec.decompress(packed, 1 << 20, true).toString('latin1')
    } catch (error) {
      if (!(error instanceof CodecError)) throw error
      return error
    }
  }

  it('read what the other has written', async () => {
    await fc.assert(
      fc.property(patchwork, (bytes) => {
        expect(native.decompress(inScript.compress(bytes, 0), NO_LIMIT).equals(bytes)).toBe(true)
        expect(inScript.decompress(native.compress(bytes, 0), NO_LIMIT).equals(bytes)).toBe(true)
      }),
    )
  })

  it('agree on damaged data', async () => {
    const packed = native.compress(texty.subarray(0, 20_000), 0)
    expect(packed.length).toBeGreaterThan(NATIVE_FROM_BYTES + 100)
    const change = fc.tuple(fc.nat(packed.length - 1), fc.oneof(fc.constant(0), fc.nat(255)))
    await fc.assert(
      fc.property(fc.array(change, { minLength: 1, maxLength: 3 }), (changes) => {
        const broken = Buffer.from(packed)
        for (const [at, byte] of changes) broken[at] = byte
        expect(outcomeOf(native, broken)).toEqual(outcomeOf(inScript, broken))
      }),
      { numRuns: 3_000 },
    )
  })
})

describe('the decoders in WebAssembly', () => {
  it('are those of blocks.wat', async () => {
    expect(BLOCKS_MODULE).toBe(await assembleBlocks())
  })

  const inScript = {
    lz4: (output: Output, limit: number) =>
      decompressBlock(output, 0, output.source.length, 0, 0, limit),
    snappy: (output: Output, limit: number) =>
      decompressElements(output, 0, output.source.length, 0, limit) ? limit : -1,
  }

  it.each(['lz4', 'snappy'] as const)(
    'agree with JavaScript on short blocks of %s',
    async (name) => {
      const wasm = WasmBlocks.load()!
      // Tokens, lengths and distances at the edges of both formats.
      const bytes = [0, 0, 0, 0, 1, 1, 1, 2, 3, 4, 5, 15, 16, 17, 31, 32, 240, 244, 252, 254, 255]
      const blocks = await fc.sample(fc.array(fc.constantFrom(...bytes), { maxLength: 9 }), {
        numRuns: 20_000,
        seed: 1,
      })
      let valid = 0
      for (const tail of blocks) {
        // Begins with two literals, so that a match may follow.
        const block = Buffer.from([
          name === 'lz4' ? 0x20 + ((tail.pop() ?? 0) % 16) : 4,
          7,
          8,
          ...tail,
        ])
        const [ours, theirs] = [new Output(block, 300), new Output(block, 300)]
        const size = wasm.decompress(name, ours, 0, block.length, 0, 300)
        const limit = size < 0 ? 300 : size
        const agrees =
          inScript[name](theirs, limit) === size &&
          (size < 0 ||
            (ours.bytes.compare(theirs.bytes, 0, size, 0, size) === 0 &&
              wasm.decompress(name, ours, 0, block.length, 0, size) === size &&
              wasm.decompress(name, ours, 0, block.length, 0, size - 1) === -1))
        if (!agrees) expect.fail(block.toString('hex'))
        if (size >= 0) valid++
      }
      expect(valid).toBeGreaterThan(1_000)
    },
  )

  it('leave a snappy block that exceeds their memory to JavaScript', () => {
    const large = Buffer.concat(Array.from({ length: 50 }, () => texty))
    expect(snappy.decompress(nativeSnappy.compressSync(large), NO_LIMIT).equals(large)).toBe(true)
  })
})

describe('gzip', () => {
  it('is compatible with zlib in both directions', () => {
    expect(gzip.decompress(zlib.gzipSync(texty), NO_LIMIT).equals(texty)).toBe(true)
    expect(zlib.gunzipSync(gzip.compress(texty, -1)).equals(texty)).toBe(true)
  })

  it('reports large output, and in little memory frees it at its last release', () => {
    const [sizeBytes, onAllocated] = [4_000_000, vi.fn()]
    const packed = zlib.gzipSync(Buffer.alloc(sizeBytes))
    Object.assign(bigBuffers, { maxFreeBytes: 0, onAllocated })
    onTestFinished(() => {
      Object.assign(bigBuffers, { maxFreeBytes: Infinity, onAllocated: undefined })
    })
    const output = gzip.decompress(packed, NO_LIMIT)
    expect(onAllocated).toHaveBeenCalledOnce()
    bigBuffers.retain(output)
    bigBuffers.release(output)
    expect(output).toHaveLength(sizeBytes)
    bigBuffers.release(output)
    expect(output).toHaveLength(0)
  })
})

it.each([gzip, zstd])(
  'in little memory, $name frees a usual batch at its release, and no memory that others share',
  (codec) => {
    bigBuffers.maxFreeBytes = 0
    onTestFinished(() => {
      bigBuffers.maxFreeBytes = Infinity
    })
    const lengths = [500, 500_000].map((sizeBytes) => {
      const output = codec.decompress(codec.compress(Buffer.alloc(sizeBytes), 1), NO_LIMIT)
      bigBuffers.release(output)
      return output.length
    })
    expect(lengths).toEqual([500, 0])
  },
)

describe('snappy', () => {
  it('writes the xerial framing', () => {
    const packed = snappy.compress(Buffer.from('abc'), 0)
    expect(packed.subarray(0, 16).toString('hex')).toBe('82534e41505059000000000100000001')
    expect(packed.readInt32BE(16)).toBe(packed.length - 20)
  })

  it('reads a single raw block, as sent by some producers', () => {
    const packed = snappy.compress(Buffer.from('abcabcabcabcabc'), 0)
    expect(snappy.decompress(packed.subarray(20), 100).toString()).toBe('abcabcabcabcabc')
  })

  it('adds up the sizes of all blocks before it decompresses the first', () => {
    const block = snappy.compress(Buffer.alloc(1000), 0)
    const twice = Buffer.concat([block, block.subarray(16)])
    expect(snappy.decompress(twice, 2000)).toHaveLength(2000)
    expect(() => snappy.decompress(twice, 1999)).toThrow(CodecError)
  })
})

describe('lz4', () => {
  it('is compatible with another implementation in both directions', async () => {
    await fc.assert(
      fc.property(
        patchwork,
        fc.boolean(),
        fc.boolean(),
        (bytes, contentChecksum, blockChecksums) => {
          expect(lz4Napi.decompressFrameSync(lz4.compress(bytes, 9)).equals(bytes)).toBe(true)
          const theirs = lz4Napi.compressFrameSync(bytes, { contentChecksum, blockChecksums })
          expect(lz4.decompress(theirs, NO_LIMIT, true).equals(bytes)).toBe(true)
        },
      ),
      { numRuns: 60 },
    )
  })

  it('has the checksum of the specification', () => {
    expect(xxhash32(Buffer.alloc(0))).toBe(0x02cc5d05)
    expect(xxhash32(Buffer.from('Nobody inspects the spammish repetition'))).toBe(0xe2293b2f)
  })

  it('writes the frame header that Java clients verify', () => {
    expect(lz4.compress(Buffer.from('abc'), 9).subarray(0, 7).toString('hex')).toBe(
      '04224d18604082',
    )
  })

  it('reads a stored frame with a wrong checksum, a content size and blocks that refer to earlier ones', () => {
    // 100,000 times 'a' in two blocks of 64 KiB, the second of which refers to the first.
    const frame = Buffer.concat([
      Buffer.from('04224d184c40a0860100000000002a', 'hex'),
      linkedBlock(65_536, true),
      linkedBlock(100_000 - 65_536, false),
      Buffer.alloc(8),
    ])
    expect(lz4.decompress(frame, 100_000).equals(Buffer.alloc(100_000, 'a'))).toBe(true)
  })
})

/**
 * A block of 'a' only: a literal and a match, or just a match into the previous block, then five
 * literals.
 */
function linkedBlock(length: number, first: boolean): Buffer {
  const literals = first ? [0x61] : []
  let rest = length - literals.length - 5 - 4 - 15
  const extra: number[] = []
  for (; rest >= 255; rest -= 255) extra.push(255)
  extra.push(rest)
  const token = (literals.length << 4) | 15
  const block = Buffer.from([token, ...literals, 1, 0, ...extra, 0x50, ...Buffer.from('aaaaa')])
  const size = Buffer.alloc(4)
  size.writeUInt32LE(block.length)
  return Buffer.concat([size, block])
}

describe('zstd', () => {
  const { compress, decompress } = zstd
  // 'abcd' 50 times, compressed by zstd 1.5: from a file (with size and checksum), and from a pipe
  // without checksum.
  const OF_FILE = '28b52ffd24c85d000020616263640100c12947045762f538'
  const OF_PIPE = '28b52ffd00585d000020616263640100c1294704'

  it('limits a frame without a content size by what it really has', () => {
    const frame = Buffer.from(OF_PIPE, 'hex')
    expect(decompress(frame, 200)).toHaveLength(200)
    expect(() => decompress(frame, 199)).toThrow(DecompressionLimitError)
  })

  it('verifies the checksum of a frame', () => {
    const wrong = Buffer.from(OF_FILE.replace(/38$/, '39'), 'hex')
    expect(() => decompress(wrong, 200)).toThrow(/^zstd: .*checksum/)
  })

  it.each([OF_FILE, OF_PIPE])('reads a frame of the reference implementation', (hex) => {
    expect(decompress(Buffer.from(hex, 'hex'), 1 << 20).toString()).toBe('abcd'.repeat(50))
  })

  it('reads a stored frame with a window above 128 MiB, and refuses a new one', () => {
    // No content size, window byte 0xa0 (1 GiB), one uncompressed block of five bytes.
    const frame = Buffer.concat([Buffer.from('28b52ffd00a0290000', 'hex'), Buffer.from('hello')])
    expect(decompress(frame, 100).toString()).toBe('hello')
    expect(() => decompress(frame, 100, true)).toThrow('the window is larger than 128 MiB')
  })

  it('reads several frames, and ignores skippable ones', () => {
    const one = compress(Buffer.from('one '), 3)
    const skippable = Buffer.from('502a4d1803000000aabbcc', 'hex')
    const two = compress(Buffer.from('two'), 3)
    const frames = Buffer.concat([skippable, one, skippable, two, skippable])
    expect(decompress(frames, 7).toString()).toBe('one two')
  })

  it('reads the next frame if one ends exactly with a chunk of the output', () => {
    // The first chunk has 1,024 bytes, since these frames declare no size.
    const params = { [zlib.constants.ZSTD_c_contentSizeFlag]: 0 }
    const frame = zlib.zstdCompressSync(Buffer.alloc(1024, 'a'), { params })
    expect(decompress(Buffer.concat([frame, frame, frame]), NO_LIMIT)).toHaveLength(3 * 1024)
  })
})

describe('decompressedLimit', () => {
  it('is a thousand times the compressed size plus 32 MiB, and at most 128 MiB', () => {
    const limits = { maxBytes: 128 << 20, maxRatio: 1000 }
    expect(decompressedLimit(100, limits)).toBe(100_000 + (32 << 20))
    expect(decompressedLimit(1 << 20, limits)).toBe(128 << 20)
  })
})
