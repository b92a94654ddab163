/** Certificates for the port if its listener has no TLS: the device SDKs connect only with TLS. */
import { generateKeyPair, randomBytes } from 'node:crypto'
import { promisify } from 'node:util'
import forge from 'node-forge'
import { DAY_MS } from '../../../config/keys/row.ts'
import { alternativeName } from '../../../security/self-signed.ts'
import type { Authority } from './state/stored.ts'

/** The certificates are valid for this long, because devices are given the CA only once. */
const VALID_MS = 30 * 365 * DAY_MS

/**
 * Makes a CA, which signs one certificate for these names. Its key is then thrown away, so whoever
 * reads the result can pose as no other host to those who trust it.
 */
export async function newAuthority(names: readonly string[], nowMs: number): Promise<Authority> {
  const [ownKey, serverKey] = await Promise.all([newKey(), newKey()])
  // Devices may trust several clusters, and find an issuer by its name.
  const issuer = unsigned(`Ottla devices ${randomBytes(4).toString('hex')}`, ownKey, nowMs)
  issuer.setIssuer(issuer.subject.attributes)
  issuer.setExtensions([
    { name: 'basicConstraints', critical: true, cA: true, pathLenConstraint: 0 },
    { name: 'keyUsage', critical: true, keyCertSign: true },
    { name: 'subjectKeyIdentifier' },
  ])
  const server = unsigned('localhost', serverKey, nowMs)
  const keyIdentifier = issuer.generateSubjectKeyIdentifier().getBytes()
  server.setIssuer(issuer.subject.attributes)
  server.setExtensions([
    { name: 'basicConstraints', critical: true, cA: false },
    { name: 'keyUsage', critical: true, digitalSignature: true, keyEncipherment: true },
    { name: 'extKeyUsage', serverAuth: true },
    { name: 'subjectAltName', altNames: names.map(alternativeName) },
    // Python demands this extension from 3.13 on.
    { name: 'authorityKeyIdentifier', keyIdentifier },
  ])
  return {
    certificate: signed(issuer, ownKey),
    serverCertificate: signed(server, ownKey),
    serverKey,
    names,
  }
}

/** Makes an RSA key, which the TLS libraries of all small devices support. */
async function newKey(): Promise<string> {
  const { privateKey } = await promisify(generateKeyPair)('rsa', { modulusLength: 2048 })
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
}

function unsigned(commonName: string, privateKey: string, nowMs: number): forge.pki.Certificate {
  const { n, e } = forge.pki.privateKeyFromPem(privateKey)
  const certificate = forge.pki.createCertificate()
  certificate.publicKey = forge.pki.setRsaPublicKey(n, e)
  certificate.serialNumber = `01${randomBytes(15).toString('hex')}`
  certificate.validity.notBefore.setTime(nowMs - DAY_MS)
  certificate.validity.notAfter.setTime(nowMs + VALID_MS)
  certificate.setSubject([{ name: 'commonName', value: commonName }])
  return certificate
}

function signed(certificate: forge.pki.Certificate, privateKey: string): string {
  certificate.sign(forge.pki.privateKeyFromPem(privateKey), forge.md.sha256.create())
  return forge.pki.certificateToPem(certificate).replaceAll('\r\n', '\n')
}
