import { createHmac } from 'node:crypto'
import forge from 'node-forge'
import { errorText } from '../base/error-text.ts'
import { certificatePem, pem, type StoreContent } from './store-content.ts'
import { StoreError } from './store-error.ts'

type Asn1 = forge.asn1.Asn1
/** Bytes, one in each character, as node-forge keeps them. */
type Binary = string

/** A key or a certificate. */
interface Bag {
  readonly isKey: boolean
  readonly pem: string
  /** Pairs a key with its certificate. */
  readonly keyId: Binary | undefined
}

/** The key derivations of a file take the same password in different encodings. */
interface Password {
  /** For that of RFC 7292, which encodes it as UTF-16; null is no password at all. */
  readonly text: string | null
  /** For PBKDF2. */
  readonly utf8: Binary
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
} as const

const DIGESTS = ['sha1', 'sha256', 'sha384', 'sha512', 'md5'] as const

/** The parts of node-forge that its type declarations leave out. */
interface Pbe {
  getCipher(oid: string, parameters: Asn1, password: string | null): forge.cipher.BlockCipher
}
const { pbe } = forge.pki as unknown as { readonly pbe: Pbe }

/**
 * Reads a PKCS#12 file (RFC 7292) with any of the encryption algorithms that keytool and OpenSSL
 * have used. Node's own reader does not support all of them (40-bit RC2, 3DES, files without a
 * key). node-forge only parses and decrypts here: its own reader encodes certificates and keys
 * anew, which breaks those with RSA-PSS. Throws `StoreError`.
 */
export function readPkcs12(bytes: Buffer, password: string | null): StoreContent {
  const bags = open(bytes, password ?? '')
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

function open(bytes: Buffer, given: string): Bag[] {
  try {
    const [, authenticated, mac] = childrenOf(parsed(bytes.toString('binary')))
    if (oidOf(child(authenticated, 0)) !== OID.data) throw new Error('it is signed with a key')
    const safe = octetsOf(child(authenticated, 1, 0))
    const password = formsOf(given).find((form) => mac === undefined || fits(mac, safe, form))
    if (password === undefined) throw wrongPassword()
    return childrenOf(parsed(safe))
      .map((part) => contentOf(part, password))
      .flatMap((content) => (content === '' ? [] : childrenOf(parsed(content))))
      .flatMap((bag) => bagOf(bag, password) ?? [])
  } catch (error) {
    if (error instanceof StoreError) throw error
    throw new StoreError(`cannot be read as PKCS#12: ${errorText(error)}`)
  }
}

/** OpenSSL before 1.1 took each byte for a character, and some tools take "" for no password. */
function formsOf(password: string): Password[] {
  const utf8 = Buffer.from(password).toString('binary')
  const texts = new Set([password, password === '' ? null : utf8])
  return [...texts].map((text) => ({ text, utf8 }))
}

/** Reports whether the password gives the file's MAC. */
function fits(mac: Asn1, safe: Binary, { text }: Password): boolean {
  const oid = oidOf(child(mac, 0, 0, 0))
  const name = DIGESTS.find((digest) => forge.pki.oids[digest] === oid)
  if (name === undefined) throw new Error(`the MAC algorithm ${oid} is not supported`)
  const [, salt, count] = childrenOf(mac)
  const iterations = count === undefined ? 1 : forge.asn1.derToInteger(octetsOf(count))
  const digest = forge.md[name].create()
  const key = forge.pkcs12.generateKey(
    text,
    forge.util.createBuffer(octetsOf(salt)),
    MAC_KEY,
    iterations,
    digest.digestLength,
    digest,
  )
  const computed = createHmac(name, bufferOf(key.getBytes())).update(bufferOf(safe)).digest()
  return computed.equals(bufferOf(octetsOf(child(mac, 0, 1))))
}

/** What a derived key is for (RFC 7292, B.3). */
const MAC_KEY = 3

function contentOf(part: Asn1, password: Password): Binary {
  const type = oidOf(child(part, 0))
  if (type === OID.data) return octetsOf(child(part, 1, 0))
  if (type !== OID.encryptedData) throw new Error(`the content type ${type} is not supported`)
  const [, algorithm, encrypted] = childrenOf(child(part, 1, 0, 1))
  return decrypted(algorithm, encrypted, password)
}

/** Returns undefined for what TLS has no use for, such as secret keys and revocation lists. */
function bagOf(bag: Asn1, password: Password): Bag | undefined {
  const value = child(bag, 1, 0)
  const keyId = keyIdIn(childrenOf(bag)[2])
  const key = (der: Binary) => ({ isKey: true, keyId, pem: pem('PRIVATE KEY', bufferOf(der)) })
  switch (oidOf(child(bag, 0))) {
    case OID.keyBag:
      return key(forge.asn1.toDer(value).getBytes())
    case OID.shroudedKeyBag:
      return key(decrypted(child(value, 0), child(value, 1), password))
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

function decrypted(
  algorithm: Asn1 | undefined,
  data: Asn1 | undefined,
  password: Password,
): Binary {
  const oid = oidOf(child(algorithm, 0))
  const secret = oid === OID.pbes2 ? password.utf8 : password.text
  const cipher = pbe.getCipher(oid, child(algorithm, 1), secret)
  cipher.update(forge.util.createBuffer(octetsOf(data)))
  if (!cipher.finish()) throw wrongPassword()
  return cipher.output.getBytes()
}

function wrongPassword(): StoreError {
  return new StoreError('cannot be opened: the password is wrong or the file is damaged')
}

/** Not strict, since files may be in BER. */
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

/** BER may have an OCTET STRING in pieces. */
function octetsOf(element: Asn1 | undefined): Binary {
  return typeof element?.value === 'string'
    ? element.value
    : childrenOf(element).map(octetsOf).join('')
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
