import zlib from 'node:zlib'
import { once } from '../../base/once.ts'
import { requireBundledPackage } from '../../base/packages.ts'
import { type Codec, CodecError, DecompressionLimitError } from './codec.ts'
import { storedZstdFrame, windowBytesOf, withWindow, zstdFrames } from './zstd-frame.ts'
import { loadSystemZstd, type ZstdCompress } from './zstd-system.ts'
import { WasmZstd } from './zstd-wasm.ts'

/** The zstd functions of node:zlib, which exist from Node 22.15 and 23.8 on. */
interface NodeZstd {
  zstdCompressSync(bytes: Buffer, options: { params: Record<number, number> }): Buffer
  readonly constants: { readonly ZSTD_c_compressionLevel: number }
}

/** The part of fzstd used here. */
interface FzstdPackage {
  readonly Decompress: new (
    receive: (bytes: Uint8Array) => void,
  ) => { push(bytes: Uint8Array, final: boolean): void }
}

/** Consumers that read a stream, such as the Java client, refuse larger windows. */
const MAX_WINDOW_BYTES = 2 ** 27

// Our type definitions lack zstd, so `NodeZstd` follows Node's documentation.
const nodeZstd = 'zstdCompressSync' in zlib ? (zlib as unknown as NodeZstd) : undefined
// The package has types, but `require` does not provide them.
const fzstd = once(() => requireBundledPackage('fzstd') as FzstdPackage)

/**
 * Decompresses with WebAssembly on every version of Node: `node:zlib` is hardly faster, and its
 * versions disagree on what may follow a frame. Without WebAssembly, fzstd decompresses, which
 * verifies no checksums, and Node 20 writes uncompressed blocks.
 */
export function zstdWith(
  loadWasm: () => WasmZstd | undefined,
  loadSystem: () => ZstdCompress | undefined,
): Codec {
  return {
    name: 'zstd',
    id: 4,

    compress(bytes, level) {
      if (nodeZstd === undefined) {
        const packed = loadSystem()?.(bytes, level) ?? loadWasm()?.compress(bytes, level)
        return packed ?? storedZstdFrame(bytes)
      }
      const params = { [nodeZstd.constants.ZSTD_c_compressionLevel]: level }
      return nodeZstd.zstdCompressSync(bytes, { params })
    },

    decompress(bytes, maxBytes, isStrict = false) {
      let declared = 0
      let bound = 0
      for (const frame of zstdFrames(bytes)) {
        const { contentBytes, decompressedBound } = frame
        if ((contentBytes ?? 0) > decompressedBound) throw new CodecError('zstd: broken frame')
        declared += contentBytes ?? 0
        if (declared > maxBytes) throw new DecompressionLimitError('zstd', maxBytes)
        if (isStrict && windowBytesOf(bytes, frame) > MAX_WINDOW_BYTES) {
          throw new CodecError('zstd: the window is larger than 128 MiB')
        }
        bound += contentBytes ?? decompressedBound
      }
      const capacity = Math.min(bound, maxBytes)
      const wasm = loadWasm()
      const content =
        wasm === undefined ? decompressInScript(bytes, capacity) : wasm.decompress(bytes, capacity)
      if (content !== undefined) return content
      throw bound > maxBytes
        ? new DecompressionLimitError('zstd', maxBytes)
        : new CodecError('zstd: broken frame')
    },
  }
}

export const zstd = zstdWith(once(WasmZstd.load), once(loadSystemZstd))

/** Decompresses with fzstd. Returns undefined if the frames have more than `capacity` bytes. */
function decompressInScript(bytes: Buffer, capacity: number): Buffer | undefined {
  const { Decompress } = fzstd()
  const parts: Uint8Array[] = []
  let total = 0
  const receive = (part: Uint8Array) => {
    total += part.length
    // fzstd has no other way to be stopped.
    if (total > capacity) throw new RangeError()
    parts.push(part)
  }
  try {
    for (const frame of zstdFrames(bytes)) {
      const before = total
      const windowBytes = Math.min(frame.decompressedBound, capacity)
      new Decompress(receive).push(withWindow(bytes, frame, windowBytes), true)
      if (total - before !== (frame.contentBytes ?? total - before)) throw new RangeError()
    }
  } catch (cause) {
    if (total > capacity) return undefined
    throw new CodecError('zstd: broken frame', { cause })
  }
  return Buffer.concat(parts, total)
}
