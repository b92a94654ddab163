import { createHmac, timingSafeEqual } from 'node:crypto'

/**
 * Returns the HMAC that serves as the password of a delegation token. Computed as in Kafka, so that
 * existing tokens stay valid after a migration.
 */
export function tokenHmac(secret: string, tokenId: string): Buffer {
  return createHmac('sha512', secret).update(tokenId).digest()
}

/** Finds a token by its HMAC, in constant time per token. */
export function tokenWithHmac<Token extends { readonly tokenId: string }>(
  tokens: Iterable<Token>,
  secret: string,
  hmac: Buffer,
): Token | undefined {
  for (const token of tokens) {
    const expected = tokenHmac(secret, token.tokenId)
    if (expected.length === hmac.length && timingSafeEqual(expected, hmac)) return token
  }
  return undefined
}
