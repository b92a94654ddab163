import zlib from 'node:zlib'
import { once } from '../base/once.ts'
import { requireOptionalPackage } from '../base/packages.ts'

/** Node's function is faster below this size, and the native package's from it on. */
const NATIVE_FROM_BYTES = 512
/**
 * Total bytes after which the native package is loaded. It takes 3 MB, which an idle broker can
 * save.
 */
const NATIVE_WORTH_BYTES = 1024 * 1024

type Checksum = (bytes: Uint8Array) => number

/** Bun and Deno lack this function, and so do the type definitions of Node. */
const { crc32c: ofNode } = zlib as { crc32c?: Checksum }

let countedBytes = 0

/** Computes the checksum of record batches over bytes[start, end). */
export function crc32c(bytes: Buffer, start: number, end: number): number {
  const length = end - start
  const isLong = length >= NATIVE_FROM_BYTES
  if (isLong) countedBytes += length
  const prefersNative = ofNode === undefined || (isLong && countedBytes >= NATIVE_WORTH_BYTES)
  const compute = prefersNative ? (nativeCrc32c() ?? ofNode) : ofNode
  if (compute === undefined) {
    throw new Error(
      'Bun and Deno need @node-rs/crc32: install Ottla with its optional dependencies',
    )
  }
  return compute(bytes.subarray(start, end))
}

/** Returns undefined if the optional package has no binary for this machine. */
export const nativeCrc32c = once((): Checksum | undefined => {
  const loaded = requireOptionalPackage('@node-rs/crc32')
  if (typeof loaded !== 'object' || loaded === null || !('crc32c' in loaded)) return undefined
  const { crc32c: candidate } = loaded
  if (typeof candidate !== 'function') return undefined
  const compute: Checksum = (bytes) => candidate(bytes)
  // With a faulty binary every batch would count as corrupt, so it has to compute a known checksum
  // first.
  return compute(Buffer.from('123456789')) === 0xe3069283 ? compute : undefined
})
