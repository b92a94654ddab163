import { generateKeyPairSync, randomBytes } from 'node:crypto'
import forge from 'node-forge'

const KEY_BITS = 2048
const VALID_DAYS = 365
const DAY_MS = 86_400_000

/**
 * Creates a private key and a self-signed certificate in PEM, for tests and demonstrations. Clients
 * can trust the certificate as a certificate authority. `names` are host names and IP addresses.
 */
export function selfSigned(
  names: readonly string[],
  nowMs: number,
): { privateKey: string; certificate: string } {
  const { privateKey } = generateKeyPairSync('rsa', {
    modulusLength: KEY_BITS,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  })
  const key = forge.pki.privateKeyFromPem(privateKey)
  const certificate = forge.pki.createCertificate()
  certificate.publicKey = forge.pki.setRsaPublicKey(key.n, key.e)
  // X.509 requires a positive serial number.
  certificate.serialNumber = `01${randomBytes(15).toString('hex')}`
  // Valid from a day earlier, to allow for clock differences.
  certificate.validity.notBefore.setTime(nowMs - DAY_MS)
  certificate.validity.notAfter.setTime(nowMs + VALID_DAYS * DAY_MS)
  const subject = [{ name: 'commonName', value: names[0] ?? 'localhost' }]
  certificate.setSubject(subject)
  certificate.setIssuer(subject)
  certificate.setExtensions([
    { name: 'basicConstraints', cA: true },
    { name: 'keyUsage', digitalSignature: true, keyEncipherment: true, keyCertSign: true },
    { name: 'extKeyUsage', serverAuth: true, clientAuth: true },
    { name: 'subjectAltName', altNames: names.map(alternativeName) },
  ])
  certificate.sign(key, forge.md.sha256.create())
  return { privateKey, certificate: forge.pki.certificateToPem(certificate) }
}

/** Reports whether the text is a certificate as `selfSigned` makes them, and nothing else. */
export function isOfSelfSigned(text: string): boolean {
  try {
    const certificate = forge.pki.certificateFromPem(text)
    const isAll = forge.pki.certificateToPem(certificate) === text
    return isAll && /^01[0-9a-f]{30}$/.test(certificate.serialNumber)
  } catch {
    // node-forge throws plain errors for whatever it cannot parse.
    return false
  }
}

/** Returns a host name or an address as node-forge takes it. */
export function alternativeName(name: string): { type: number; value?: string; ip?: string } {
  const isAddress = name.includes(':') || /^[\d.]+$/.test(name)
  return isAddress ? { type: 7, ip: name } : { type: 2, value: name }
}
