/** Thrown when compressed data is invalid or would exceed the size limit. */
export class CodecError extends Error {
  override readonly name = 'CodecError'
}

/** Thrown when compressed data, which may well be valid, would exceed the size limit. */
export class DecompressionLimitError extends CodecError {
  constructor(codec: Codec['name'], maxBytes: number) {
    super(`${codec}: more than ${maxBytes} bytes after decompression`)
  }
}

/**
 * Returns the error to throw instead of this one: a read beyond the end of a buffer means that the
 * data is truncated.
 */
export function asCodecError(error: unknown, codec: Codec['name']): unknown {
  // In Jest, the errors of Node's modules are not instances of `RangeError`.
  const isTruncated = (error as Error).name === 'RangeError'
  return isTruncated ? new CodecError(`${codec}: truncated`, { cause: error }) : error
}

/** A compression type for the records of a batch. It is synchronous, because appends are. */
export interface Codec {
  readonly name: 'gzip' | 'snappy' | 'lz4' | 'zstd'
  /** Number of the codec in the attributes of a batch. */
  readonly id: number
  /**
   * `level` is the codec's own compression level. Codecs without levels ignore it. The result may
   * be released to `bigBuffers`.
   */
  compress(bytes: Buffer, level: number): Buffer
  /**
   * Throws `CodecError` if the data is invalid or would exceed `maxBytes`. Never allocates much
   * more than that. With `isStrict` it also throws for data that it could read, but at which stock
   * consumers would stop. The result may be released to `bigBuffers`.
   */
  decompress(bytes: Buffer, maxBytes: number, isStrict?: boolean): Buffer
}

export interface DecompressionLimits {
  readonly maxBytes: number
  readonly maxRatio: number
}

const MIB = 1024 * 1024

/** Shorter blocks are not worth loading a native package or a WebAssembly module. */
export const NATIVE_FROM_BYTES = 2048

/** Protects memory and processor time against decompression bombs. */
export const DEFAULT_DECOMPRESSION_LIMITS: DecompressionLimits = {
  maxBytes: 128 * MIB,
  maxRatio: 1000,
}

/**
 * Returns the limit on a block's decompressed size. It allows 32 MiB beyond the ratio, because
 * tests send megabytes of one letter, which zstd packs 30,000 to 1.
 */
export function decompressedLimit(compressedBytes: number, limits: DecompressionLimits): number {
  return Math.min(limits.maxBytes, limits.maxRatio * compressedBytes + 32 * MIB)
}
