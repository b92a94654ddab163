import { createHmac } from 'node:crypto'
import forge from 'node-forge'
import { errorText } from '../base/error-text.ts'
import { Purpose, pbkdf2Key, pkcs12Key } from './pkcs12-keys.ts'
import { certificatePem, pem, type StoreContent } from './store-content.ts'
import { StoreError } from './store-error.ts'

type Asn1 = forge.asn1.Asn1
/** Bytes, one in each character, as node-forge keeps them. */
type Binary = string

/** A key or a certificate. */
interface Bag {
  readonly isKey: boolean
  readonly pem: string
  /** The local key id, which pairs a key with its certificate. */
  readonly keyId: Binary | undefined
}

/** The key derivations of a file take the same password in different encodings. */
interface Password {
  /** The password for the derivation of RFC 7292, which uses UTF-16. Null is no password at all. */
  readonly text: string | null
  /** The password for PBKDF2. */
  readonly utf8: Buffer
}

const OID = {
  data: '1.2.840.113549.1.7.1',
  encryptedData: '1.2.840.113549.1.7.6',
  keyBag: '1.2.840.113549.1.12.10.1.1',
  shroudedKeyBag: '1.2.840.113549.1.12.10.1.2',
  certBag: '1.2.840.113549.1.12.10.1.3',
  x509Certificate: '1.2.840.113549.1.9.22.1',
  localKeyId: '1.2.840.113549.1.9.21',
  pbes2: '1.2.840.113549.1.5.13',
  pbkdf2: '1.2.840.113549.1.5.12',
  hmacWithSha1: '1.2.840.113549.2.7',
} as const

const DIGESTS = ['sha1', 'sha256', 'sha384', 'sha512', 'md5'] as const

/** The digests of PBKDF2, by the identifier of their HMAC. */
const HMAC_DIGESTS: ReadonlyMap<string, string> = new Map([
  [OID.hmacWithSha1, 'sha1'],
  ['1.2.840.113549.2.8', 'sha224'],
  ['1.2.840.113549.2.9', 'sha256'],
  ['1.2.840.113549.2.10', 'sha384'],
  ['1.2.840.113549.2.11', 'sha512'],
])

interface Cipher {
  readonly name: 'AES-CBC' | '3DES-CBC' | 'DES-CBC' | 'RC2'
  readonly keyBytes: number
}

/** The ciphers of PBES2, and then the two schemes of RFC 7292. */
const CIPHERS: ReadonlyMap<string, Cipher> = new Map([
  ['2.16.840.1.101.3.4.1.2', { name: 'AES-CBC', keyBytes: 16 }],
  ['2.16.840.1.101.3.4.1.22', { name: 'AES-CBC', keyBytes: 24 }],
  ['2.16.840.1.101.3.4.1.42', { name: 'AES-CBC', keyBytes: 32 }],
  ['1.2.840.113549.3.7', { name: '3DES-CBC', keyBytes: 24 }],
  ['1.3.14.3.2.7', { name: 'DES-CBC', keyBytes: 8 }],
  ['1.2.840.113549.1.12.1.3', { name: '3DES-CBC', keyBytes: 24 }],
  ['1.2.840.113549.1.12.1.6', { name: 'RC2', keyBytes: 5 }],
])

/**
 * Reads a PKCS#12 file (RFC 7292) with any of the encryption algorithms that keytool and OpenSSL
 * have used. Node's own reader does not support all of them (40-bit RC2, 3DES, files without a
 * key). node-forge only parses and decrypts here: its own reader encodes certificates and keys
 * anew, which breaks those with RSA-PSS, and derives keys on the event loop. Rejects with
 * `StoreError`.
 */
export async function readPkcs12(bytes: Buffer, password: string | null): Promise<StoreContent> {
  const bags = await open(bytes, password ?? '')
  const keys = bags.filter(({ isKey }) => isKey)
  const certificates = bags.filter(({ isKey }) => !isKey)
  if (keys.length === 0) {
    return { identities: [], certificates: certificates.map((each) => each.pem) }
  }
  return {
    identities: keys.map((key) => ({
      privateKey: key.pem,
      // The certificate of the key comes first, followed by the rest of the chain in any order.
      certificates: [
        ...certificates.filter(({ keyId }) => keyId !== undefined && keyId === key.keyId),
        ...certificates.filter(({ keyId }) => keyId === undefined || keyId !== key.keyId),
      ].map((each) => each.pem),
    })),
    certificates: [],
  }
}

