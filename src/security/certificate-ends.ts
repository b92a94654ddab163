import { X509Certificate } from 'node:crypto'
import type { TlsServerSettings } from '../env/env.ts'
import { dateAt, parseDate } from '../env/node/date-at.ts'
import { readPem } from './key-store.ts'

export interface CertificateEnd {
  readonly listener: string
  readonly store: 'keystore' | 'truststore'
  readonly subject: string
  readonly endMs: number
  /** True for the listener's certificate and the CAs above it, on which all its clients depend. */
  readonly isOwn: boolean
}

/** The limit for one listener. Its own come first, and then those that end soonest. */
const MAX_CERTIFICATES = 100

/**
 * Returns the ends of a listener's certificate and of the CAs above it. The rest of the trust store
 * counts only if clients are asked for certificates, since it may be a bundle of all public CAs.
 */
export function certificateEnds(listener: string, settings: TlsServerSettings): CertificateEnd[] {
  const { identity, trusted = '', clientAuth } = settings
  const read = (text: string, store: CertificateEnd['store']) =>
    readPem(text, null).certificates.map((each) => {
      const certificate = new X509Certificate(each)
      return { certificate, store, endMs: parseDate(certificate.validTo) }
    })
  const [leaf, ...chain] = read(identity.certificateChain, 'keystore')
  // Of a CA that was renewed with the same key, the latest certificate counts.
  const others = [...chain, ...read(trusted, 'truststore')].sort((a, b) => b.endMs - a.endMs)
  const own = new Set(leaf && [leaf])
  for (const { certificate: issued } of own) {
    if (issued.verify(issued.publicKey)) break
    const issuer = others.find(
      ({ certificate }) => issued.checkIssued(certificate) && issued.verify(certificate.publicKey),
    )
    if (issuer !== undefined) own.add(issuer)
  }
  const ofClients = others.filter(({ store }) => store === 'truststore' && clientAuth !== 'none')
  const ends = new Map<string, CertificateEnd>()
  for (const each of [...own, ...ofClients]) {
    const { certificate, store, endMs } = each
    // A certificate with only alternative names has no subject.
    const subject = (certificate.subject ?? certificate.subjectAltName ?? '').replaceAll('\n', ',')
    const key = `${store} ${subject}`
    if (!ends.has(key)) ends.set(key, { listener, store, subject, endMs, isOwn: own.has(each) })
  }
  return [...ends.values()]
    .sort((a, b) => Number(b.isOwn) - Number(a.isOwn) || a.endMs - b.endMs)
    .slice(0, MAX_CERTIFICATES)
}

export function expiryText(
  { listener, store, subject, endMs }: CertificateEnd,
  nowMs: number,
): string {
  const verb = endMs < nowMs ? 'expired' : 'expires'
  return `the certificate ${subject} in the ${store} of listener ${listener} ${verb} at ${dateAt(endMs).toISOString()}`
}
