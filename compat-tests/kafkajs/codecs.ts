import { zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import kafkajs from 'kafkajs'
import SnappyCodec from 'kafkajs-snappy'
import { compressFrameSync, decompressFrameSync } from 'lz4-napi'

// kafkajs is a CommonJS module, so its values are members of the default export.
const { CompressionCodecs, CompressionTypes } = kafkajs

/** The argument that kafkajs passes to `compress`; only its buffer is used. */
interface Encoded {
  readonly buffer: Buffer
}

CompressionCodecs[CompressionTypes.Snappy] = SnappyCodec
CompressionCodecs[CompressionTypes.LZ4] = () => ({
  compress: (encoded: Encoded) => Promise.resolve(compressFrameSync(encoded.buffer)),
  decompress: (bytes: Buffer) => Promise.resolve(decompressFrameSync(bytes)),
})
CompressionCodecs[CompressionTypes.ZSTD] = () => ({
  compress: (encoded: Encoded) => Promise.resolve(zstdCompressSync(encoded.buffer)),
  decompress: (bytes: Buffer) => Promise.resolve(zstdDecompressSync(bytes)),
})
