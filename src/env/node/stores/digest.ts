import { createHash } from 'node:crypto'

const HASHED_PER_TURN = 512 * 1024

/** Hashes a body in slices, with other work in between, since each MiB takes milliseconds. */
export async function digestOf(algorithm: 'md5' | 'sha256', body: Buffer): Promise<Buffer> {
  const hash = createHash(algorithm)
  for (let at = 0; at < body.length; at += HASHED_PER_TURN) {
    if (at > 0) await new Promise((resolve) => setImmediate(resolve))
    hash.update(body.subarray(at, at + HASHED_PER_TURN))
  }
  return hash.digest()
}
