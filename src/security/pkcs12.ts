import forge from 'node-forge'
import { certificatePem, pem, type StoreContent } from './store-content.ts'
import { StoreError } from './store-error.ts'

/**
 * Reads a PKCS#12 file with any of the encryption algorithms that keytool and OpenSSL have used.
 * Node's own reader does not support all of them (40-bit RC2, 3DES, files without a key). Throws
 * `StoreError`.
 */
export function readPkcs12(bytes: Buffer, password: string | null): StoreContent {
  const store = open(bytes, password ?? '')
  const { certBag = '', keyBag = '', pkcs8ShroudedKeyBag = '' } = forge.pki.oids
  const keys = [...bagsOf(store, pkcs8ShroudedKeyBag), ...bagsOf(store, keyBag)]
  const certificates = bagsOf(store, certBag).map((bag) => ({
    keyId: localKeyId(bag),
    pem: certificatePem(derOf(bag.cert == null ? bag.asn1 : forge.pki.certificateToAsn1(bag.cert))),
  }))
  if (keys.length === 0) {
    return { identities: [], certificates: certificates.map((each) => each.pem) }
  }
  return {
    identities: keys.map((bag) => ({
      privateKey: privateKeyPem(bag),
      // The certificate of the key comes first, followed by the rest of the chain in any order.
      certificates: [
        ...certificates.filter(({ keyId }) => keyId !== undefined && keyId === localKeyId(bag)),
        ...certificates.filter(({ keyId }) => keyId === undefined || keyId !== localKeyId(bag)),
      ].map((each) => each.pem),
    })),
    certificates: [],
  }
}

function open(bytes: Buffer, password: string): forge.pkcs12.Pkcs12Pfx {
  try {
    const asn1 = forge.asn1.fromDer(forge.util.createBuffer(bytes.toString('binary')))
    return forge.pkcs12.pkcs12FromAsn1(asn1, false, password)
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error)
    if (/password|MAC/i.test(why)) {
      throw new StoreError('cannot be opened: the password is wrong or the file is damaged')
    }
    throw new StoreError(`cannot be read as PKCS#12: ${why}`)
  }
}

function bagsOf(store: forge.pkcs12.Pkcs12Pfx, bagType: string): forge.pkcs12.Bag[] {
  return store.getBags({ bagType })[bagType] ?? []
}

function localKeyId(bag: forge.pkcs12.Bag): string | undefined {
  const attributes: Readonly<Record<string, readonly unknown[] | undefined>> = bag.attributes
  const [keyId] = attributes['localKeyId'] ?? []
  return typeof keyId === 'string' ? keyId : undefined
}

/** node-forge decodes only RSA keys, and leaves others as ASN.1. */
function privateKeyPem(bag: forge.pkcs12.Bag): string {
  const info =
    bag.key == null ? bag.asn1 : forge.pki.wrapRsaPrivateKey(forge.pki.privateKeyToAsn1(bag.key))
  return pem('PRIVATE KEY', derOf(info))
}

function derOf(asn1: forge.asn1.Asn1): Buffer {
  return Buffer.from(forge.asn1.toDer(asn1).getBytes(), 'binary')
}
