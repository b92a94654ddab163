import { createPrivateKey, X509Certificate } from 'node:crypto'
import type { TlsIdentity } from '../env/env.ts'
import { parseDate } from '../env/node/date-at.ts'
import { JKS_MAGIC, readJks } from './jks.ts'
import type { StoreContent } from './store-content.ts'
import { StoreError } from './store-error.ts'

export interface StorePasswords {
  readonly store: string | null
  /** Password of the private key; null if it is that of the store. */
  readonly key: string | null
}

/**
 * Reads a key or trust store. The format is detected from the content, not from the configured type
 * or the file name: most files called .jks are PKCS#12, keytool's default since Java 9. Throws
 * `StoreError`.
 */
export async function readStore(bytes: Buffer, passwords: StorePasswords): Promise<StoreContent> {
  if (bytes.length >= 4 && bytes.readUInt32BE(0) === JKS_MAGIC) {
    return readJks(bytes, passwords.store, passwords.key)
  }
  if (bytes[0] === 0x30) {
    // This module is loaded on demand, because few installations need its library.
    const { readPkcs12 } = await import('./pkcs12.ts')
    return readPkcs12(bytes, passwords.store)
  }
  const text = bytes.toString('utf8')
  if (text.includes('-----BEGIN ')) return readPem(text, passwords.key ?? passwords.store)
  throw new StoreError('is not a PEM, PKCS#12 or JKS file')
}

/** Reads PEM blocks, also in the form of properties files: on a single line, or with literal \n. */
export function readPem(text: string, keyPassword: string | null): StoreContent {
  const blocks = blocksIn(text.replaceAll('\\n', '\n'))
  const certificates = blocks.filter(({ label }) => label === 'CERTIFICATE').map(({ text }) => text)
  const key = blocks.find(({ label }) => label.endsWith('PRIVATE KEY'))
  if (key === undefined) return { identities: [], certificates }
  return {
    identities: [{ privateKey: openedKey(key.text, keyPassword), certificates }],
    certificates: [],
  }
}

/** Returns the PEM blocks of a text. A block without its END line is left out. */
function blocksIn(text: string): { label: string; text: string }[] {
  const ends = text.matchAll(/-----END ([A-Z0-9 ]+)(?=-----)/g)
  const lastEnds = new Map([...ends].map(({ 1: label, index }) => [label, index]))
  const begins = /-----BEGIN ([A-Z0-9 ]+)(?=-----)/g
  const blocks = []
  for (let begin = begins.exec(text); begin !== null; begin = begins.exec(text)) {
    const [, label = ''] = begin
    const [start, end] = [begins.lastIndex + '-----'.length, `-----END ${label}-----`]
    if ((lastEnds.get(label) ?? 0) < start) continue
    const body = text.slice(start, text.indexOf(end, start))
    blocks.push({ label, text: rewrapped(label, body) })
    begins.lastIndex = start + body.length + end.length
  }
  return blocks
}

/** Wraps a PEM block anew, unless it has the headers of old encrypted keys (`Proc-Type: …`). */
function rewrapped(label: string, body: string): string {
  if (body.includes(':')) return `-----BEGIN ${label}-----${body}-----END ${label}-----\n`
  const lines = body.replace(/\s+/g, '').match(/.{1,64}/g) ?? []
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ''].join('\n')
}

function openedKey(text: string, password: string | null): string {
  try {
    const key = createPrivateKey(password === null ? text : { key: text, passphrase: password })
    return key.export({ type: 'pkcs8', format: 'pem' }).toString()
  } catch {
    throw new StoreError(
      password === null
        ? 'has a private key that cannot be read without a password'
        : 'has a private key that the password does not open',
    )
  }
}

/** Returns the first private key of a store with its certificate chain. Throws `StoreError`. */
export function identityOf({ identities }: StoreContent): TlsIdentity {
  const [identity] = identities
  if (identity === undefined) throw new StoreError('has no private key')
  const [own] = identity.certificates
  if (own === undefined) throw new StoreError('has no certificate for its private key')
  let belongs: boolean
  try {
    belongs = new X509Certificate(own).checkPrivateKey(createPrivateKey(identity.privateKey))
  } catch {
    throw new StoreError('has a certificate or private key that cannot be read')
  }
  if (!belongs) throw new StoreError('has a private key that does not belong to its certificate')
  return {
    privateKey: identity.privateKey,
    certificateChain: identity.certificates.join(''),
  }
}

/** Reports whether the certificate is valid for a host name, but not for its IP address. */
export function hasOnlyName({ certificateChain }: TlsIdentity, name: string, ip: string): boolean {
  const certificate = new X509Certificate(certificateChain)
  return certificate.checkHost(name) !== undefined && certificate.checkIP(ip) === undefined
}

export function isExpired({ certificateChain }: TlsIdentity, nowMs: number): boolean {
  return parseDate(new X509Certificate(certificateChain).validTo) < nowMs
}

/** Returns the certificates of a trust store, also those of its private keys. Throws `StoreError`. */
export function trustedOf({ identities, certificates }: StoreContent): string {
  const all = [...certificates, ...identities.flatMap((identity) => identity.certificates)]
  if (all.length === 0) throw new StoreError('has no certificate')
  // OpenSSL would ignore an unreadable certificate and all after it, and refuse their clients.
  if (!all.every(isReadable)) throw new StoreError('has a certificate that cannot be read')
  return [...certificates, ...identities.flatMap((each) => anchorsIn(each.certificates))].join('')
}

/**
 * Returns the trusted part of a private key's chain. As in Java, that is the key's own certificate.
 * A chain that includes its root is trusted whole, because users of 0.2.0 rely on that.
 */
function anchorsIn(chain: readonly string[]): readonly string[] {
  const hasRoot = chain
    .map((text) => new X509Certificate(text))
    .some((one) => one.subject === one.issuer)
  return hasRoot ? chain : chain.slice(0, 1)
}

function isReadable(certificate: string): boolean {
  try {
    new X509Certificate(certificate)
    return true
  } catch {
    return false
  }
}
