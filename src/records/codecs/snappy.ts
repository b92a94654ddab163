import { once } from '../../base/once.ts'
import { requireBundledPackage, requireOptionalPackage } from '../../base/packages.ts'
import { MAX_WASM_BLOCK_BYTES, WasmBlocks } from './blocks-wasm.ts'
import { type Codec, CodecError, DecompressionLimitError, NATIVE_FROM_BYTES } from './codec.ts'
import { Output } from './output.ts'
import { decompressElements } from './snappy-block.ts'

/** The part of the package snappy used here. */
export interface NativeSnappy {
  compressSync(bytes: Buffer, options: typeof COPIED): Buffer
}

/**
 * Makes the native package copy its output. Its own memory is freed only after a turn of the event
 * loop, which makes it three times slower.
 */
const COPIED = { copyOutputData: true }

/**
 * Java clients use the framing of the xerial library: this magic, int32 version, int32 oldest
 * compatible version, then blocks of int32 length and raw snappy. Some other clients send one raw
 * block. Both can be read; the first is written. Neither has a checksum.
 */
const XERIAL_MAGIC = Buffer.from([0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0x00])
const XERIAL_HEADER_BYTES = 16
const XERIAL_VERSION = 1
const BLOCK_BYTES = 32 * 1024
/** The highest compression ratio that snappy can reach: three bytes can stand for 64. */
const BEST_RATIO = 22

/**
 * The package snappyjs, which has no types. It is used only to compress, because its decompression
 * accepts blocks that are longer or shorter than they declare.
 */
const snappyjs = once(
  () => requireBundledPackage('snappyjs') as { compress(bytes: Buffer): Buffer },
)

/** The native package compresses, and WebAssembly decompresses. */
export function snappyWith(
  loadNative: () => NativeSnappy | undefined,
  loadWasm: () => WasmBlocks | undefined,
): Codec {
  const nativeFor = (sizeBytes: number) =>
    sizeBytes < NATIVE_FROM_BYTES ? undefined : loadNative()
  return {
    name: 'snappy',
    id: 2,
    compress: (bytes) => compressFramed(bytes, nativeFor(bytes.length)),
    decompress(bytes, maxBytes) {
      let total = 0
      forEachBlock(bytes, (_start, _end, sizeBytes) => {
        total += sizeBytes
      })
      if (total > maxBytes) throw new DecompressionLimitError('snappy', maxBytes)
      const output = new Output(bytes, total)
      let filled = 0
      const wasm = total >= NATIVE_FROM_BYTES ? loadWasm() : undefined
      forEachBlock(bytes, (start, end, sizeBytes) => {
        const limit = filled + sizeBytes
        const isSound =
          wasm !== undefined && Math.max(end - start, sizeBytes) <= MAX_WASM_BLOCK_BYTES
            ? wasm.decompress('snappy', output, start, end, filled, limit) === limit
            : decompressElements(output, start, end, filled, limit)
        if (!isSound) throw new CodecError('snappy: broken block')
        filled = limit
      })
      return output.bytes.subarray(0, total)
    },
  }
}

// The package has types, but `require` does not provide them.
export const snappy = snappyWith(
  once(() => requireOptionalPackage('snappy') as NativeSnappy | undefined),
  WasmBlocks.load,
)

function compressFramed(bytes: Buffer, native: NativeSnappy | undefined): Buffer {
  const header = Buffer.alloc(XERIAL_HEADER_BYTES)
  XERIAL_MAGIC.copy(header)
  header.writeInt32BE(XERIAL_VERSION, 8)
  header.writeInt32BE(XERIAL_VERSION, 12)
  const parts: Buffer[] = [header]
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
    const plain = bytes.subarray(at, at + BLOCK_BYTES)
    const block = native?.compressSync(plain, COPIED) ?? snappyjs().compress(plain)
    const length = Buffer.allocUnsafe(4)
    length.writeInt32BE(block.length)
    parts.push(length, block)
  }
  return Buffer.concat(parts)
}

function isFramed(bytes: Buffer): boolean {
  return (
    bytes.length >= XERIAL_HEADER_BYTES && XERIAL_MAGIC.compare(bytes, 0, XERIAL_MAGIC.length) === 0
  )
}

/** Called with the range of a block's compressed data, and the size that the block declares. */
type VisitBlock = (start: number, end: number, sizeBytes: number) => void

function forEachBlock(bytes: Buffer, visit: VisitBlock): void {
  if (!isFramed(bytes)) {
    visitBlock(bytes, 0, bytes.length, visit)
    return
  }
  for (let at = XERIAL_HEADER_BYTES; at < bytes.length;) {
    const length = at + 4 <= bytes.length ? bytes.readInt32BE(at) : -1
    if (length < 1 || at + 4 + length > bytes.length) throw new CodecError('snappy: broken framing')
    visitBlock(bytes, at + 4, at + 4 + length, visit)
    at += 4 + length
  }
}

function visitBlock(bytes: Buffer, start: number, end: number, visit: VisitBlock): void {
  let sizeBytes = 0
  for (let index = 0; index < 5 && start + index < end; index++) {
    const byte = bytes[start + index]!
    sizeBytes += (byte & 127) * 2 ** (7 * index)
    if (byte >= 128) continue
    if (sizeBytes > BEST_RATIO * (end - start)) break
    visit(start + index + 1, end, sizeBytes)
    return
  }
  throw new CodecError('snappy: broken length')
}
