import { gzipSync } from 'node:zlib'
import lz4Napi from 'lz4-napi'
import { compressSync as snappyBlock } from 'snappy'
import { type BatchFields, batchOf, recordOf } from './batches.ts'

// Compressed batches that a broker must take or refuse. None is made with the broker's own codecs.

export interface CompressedCase {
  readonly name: string
  readonly batch: Buffer
  /** Number of offsets that the batch takes; 0 if it must be refused. */
  readonly offsets: number
}

const join = (...parts: (Buffer | string)[]) =>
  Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part, 'hex') : part)))

function changed(bytes: Buffer, at: number, bits = 1): Buffer {
  const copy = Buffer.from(bytes)
  const index = at < 0 ? bytes.length + at : at
  copy[index] = copy[index]! ^ bits
  return copy
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(value)
  return bytes
}

/**
 * A frame with one uncompressed block, and with a window (by default of 128 KiB) instead of a size.
 */
function zstdFrame(content: Buffer, window = '38'): Buffer {
  const block = Buffer.alloc(3)
  block.writeUIntLE((content.length << 3) | 1, 0, 3)
  return join('28b52ffd00', window, block, content)
}

function xerial(...contents: Buffer[]): Buffer {
  const blocks = contents.map((content) => snappyBlock(content))
  const framed = blocks.flatMap((block) => [int32(block.length), block])
  return join('82534e41505059000000000100000001', ...framed)
}

export const COMPRESSORS = [
  { name: 'gzip', id: 1, compress: (bytes: Buffer) => gzipSync(bytes) },
  { name: 'snappy', id: 2, compress: (bytes: Buffer) => xerial(bytes) },
  { name: 'lz4', id: 3, compress: (bytes: Buffer) => lz4Napi.compressFrameSync(bytes) },
  { name: 'zstd', id: 4, compress: (bytes: Buffer) => zstdFrame(bytes) },
] as const

/** Long and varied enough for the native packages. */
const VALUE = Buffer.from(Array.from({ length: 900 }, (_, index) => index * index).join(' '))
const recordAt = (offsetDelta: number) =>
  recordOf({ key: Buffer.from('k'), value: VALUE }, offsetDelta)
const [first, second, third] = [recordAt(0), recordAt(1), recordAt(2)]
const two = join(first, second)
const JUNK = Buffer.from('junkjunk')
/** Two records with the key k and the value v, by `zstd --check` 1.5.4. */
const ZSTD_WITH_CHECKSUM = join('28b52ffd045891000010000000026b02760010000002026b027600ce094af4')

export function compressedCases(): CompressedCase[] {
  const cases: CompressedCase[] = []
  const add = (offsets: number, name: string, id: number, payload: Buffer, more?: BatchFields) => {
    const fields = { attributes: id, payload, recordCount: 2, lastOffsetDelta: 1, ...more }
    cases.push({ name, batch: batchOf([], fields), offsets })
  }
  const take = add.bind(undefined, 2)
  const refuse = add.bind(undefined, 0)
  const declaring = (count: number) => ({ recordCount: count, lastOffsetDelta: count - 1 })

  for (const { name, id, compress } of COMPRESSORS) {
    take(`${name}: two records`, id, compress(two))
    refuse(`${name}: bytes of no codec`, id, Buffer.from('this is not compressed'))
    refuse(`${name}: no bytes`, id, Buffer.alloc(0))
    refuse(`${name}: cut short`, id, compress(two).subarray(0, -9))
    refuse(`${name}: bytes after the end`, id, join(compress(two), JUNK))
    refuse(`${name}: no records`, id, compress(Buffer.alloc(0)))
    refuse(`${name}: text instead of records`, id, compress(VALUE))
    refuse(`${name}: three records declared as one`, id, compress(join(two, third)), declaring(1))
    refuse(`${name}: two records declared as three`, id, compress(two), declaring(3))
    refuse(`${name}: two records declared as 2^31 - 1`, id, compress(two), declaring(2 ** 31 - 1))
    refuse(`${name}: two records with one offset`, id, compress(join(first, first)))
    refuse(`${name}: a gap in the offsets`, id, compress(join(first, third)))
  }

  take('gzip: two members', 1, join(gzipSync(first), gzipSync(second)))
  take('gzip: zeros after the end', 1, join(gzipSync(two), '00000000'))
  refuse('gzip: one byte after the end', 1, join(gzipSync(two), '1f'))
  refuse('gzip: a wrong checksum', 1, changed(gzipSync(two), -5))
  refuse('gzip: a wrong size', 1, changed(gzipSync(two), -4))

  take('snappy: one raw block', 2, snappyBlock(two))
  take('snappy: two blocks', 2, xerial(first, second))
  refuse('snappy: a block that is longer than it says', 2, changed(snappyBlock(two), 1, 0x40))
  // The last byte of a record without headers is 0.
  const short = join(snappyBlock(two).subarray(0, 2), snappyBlock(two.subarray(0, -1)).subarray(2))
  refuse('snappy: a block that is shorter than it says', 2, short)

  const checked = lz4Napi.compressFrameSync(two, { blockChecksums: true, contentChecksum: true })
  const blocks = lz4Napi.compressFrameSync(two).subarray(7)
  take('lz4: all checksums', 3, checked)
  refuse('lz4: a wrong checksum of the header', 3, changed(checked, 6))
  refuse('lz4: a wrong checksum of a block', 3, changed(checked, -9))
  refuse('lz4: a wrong checksum of the content', 3, changed(checked, -1))
  refuse('lz4: linked blocks', 3, join('04224d184040c0', blocks))
  refuse('lz4: two frames', 3, join(...[first, second].map(COMPRESSORS[2].compress)))

  take('zstd: two frames', 4, join(zstdFrame(first), zstdFrame(second)))
  take('zstd: a skippable frame first', 4, join('502a4d1800000000', zstdFrame(two)))
  take('zstd: a skippable frame last', 4, join(zstdFrame(two), '502a4d1801000000ff'))
  take('zstd: a window of 128 MiB', 4, zstdFrame(two, '88'))
  take('zstd: a checksum', 4, ZSTD_WITH_CHECKSUM)
  refuse('zstd: a wrong checksum', 4, changed(ZSTD_WITH_CHECKSUM, -1))
  refuse('zstd: a skippable frame cut short', 4, join(zstdFrame(two), '502a4d1802000000ff'))
  refuse('zstd: a window of 256 MiB', 4, zstdFrame(two, '90'))
  return cases
}