async function open(bytes: Buffer, given: string): Promise<Bag[]> {
  try {
    const [, authenticated, mac] = childrenOf(parsed(bytes.toString('binary')))
    if (oidOf(child(authenticated, 0)) !== OID.data) throw new Error('it is signed with a key')
    const safe = octetsOf(child(authenticated, 1, 0))
    const password = await passwordOf(mac, safe, given)
    const bags: Bag[] = []
    for (const part of childrenOf(parsed(safe))) {
      const content = await contentOf(part, password)
      for (const each of content === '' ? [] : childrenOf(parsed(content))) {
        const bag = await bagOf(each, password)
        if (bag !== undefined) bags.push(bag)
      }
    }
    return bags
  } catch (error) {
    if (error instanceof StoreError) throw error
    throw new StoreError(`cannot be read as PKCS#12: ${errorText(error)}`)
  }
}

/** Returns the forms to try: OpenSSL before 1.1 took bytes for characters, and "" may mean none. */
function formsOf(password: string): Password[] {
  const utf8 = Buffer.from(password)
  const texts = new Set([password, password === '' ? null : utf8.toString('binary')])
  return [...texts].map((text) => ({ text, utf8 }))
}

/** Returns the form of the password that gives the file's MAC. */
async function passwordOf(mac: Asn1 | undefined, safe: Binary, given: string): Promise<Password> {
  for (const form of formsOf(given)) {
    if (mac === undefined || (await fits(mac, safe, form))) return form
  }
  throw wrongPassword()
}

async function fits(mac: Asn1, safe: Binary, { text }: Password): Promise<boolean> {
  const oid = oidOf(child(mac, 0, 0, 0))
  const digest = DIGESTS.find((name) => forge.pki.oids[name] === oid)
  if (digest === undefined) throw new Error(`the MAC algorithm ${oid} is not supported`)
  const [, salt, count] = childrenOf(mac)
  const iterations = count === undefined ? 1 : iterationsOf(count)
  const derivation = { password: text, salt: bufferOf(octetsOf(salt)), iterations, digest }
  const key = await pkcs12Key(derivation, Purpose.mac)
  const computed = createHmac(digest, key).update(bufferOf(safe)).digest()
  return computed.equals(bufferOf(octetsOf(child(mac, 0, 1))))
}

async function contentOf(part: Asn1, password: Password): Promise<Binary> {
  const type = oidOf(child(part, 0))
  if (type === OID.data) return octetsOf(child(part, 1, 0))
  if (type !== OID.encryptedData) throw new Error(`the content type ${type} is not supported`)
  const [, algorithm, encrypted] = childrenOf(child(part, 1, 0, 1))
  return decrypted(algorithm, encrypted, password)
}

/** Returns undefined for what TLS has no use for, such as secret keys and revocation lists. */
async function bagOf(bag: Asn1, password: Password): Promise<Bag | undefined> {
  const value = child(bag, 1, 0)
  const keyId = keyIdIn(childrenOf(bag)[2])
  const key = (der: Binary) => ({ isKey: true, keyId, pem: pem('PRIVATE KEY', bufferOf(der)) })
  switch (oidOf(child(bag, 0))) {
    case OID.keyBag:
      return key(forge.asn1.toDer(value).getBytes())
    case OID.shroudedKeyBag:
      return key(await decrypted(child(value, 0), child(value, 1), password))
    case OID.certBag:
      if (oidOf(child(value, 0)) !== OID.x509Certificate) return undefined
      return { isKey: false, keyId, pem: certificatePem(bufferOf(octetsOf(child(value, 1, 0)))) }
    default:
      return undefined
  }
}

function keyIdIn(attributes: Asn1 | undefined): Binary | undefined {
  if (attributes === undefined) return undefined
  const found = childrenOf(attributes).find((each) => oidOf(child(each, 0)) === OID.localKeyId)
  return found === undefined ? undefined : octetsOf(child(found, 1, 0))
}

