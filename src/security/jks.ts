import { createHash, timingSafeEqual } from 'node:crypto'
import { DerError, derElement, derElements, oidText } from './der.ts'
import { certificatePem, pem, type StoreContent } from './store-content.ts'
import { StoreError } from './store-error.ts'

export const JKS_MAGIC = 0xfeedfeed
const PRIVATE_KEY = 1
const TRUSTED_CERTIFICATE = 2
const DIGEST_BYTES = 20
/** Sun's proprietary key protection algorithm for JKS files. */
const KEY_PROTECTOR = '1.3.6.1.4.1.42.2.17.1.1'

/**
 * Reads a Java key store in the old JKS format. All numbers are big endian.
 *
 * | bytes | content |
 * | --- | --- |
 * | 4, 4, 4 | magic FEEDFEED, version 1 or 2, number of entries |
 * | entry | tag 4: 1 key or 2 certificate; alias; 8 bytes date; then |
 * | key | length 4, protected key; number of certificates 4; each: type (v2), length 4, DER |
 * | certificate | type (v2), length 4, DER |
 * | 20 | SHA-1 of the password, "Mighty Aphrodite" and everything before |
 *
 * Strings start with a length of 2 bytes. Passwords are encoded as UTF-16. Throws `StoreError`.
 */
export function readJks(
  bytes: Buffer,
  storePassword: string | null,
  keyPassword: string | null,
): StoreContent {
  const reader = new JksReader(bytes)
  if (storePassword !== null) checkDigest(bytes, storePassword)
  reader.uint32()
  const version = reader.uint32()
  if (version !== 1 && version !== 2) throw new StoreError(`is a JKS of version ${version}`)
  const identities: { privateKey: string; certificates: string[] }[] = []
  const certificates: string[] = []
  let left = reader.uint32()
  while (left-- > 0) {
    const tag = reader.uint32()
    reader.skipText()
    reader.skip(8)
    if (tag === PRIVATE_KEY) {
      const protectedKey = reader.block()
      const chain: string[] = []
      let count = reader.uint32()
      while (count-- > 0) chain.push(readCertificate(reader, version))
      const privateKey = unprotect(protectedKey, keyPassword ?? storePassword ?? '')
      identities.push({ privateKey, certificates: chain })
    } else if (tag === TRUSTED_CERTIFICATE) {
      certificates.push(readCertificate(reader, version))
    } else {
      throw new StoreError(`has an entry of the unknown kind ${tag}`)
    }
  }
  return { identities, certificates }
}

function readCertificate(reader: JksReader, version: number): string {
  if (version === 2) reader.skipText()
  return certificatePem(reader.block())
}

function checkDigest(bytes: Buffer, password: string): void {
  if (bytes.length < 12 + DIGEST_BYTES) throw new StoreError('ends too early')
  const content = bytes.subarray(0, bytes.length - DIGEST_BYTES)
  const digest = createHash('sha1')
    .update(javaPassword(password))
    .update('Mighty Aphrodite')
    .update(content)
    .digest()
  if (!timingSafeEqual(digest, bytes.subarray(content.length))) {
    throw new StoreError('cannot be opened: the password is wrong or the file is damaged')
  }
}

/**
 * Decrypts a private key. The format is a salt, the key XORed with a chain of SHA-1 digests that
 * starts with the salt, and a SHA-1 digest that reveals a wrong password.
 */
function unprotect(encrypted: Buffer, password: string): string {
  const secret = javaPassword(password)
  const bytes = protectedBytes(encrypted)
  if (bytes.length < 2 * DIGEST_BYTES) throw new StoreError('has a private key that is cut off')
  const key = Buffer.from(bytes.subarray(DIGEST_BYTES, bytes.length - DIGEST_BYTES))
  let mask = bytes.subarray(0, DIGEST_BYTES)
  for (let position = 0; position < key.length; position++) {
    if (position % DIGEST_BYTES === 0) {
      mask = createHash('sha1').update(secret).update(mask).digest()
    }
    key[position]! ^= mask[position % DIGEST_BYTES]!
  }
  const check = createHash('sha1').update(secret).update(key).digest()
  if (!timingSafeEqual(check, bytes.subarray(bytes.length - DIGEST_BYTES))) {
    throw new StoreError('has a private key that the password does not open')
  }
  return pem('PRIVATE KEY', key)
}

/**
 * Extracts the key from EncryptedPrivateKeyInfo: SEQUENCE { SEQUENCE { OID, … }, OCTET STRING }.
 */
function protectedBytes(encrypted: Buffer): Buffer {
  try {
    const [algorithm, octets] = derElements(derElement(encrypted).content)
    const [oid] = derElements(algorithm?.content ?? Buffer.alloc(0))
    if (octets === undefined || oid === undefined) throw new DerError('too short')
    if (oidText(oid.content) !== KEY_PROTECTOR) {
      throw new StoreError('protects its private key in an unknown way')
    }
    return octets.content
  } catch (error) {
    if (!(error instanceof DerError)) throw error
    throw new StoreError('has a private key that cannot be read')
  }
}

function javaPassword(password: string): Buffer {
  return Buffer.from(password, 'utf16le').swap16()
}

class JksReader {
  readonly #bytes: Buffer
  #position = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  uint32(): number {
    return this.#take(4).readUInt32BE(0)
  }

  skipText(): void {
    this.skip(this.#take(2).readUInt16BE(0))
  }

  block(): Buffer {
    return this.#take(this.uint32())
  }

  skip(length: number): void {
    this.#take(length)
  }

  #take(length: number): Buffer {
    const end = this.#position + length
    if (end > this.#bytes.length) throw new StoreError('ends too early')
    const taken = this.#bytes.subarray(this.#position, end)
    this.#position = end
    return taken
  }
}
