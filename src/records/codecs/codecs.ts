import type { Codec } from './codec.ts'
import { gzip } from './gzip.ts'
import { lz4 } from './lz4.ts'
import { snappy } from './snappy.ts'
import { zstd } from './zstd.ts'

const codecs: readonly (Codec | undefined)[] = [undefined, gzip, snappy, lz4, zstd]

/**
 * Returns the codec with this number in the attributes of a batch; undefined for 0 (no compression)
 * and unknown numbers.
 */
export function codecById(id: number): Codec | undefined {
  return codecs[id]
}

/**
 * Returns the codec for a value of `compression.type`; undefined for `uncompressed` and `producer`.
 */
export function codecByName(name: string): Codec | undefined {
  return codecs.find((codec) => codec?.name === name)
}