async function decrypted(
  algorithm: Asn1 | undefined,
  data: Asn1 | undefined,
  password: Password,
): Promise<Binary> {
  const isPbes2 = oidOf(child(algorithm, 0)) === OID.pbes2
  const cipher = await (isPbes2
    ? pbes2Cipher(child(algorithm, 1), password)
    : pkcs12Cipher(child(algorithm), password))
  cipher.update(forge.util.createBuffer(octetsOf(data)))
  if (!cipher.finish()) throw wrongPassword()
  return cipher.output.getBytes()
}

/** Starts a cipher for PBES2 (RFC 8018, A.2 and A.4). */
async function pbes2Cipher(parameters: Asn1, { utf8 }: Password) {
  const derivation = oidOf(child(parameters, 0, 0))
  if (derivation !== OID.pbkdf2) throw unsupported(derivation)
  const inputs = child(parameters, 0, 1)
  // The key length and the HMAC are both optional.
  const hmac = childrenOf(inputs).find(({ type }) => type === forge.asn1.Type.SEQUENCE)
  const digest = known(HMAC_DIGESTS, hmac ? oidOf(child(hmac, 0)) : OID.hmacWithSha1)
  const cipher = known(CIPHERS, oidOf(child(parameters, 1, 0)))
  const salt = bufferOf(octetsOf(child(inputs, 0)))
  const key = await pbkdf2Key(utf8, salt, iterationsOf(child(inputs, 1)), cipher.keyBytes, digest)
  return started(cipher, key, bufferOf(octetsOf(child(parameters, 1, 1))))
}

/** Starts a cipher for the password-based schemes of RFC 7292, appendix C. */
async function pkcs12Cipher(algorithm: Asn1, { text }: Password) {
  const cipher = known(CIPHERS, oidOf(child(algorithm, 0)))
  const salt = bufferOf(octetsOf(child(algorithm, 1, 0)))
  const iterations = iterationsOf(child(algorithm, 1, 1))
  const derivation = { password: text, salt, iterations, digest: 'sha1' } as const
  const key = await pkcs12Key(derivation, Purpose.key, cipher.keyBytes)
  return started(cipher, key, await pkcs12Key(derivation, Purpose.iv, 8))
}

function started({ name }: Cipher, key: Buffer, iv: Buffer) {
  if (name === 'RC2') {
    const cipher = forge.rc2.createDecryptionCipher(key.toString('binary'), 8 * key.length)
    cipher.start(iv.toString('binary'))
    return cipher
  }
  const cipher = forge.cipher.createDecipher(name, key.toString('binary'))
  cipher.start({ iv: iv.toString('binary') })
  return cipher
}

function known<Value>(algorithms: ReadonlyMap<string, Value>, oid: string): Value {
  const found = algorithms.get(oid)
  if (found === undefined) throw unsupported(oid)
  return found
}

function unsupported(oid: string): Error {
  return new Error(`the algorithm ${oid} is not supported`)
}

function wrongPassword(): StoreError {
  return new StoreError('cannot be opened: the password is wrong or the file is damaged')
}

/** Parsing is not strict, because keystores may use BER instead of DER. */
function parsed(bytes: Binary): Asn1 {
  return forge.asn1.fromDer(bytes, false)
}

function childrenOf(element: Asn1 | undefined): Asn1[] {
  if (element === undefined || typeof element.value === 'string') throw malformed()
  return element.value
}

/** Returns the element that the indexes lead to, one level each. */
function child(element: Asn1 | undefined, ...path: number[]): Asn1 {
  const found = path.reduce((parent, index) => childrenOf(parent)[index], element)
  if (found === undefined) throw malformed()
  return found
}

/** Returns the content of an OCTET STRING, which BER may split into pieces. */
function octetsOf(element: Asn1 | undefined): Binary {
  return typeof element?.value === 'string'
    ? element.value
    : childrenOf(element).map(octetsOf).join('')
}

function iterationsOf(element: Asn1): number {
  const iterations = forge.asn1.derToInteger(octetsOf(element))
  if (iterations < 1) throw malformed()
  return iterations
}

function oidOf(element: Asn1): string {
  return forge.asn1.derToOid(forge.util.createBuffer(octetsOf(element)))
}

function bufferOf(bytes: Binary): Buffer {
  return Buffer.from(bytes, 'binary')
}

function malformed(): Error {
  return new Error('its structure is not that of a key store')
}
