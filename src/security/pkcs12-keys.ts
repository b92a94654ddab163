import { hash, pbkdf2, subtle } from 'node:crypto'
import { promisify } from 'node:util'

// Derives the keys of a PKCS#12 file from its password. That is slow on purpose, with up to 100,000
// iterations for each key, so neither function holds up the event loop.

/** PBKDF2 (RFC 8018), on another thread. */
export const pbkdf2Key = promisify(pbkdf2)

/** What a key is for (RFC 7292, B.3). */
export const Purpose = { key: 1, iv: 2, mac: 3 } as const

export interface Derivation {
  /** The password, or null for no password at all, which differs from an empty one. */
  readonly password: string | null
  readonly salt: Buffer
  readonly iterations: number
  readonly digest: 'sha1' | 'sha256' | 'sha384' | 'sha512' | 'md5'
}

/** This many iterations take a few milliseconds, after which other work gets a turn. */
const ITERATIONS_PER_TURN = 2_000

/** The derivation of RFC 7292, B.2, which Node does not offer. By default it gives one digest. */
export async function pkcs12Key(
  { password, salt, iterations, digest }: Derivation,
  purpose: (typeof Purpose)[keyof typeof Purpose],
  length?: number,
): Promise<Buffer> {
  const blockBytes = digest === 'sha384' || digest === 'sha512' ? 128 : 64
  const inBlocks = (bytes: Buffer) =>
    Buffer.alloc(Math.ceil(bytes.length / blockBytes) * blockBytes, bytes)
  const secret = Buffer.from(password === null ? '' : `${password}\0`, 'utf16le').swap16()
  const input = Buffer.concat([inBlocks(salt), inBlocks(secret)])
  let key = Buffer.alloc(0)
  do {
    let part = Buffer.concat([Buffer.alloc(blockBytes, purpose), input])
    for (let done = 1; done <= iterations; done++) {
      part = hash(digest, part, 'buffer')
      // This digest only yields to other work. No clock is at hand where stores are read.
      if (done % ITERATIONS_PER_TURN === 0) await subtle.digest('SHA-256', part)
    }
    key = Buffer.concat([key, part])
    addToEachBlock(input, inBlocks(part))
  } while (key.length < (length ?? 0))
  return key.subarray(0, length)
}

/** Adds `addend` and one to each block of its length, as big-endian numbers without overflow. */
function addToEachBlock(blocks: Buffer, addend: Buffer): void {
  for (let start = 0; start < blocks.length; start += addend.length) {
    let carry = 1
    for (let at = addend.length - 1; at >= 0; at--) {
      const sum = blocks[start + at]! + addend[at]! + carry
      blocks[start + at] = sum & 0xff
      carry = sum >> 8
    }
  }
}
