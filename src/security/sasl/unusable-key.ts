import { createPublicKey, type JsonWebKey } from 'node:crypto'
import { errorText } from '../../base/error-text.ts'

/** RFC 7518 requires this key size in its sections 3.3 and 3.5. */
const MIN_RSA_BITS = 2048

/** Returns why a JSON Web Key cannot verify tokens, or undefined if nothing speaks against it. */
export function whyUnusable(jwk: object): string | undefined {
  try {
    const key = createPublicKey({ key: jwk as JsonWebKey, format: 'jwk' })
    const bits = key.asymmetricKeyDetails?.modulusLength
    if (bits === undefined || bits >= MIN_RSA_BITS) return undefined
    return `an RSA key needs at least ${MIN_RSA_BITS} bits, not ${bits}`
  } catch (error) {
    return errorText(error)
  }
}
