import { createHmac } from 'node:crypto'
import type { Random } from '../../../env/env.ts'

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
  // Node skips what is not Base64, and a receiver would then get another key.
  return fits && PREFIX + key.toString('base64') === value
}

/** Returns the value of the header `webhook-signature`, with a signature for each secret. */
export function signatures(
  secrets: readonly string[],
  id: string,
  timestamp: string,
  body: Buffer,
): string {
  const sign = (secret: string) =>
    createHmac('sha256', keyOf(secret)).update(`${id}.${timestamp}.`).update(body).digest('base64')
  return secrets.map((secret) => `v1,${sign(secret)}`).join(' ')
}

function keyOf(secret: string): Buffer {
  return Buffer.from(secret.slice(PREFIX.length), 'base64')
}
