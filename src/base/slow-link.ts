const SLOWEST_BYTES_PER_SECOND = 4_096

/**
 * Returns the time of a transfer over the slowest link that counts as working. It limits the waits
 * that cannot go by the last byte: buffers hide how far an upload is, and a server may trickle.
 */
export function slowestTransferMs(sizeBytes: number): number {
  return Math.ceil((1_000 * sizeBytes) / SLOWEST_BYTES_PER_SECOND)
}
