import { bigBuffers, POOLED_FROM_BYTES } from '../../base/big-buffers.ts'
import { once } from '../../base/once.ts'
import { requireOptionalPackage } from '../../base/packages.ts'
import { MAX_WASM_BLOCK_BYTES, WasmBlocks } from './blocks-wasm.ts'
import {
  asCodecError,
  type Codec,
  CodecError,
  DecompressionLimitError,
  NATIVE_FROM_BYTES,
} from './codec.ts'
import { compressBlock, decompressBlock } from './lz4-block.ts'
import {
  forEachBlock,
  hasIndependentBlocks,
  type Lz4Frame,
  readFrameHeader,
  STORED,
  verifyFrame,
} from './lz4-frame.ts'
import { Output } from './output.ts'

/**
 * The part of lz4-napi used here. Its blocks start with their decompressed size as a little-endian
 * uint32.
 */
export interface NativeLz4 {
  compressSync(bytes: Buffer): Buffer
}

/** The frame header: version 1, independent blocks of 64 KiB, and a checksum of those two bytes. */
const HEADER = Buffer.from([0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82])
const BLOCK_BYTES = 64 * 1024
/** Highest compression ratio that LZ4 can reach. */
const BEST_RATIO = 255
/** A result that fills less than this share of its buffer is copied out of it. */
const MIN_FILLED_SHARE = 1 / 8

/** The native package compresses, and WebAssembly decompresses. Both get blocks, not frames. */
export function lz4With(
  loadNative: () => NativeLz4 | undefined,
  loadWasm: () => WasmBlocks | undefined,
): Codec {
  const nativeFor = (sizeBytes: number) =>
    sizeBytes < NATIVE_FROM_BYTES ? undefined : loadNative()
  return {
    name: 'lz4',
    id: 3,
    compress: (bytes) => compressFrame(bytes, nativeFor(bytes.length)),
    decompress(bytes, maxBytes, isStrict = false) {
      try {
        const frame = readFrameHeader(bytes)
        const content = decompressFrame(bytes, frame, maxBytes, loadWasm)
        if (isStrict) verifyFrame(bytes, frame, content)
        return content
      } catch (error) {
        throw asCodecError(error, 'lz4')
      }
    },
  }
}

// The package has types, but `require` does not provide them.
export const lz4 = lz4With(
  once(() => requireOptionalPackage('lz4-napi') as NativeLz4 | undefined),
  WasmBlocks.load,
)

function compressFrame(bytes: Buffer, native: NativeLz4 | undefined): Buffer {
  const blocks = Math.ceil(bytes.length / BLOCK_BYTES)
  const out = Buffer.allocUnsafe(HEADER.length + bytes.length + 4 * blocks + 4)
  let at = HEADER.copy(out)
  for (let start = 0; start < bytes.length; start += BLOCK_BYTES) {
    const end = Math.min(start + BLOCK_BYTES, bytes.length)
    const block = native?.compressSync(bytes.subarray(start, end)).subarray(4)
    let size = -1
    if (block === undefined) size = compressBlock(bytes, start, end, out, at + 4)
    else if (block.length < end - start) size = block.copy(out, at + 4)
    if (size < 0) bytes.copy(out, at + 4, start, end)
    out.writeUInt32LE(size < 0 ? STORED + end - start : size, at)
    at += 4 + (size < 0 ? end - start : size)
  }
  out.writeUInt32LE(0, at)
  return out.subarray(0, at + 4)
}

function decompressFrame(
  bytes: Buffer,
  frame: Lz4Frame,
  maxBytes: number,
  loadWasm: () => WasmBlocks | undefined,
): Buffer {
  const boundOf = (sizeBytes: number, isStored: boolean) =>
    isStored ? sizeBytes : Math.min(frame.maxBlockBytes, sizeBytes * BEST_RATIO)
  // This bound on the output assumes full blocks, and is usually exact to within one block.
  let bound = 0
  forEachBlock(bytes, frame, (start, end, isStored) => {
    bound += boundOf(end - start, isStored)
  })
  // The output has room for a block that crosses the limit, to tell it from a broken one.
  const capacity = Math.min(bound, maxBytes + frame.maxBlockBytes)
  // Only stored blocks tell their size. All others get pooled memory, since most of it goes unused.
  const isExact = bound < bytes.length
  const output = new Output(bytes, isExact ? capacity : Math.max(capacity, POOLED_FROM_BYTES))
  const isIndependent = hasIndependentBlocks(frame)
  const wasm = isIndependent && bytes.length >= NATIVE_FROM_BYTES ? loadWasm() : undefined
  let filled = 0
  forEachBlock(bytes, frame, (start, end, isStored) => {
    const room = boundOf(end - start, isStored)
    if (isStored) {
      bytes.copy(output.bytes, filled, start, end)
      filled += room
    } else if (wasm !== undefined && end - start <= MAX_WASM_BLOCK_BYTES) {
      filled = wasm.decompress('lz4', output, start, end, filled, filled + room)
    } else {
      const earliest = isIndependent ? filled : 0
      filled = decompressBlock(output, start, end, earliest, filled, filled + room)
    }
    if (filled < 0) throw new CodecError('lz4: broken block')
    if (filled > maxBytes) throw new DecompressionLimitError('lz4', maxBytes)
  })
  return trimmed(output.bytes, filled)
}

/**
 * Returns the first `sizeBytes` of `buffer`, which must not be used again. A reader keeps the
 * records of thousands of small batches at once, so each must not hold a whole block.
 */
function trimmed(buffer: Buffer, sizeBytes: number): Buffer {
  if (sizeBytes >= MIN_FILLED_SHARE * buffer.length) return buffer.subarray(0, sizeBytes)
  const content = bigBuffers.take(sizeBytes)
  buffer.copy(content, 0, 0, sizeBytes)
  bigBuffers.release(buffer)
  return content
}
