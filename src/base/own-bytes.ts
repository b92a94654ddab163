/**
 * Copies bytes that are kept for long. A slice would keep its whole frame alive, and a small copy
 * by `Buffer.from` 8 KiB of Node's pool.
 */
export function ownBytes(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length)
  copy.set(bytes)
  return copy
}
