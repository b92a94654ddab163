import { requireOptionalPackage } from '../base/packages.ts'

/** For shorter inputs, the call into native code costs more than it saves. */
const NATIVE_FROM_BYTES = 300
/**
 * Total bytes after which the native package is loaded. It takes 3 MB, which an idle broker can
 * save.
 */
const NATIVE_WORTH_BYTES = 64 * 1024

/** CRC-32C with the Castagnoli polynomial 0x1EDC6F41, reflected. */
export const POLYNOMIAL = 0x82f63b78
const SLICES = 8

type NativeCrc = (bytes: Uint8Array) => number

let native: NativeCrc | undefined
let nativeSought = false
let countedBytes = 0

/** Computes the checksum of record batches over bytes[start, end). */
export function crc32c(bytes: Buffer, start: number, end: number): number {
  if (end - start >= NATIVE_FROM_BYTES) {
    if (!nativeSought) seekNative(end - start)
    if (native !== undefined) return native(bytes.subarray(start, end))
  }
  return crc32cInScript(bytes, start, end)
}

function seekNative(bytes: number): void {
  countedBytes += bytes
  if (countedBytes < NATIVE_WORTH_BYTES) return
  nativeSought = true
  native = nativeCrc32c()
}

/** Returns undefined if the optional package has no binary for this machine. */
export function nativeCrc32c(): NativeCrc | undefined {
  const loaded = requireOptionalPackage('@node-rs/crc32')
  if (typeof loaded !== 'object' || loaded === null || !('crc32c' in loaded)) return undefined
  const { crc32c: candidate } = loaded
  if (typeof candidate !== 'function') return undefined
  const compute: NativeCrc = (bytes) => candidate(bytes)
  // With a faulty binary every batch would count as corrupt, so it has to compute a known checksum
  // first.
  return compute(Buffer.from('123456789')) === 0xe3069283 ? compute : undefined
}

/** Tables for slicing-by-8, which processes eight bytes per step. */
const tables = makeTables()

export function crc32cInScript(bytes: Buffer, start: number, end: number): number {
  let crc = -1
  let at = start
  const wholeEnd = end - ((end - start) % SLICES)
  for (; at < wholeEnd; at += SLICES) {
    crc ^= bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
    crc =
      tables[1792 + (crc & 0xff)]! ^
      tables[1536 + ((crc >>> 8) & 0xff)]! ^
      tables[1280 + ((crc >>> 16) & 0xff)]! ^
      tables[1024 + (crc >>> 24)]! ^
      tables[768 + bytes[at + 4]!]! ^
      tables[512 + bytes[at + 5]!]! ^
      tables[256 + bytes[at + 6]!]! ^
      tables[bytes[at + 7]!]!
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ tables[(crc ^ bytes[at]!) & 0xff]!
  return ~crc >>> 0
}

function makeTables(): Int32Array {
  const result = new Int32Array(SLICES * 256)
  for (let value = 0; value < 256; value++) {
    let crc = value
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1
    result[value] = crc
  }
  for (let index = 256; index < result.length; index++) {
    const previous = result[index - 256]!
    result[index] = (previous >>> 8) ^ result[previous & 0xff]!
  }
  return result
}
