import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import { bigBuffers } from '../../base/big-buffers.ts'
import { type Codec, CodecError, DecompressionLimitError } from './codec.ts'
import { windowBytesOf, zstdFrames } from './zstd-frame.ts'

/** Consumers that read a stream, such as the Java client, refuse larger windows. */
const MAX_WINDOW_BYTES = 2 ** 27
/** Stored batches may have a larger window. Only the part that the content fills takes memory. */
const ANY_WINDOW = { [constants.ZSTD_d_windowLogMax]: 31 }
/** Sizes the first chunk of the output, if a frame does not declare its size. */
const LIKELY_RATIO = 8
const MIN_CHUNK_BYTES = 1024

/** The zstd codec. libzstd verifies the checksum and the size of a frame that has them. */
export const zstd: Codec = {
  name: 'zstd',
  id: 4,

  compress(bytes, level) {
    return zstdCompressSync(bytes, { params: { [constants.ZSTD_c_compressionLevel]: level } })
  },

  decompress(bytes, maxBytes, isStrict = false) {
    const likelyBytes = checkFrames(bytes, maxBytes, isStrict)
    // One chunk usually holds the whole output, which then need not be copied together.
    const chunkSize = Math.max(MIN_CHUNK_BYTES, Math.min(likelyBytes, maxBytes) + 1)
    bigBuffers.countAllocation(chunkSize)
    try {
      const output = zstdDecompressSync(bytes, {
        maxOutputLength: maxBytes,
        chunkSize,
        params: ANY_WINDOW,
        rejectGarbageAfterEnd: true,
      })
      if (output.length > chunkSize) bigBuffers.countAllocation(output.length)
      bigBuffers.adopt(output)
      return output
    } catch (error) {
      // In Jest, errors of Node's modules are not instances of `Error`.
      const { code, message } = error as NodeJS.ErrnoException
      if (code === 'ERR_BUFFER_TOO_LARGE') throw new DecompressionLimitError('zstd', maxBytes)
      throw new CodecError(`zstd: ${message}`, { cause: error })
    }
  },
}

/** Throws for what the headers of the frames show. Returns the likely size of their content. */
function checkFrames(bytes: Buffer, maxBytes: number, isStrict: boolean): number {
  let declared = 0
  let guessed = 0
  for (const frame of zstdFrames(bytes)) {
    const { start, end, contentBytes, decompressedBound } = frame
    if ((contentBytes ?? 0) > decompressedBound) throw new CodecError('zstd: broken frame')
    if (contentBytes === undefined) guessed += LIKELY_RATIO * (end - start)
    else declared += contentBytes
    if (declared > maxBytes) throw new DecompressionLimitError('zstd', maxBytes)
    if (isStrict && windowBytesOf(bytes, frame) > MAX_WINDOW_BYTES) {
      throw new CodecError('zstd: the window is larger than 128 MiB')
    }
  }
  return declared + guessed
}
