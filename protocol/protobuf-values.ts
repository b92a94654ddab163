/**
 * Converts a decoded int64 to a number. Contrary to its types, protobufjs returns a `Long` object
 * if the package `long` is installed.
 */
export function toNumber(value: number | { toNumber(): number }): number {
  return typeof value === 'number' ? value : value.toNumber()
}

/** Returns a view of the same bytes. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}
