/** The rotations of Bob Jenkins' lookup3: after each block but the last, and after the last. */
const MIX = [4, 6, 8, 16, 19, 4]
const FINAL = [14, 11, 25, 16, 4, 14, 24]
const BLOCK_BYTES = 12

/** Hashes a key to the same partition as the buffered producers of Azure's SDKs do. */
export function partitionOfKey(key: Buffer, partitionCount: number): number {
  const padded = Buffer.concat([key], Math.ceil(key.length / BLOCK_BYTES) * BLOCK_BYTES)
  const words = new Int32Array(3).fill(0xdeadbeef + key.length)
  const word = (index: number) => words[index % 3]!
  const rotated = (index: number, bits: number) => (word(index) << bits) | (word(index) >>> -bits)
  for (let at = 0; at < padded.length; at += BLOCK_BYTES) {
    for (let index = 0; index < 3; index++) {
      words[index] = word(index) + padded.readInt32LE(at + 4 * index)
    }
    if (at + BLOCK_BYTES < padded.length) {
      for (const [step, bits] of MIX.entries()) {
        words[step % 3] = (word(step) - word(step + 2)) ^ rotated(step + 2, bits)
        words[(step + 2) % 3] = word(step + 2) + word(step + 1)
      }
    } else {
      for (const [step, bits] of FINAL.entries()) {
        words[(step + 2) % 3] = (word(step + 2) ^ word(step + 1)) - rotated(step + 1, bits)
      }
    }
  }
  const int16 = ((word(1) ^ word(2)) << 16) >> 16
  return Math.abs(int16 % partitionCount)
}
