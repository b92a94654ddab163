import { createHmac, createSecretKey, type KeyObject } from 'node:crypto'
import type { Random } from '../../env/env.ts'

// Standard Webhooks (https://www.standardwebhooks.com), with symmetric keys.

const PREFIX = 'whsec_'
const MIN_KEY_BYTES = 24
const MAX_KEY_BYTES = 64
const NEW_KEY_BYTES = 32

export const SECRET_FORM = `${PREFIX} followed by ${MIN_KEY_BYTES} to ${MAX_KEY_BYTES} bytes in Base64`

export function newSecret(random: Random): string {
  return PREFIX + random.bytes(NEW_KEY_BYTES).toString('base64')
}

export function isSecret(value: unknown): boolean {
  if (typeof value !== 'string') return false
  const key = keyOf(value)
  const fits = key.length >= MIN_KEY_BYTES && key.length <= MAX_KEY_BYTES
  // The text must be exact Base64. Node skips other characters, and would get another key.
  return fits && PREFIX + key.toString('base64') === value
}

/** Returns the key of a secret. Callers cache it, since making it takes as long as a signature. */
export function signingKey(secret: string): KeyObject {
  return createSecretKey(keyOf(secret))
}

/** Returns the value of the header `webhook-signature`, with a signature for each key. */
export function signatures(
  keys: readonly KeyObject[],
  id: string,
  timestamp: string,
  body: Buffer,
): string {
  const sign = (key: KeyObject) =>
    createHmac('sha256', key).update(`${id}.${timestamp}.`).update(body).digest('base64')
  return keys.map((key) => `v1,${sign(key)}`).join(' ')
}

function keyOf(secret: string): Buffer {
  return Buffer.from(secret.slice(PREFIX.length), 'base64')
}
