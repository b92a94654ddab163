import { generateKeyPairSync, type KeyObject, randomBytes, sign } from 'node:crypto'
import forge from 'node-forge'

const { asn1 } = forge
const { UNIVERSAL } = asn1.Class
const VALID_DAYS = 365
const DAY_MS = 86_400_000
/** The places in a TBSCertificate of version 3 (RFC 5280, section 4.1). */
const [SIGNATURE_ALGORITHM, PUBLIC_KEY] = [2, 6]

/** Every client supports RSA, but making such a key takes a hundred times as long. */
const KEY_TYPES = {
  rsa: {
    generate: () => generateKeyPairSync('rsa', { modulusLength: 2048 }),
    // sha256WithRSAEncryption, with parameters that are NULL
    algorithm: '300d06092a864886f70d01010b0500',
  },
  ec: {
    generate: () => generateKeyPairSync('ec', { namedCurve: 'P-256' }),
    // ecdsa-with-SHA256, without parameters
    algorithm: '300a06082a8648ce3d040302',
  },
}

/**
 * Creates a private key and a self-signed certificate in PEM, for tests and demonstrations. Clients
 * can trust the certificate as a certificate authority. `names` are host names and IP addresses.
 */
export function selfSigned(
  names: readonly string[],
  nowMs: number,
  keyType: keyof typeof KEY_TYPES = 'rsa',
): { privateKey: string; certificate: string } {
  const { privateKey, publicKey } = KEY_TYPES[keyType].generate()
  const certificate = forge.pki.createCertificate()
  // X.509 requires a positive serial number.
  certificate.serialNumber = `01${randomBytes(15).toString('hex')}`
  // Valid from a day earlier, to allow for clock differences.
  certificate.validity.notBefore.setTime(nowMs - DAY_MS)
  certificate.validity.notAfter.setTime(nowMs + VALID_DAYS * DAY_MS)
  const subject = [{ name: 'commonName', value: names[0] ?? 'localhost' }]
  certificate.setSubject(subject)
  certificate.setIssuer(subject)
  const keyEncipherment = keyType === 'rsa'
  certificate.setExtensions([
    { name: 'basicConstraints', cA: true },
    { name: 'keyUsage', digitalSignature: true, keyEncipherment, keyCertSign: true },
    { name: 'extKeyUsage', serverAuth: true, clientAuth: true },
    { name: 'subjectAltName', altNames: names.map(alternativeName) },
  ])
  const algorithm = asn1.fromDer(forge.util.hexToBytes(KEY_TYPES[keyType].algorithm))
  return {
    privateKey: privateKey.export({ type: 'pkcs8', format: 'pem' }),
    certificate: signed(certificate, algorithm, publicKey, privateKey),
  }
}

/** Returns PEM. node-forge knows only RSA and signs slowly, so Node gives key and signature. */
function signed(
  certificate: forge.pki.Certificate,
  algorithm: forge.asn1.Asn1,
  publicKey: KeyObject,
  privateKey: KeyObject,
): string {
  // node-forge encodes no certificate without these, which are replaced below.
  const one = new forge.jsbn.BigInteger('1')
  certificate.publicKey = forge.pki.setRsaPublicKey(one, one)
  certificate.siginfo.algorithmOid = certificate.signatureOid = '0.0'
  const [unsigned] = forge.pki.certificateToAsn1(certificate).value as [forge.asn1.Asn1]
  const fields = unsigned.value as forge.asn1.Asn1[]
  const keyInfo = publicKey.export({ type: 'spki', format: 'der' }).toString('latin1')
  fields[SIGNATURE_ALGORITHM] = algorithm
  fields[PUBLIC_KEY] = asn1.fromDer(keyInfo)
  const signature = sign('sha256', Buffer.from(asn1.toDer(unsigned).data, 'latin1'), privateKey)
  // A bit string begins with the number of its unused bits.
  const bits = asn1.create(
    UNIVERSAL,
    asn1.Type.BITSTRING,
    false,
    `\0${signature.toString('latin1')}`,
  )
  const whole = asn1.create(UNIVERSAL, asn1.Type.SEQUENCE, true, [unsigned, algorithm, bits])
  return forge.pem.encode({ type: 'CERTIFICATE', body: asn1.toDer(whole).data })
}

/** Reports whether the text is only a certificate as `selfSigned` makes them with RSA. */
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
