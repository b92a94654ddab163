import { bigBuffers } from '../../base/big-buffers.ts'
import { loadKoffi } from '../../env/node/koffi.ts'
import { CodecError } from './codec.ts'

export type ZstdCompress = (bytes: Buffer, level: number) => Buffer

/** The oldest usable libzstd, 1.4.0, in the form of ZSTD_versionNumber. */
const OLDEST_VERSION = 10_400

/**
 * Returns the compressor of the system's libzstd, which is twice as fast as WebAssembly and which
 * most Linux distributions need for their package manager. Undefined without it or without koffi.
 * Not for a Node with a zstd of its own, whose symbols would mix with those of the library. The row
 * `recompressed` of bench/kafka-rows.ts measures this path.
 */
export function loadSystemZstd(): ZstdCompress | undefined {
  try {
    const library = loadKoffi()?.load('libzstd.so.1')
    if (library === undefined) return undefined
    const version = Number(library.func('ZSTD_versionNumber', 'unsigned int', [])())
    if (version < OLDEST_VERSION) return undefined
    const bound = library.func('ZSTD_compressBound', 'size_t', ['size_t'])
    // ZSTD_compress allocates a context each time. One that we kept would leak when its thread
    // ends.
    const parameters = ['void *', 'size_t', 'void *', 'size_t', 'int']
    const compress = library.func('ZSTD_compress', 'intptr_t', parameters)
    return (bytes, level) => {
      const target = bigBuffers.take(Number(bound(bytes.length)))
      const size = Number(compress(target, target.length, bytes, bytes.length, level))
      if (size < 0) throw new CodecError(`zstd: error ${-size} of the compressor`)
      return target.subarray(0, size)
    }
  } catch {
    // The system has no such library.
    return undefined
  }
}
