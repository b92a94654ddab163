import { constants, gunzipSync, gzipSync } from 'node:zlib'
import { bigBuffers } from '../../base/big-buffers.ts'
import { type Codec, CodecError, DecompressionLimitError } from './codec.ts'

/** Highest compression ratio that deflate can reach. */
const BEST_RATIO = 1032
const MIN_CHUNK_BYTES = 1024

/** The gzip codec. zlib verifies the checksum and the size at the end of each member. */
export const gzip: Codec = {
  name: 'gzip',
  id: 1,

  compress(bytes, level) {
    return gzipSync(bytes, { level: level < 1 ? constants.Z_DEFAULT_COMPRESSION : level })
  },

  decompress(bytes, maxBytes) {
    try {
      const chunkSize = chunkBytesFor(bytes, maxBytes)
      bigBuffers.countAllocation(chunkSize)
      const output = gunzipSync(bytes, { maxOutputLength: maxBytes, chunkSize })
      if (output.length > chunkSize) bigBuffers.countAllocation(output.length)
      bigBuffers.adopt(output)
      return output
    } catch (error) {
      // In Jest, errors of Node's modules are not instances of `Error`.
      const { code, message } = error as NodeJS.ErrnoException
      if (code === 'ERR_BUFFER_TOO_LARGE') throw new DecompressionLimitError('gzip', maxBytes)
      throw new CodecError(`gzip: ${message}`, { cause: error })
    }
  },
}

/**
 * Returns a size that usually holds the whole output, which then need not be copied together. The
 * data ends with the size of its last member, which may be untrue or one of many.
 */
function chunkBytesFor(bytes: Buffer, maxBytes: number): number {
  const declared = bytes.length < 4 ? 0 : bytes.readUInt32LE(bytes.length - 4)
  const likely = Math.max(declared, bytes.length)
  return Math.max(MIN_CHUNK_BYTES, Math.min(likely, BEST_RATIO * bytes.length, maxBytes) + 1)
}
