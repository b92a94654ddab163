import { createHmac, timingSafeEqual } from 'node:crypto'
import { unescape as unescaped } from 'node:querystring'
import type { Device } from '../state/stored.ts'

/** A shared access signature. */
export interface Token {
  /** The resource exactly as it was signed, which is usually URL-encoded. */
  readonly resource: string
  readonly signature: Buffer
  /** The expiry in seconds since 1970, exactly as it was signed. */
  readonly expiry: string
}

/** A device that has logged in, with its token. */
export interface Identity {
  readonly deviceId: string
  readonly device: Device
  readonly token: Token
  readonly validMs: number
  readonly modelId: string
}

const SIGNATURE_BYTES = 32
/** Stand-ins for the keys of an unknown device, so that its refusal takes as long as others. */
const NO_KEYS = ['AAAA', 'AAAA']

/** Returns undefined if the token is malformed, or signed by a policy instead of a device. */
export function parseToken(password: string): Token | undefined {
  const fields = new Map(
    password
      .slice(password.indexOf(' ') + 1)
      .split('&')
      .map((field) => [field.split('=', 1)[0], field.slice(field.indexOf('=') + 1)]),
  )
  const resource = fields.get('sr')
  const expiry = fields.get('se') ?? ''
  const signature = Buffer.from(unescaped(fields.get('sig') ?? ''), 'base64')
  const isValid = /^\d{1,15}$/.test(expiry) && signature.length === SIGNATURE_BYTES
  return resource && isValid && !fields.get('skn') ? { resource, signature, expiry } : undefined
}

/** Returns the id of the device that a token names. The host is ignored: a node has many names. */
export function signedIdOf({ resource }: Token): string | undefined {
  return /^[^/]*\/devices\/(.*)$/s.exec(unescaped(resource))?.[1]
}

/** True if the token names this device. Some SDKs sign the id in lower case or encoded twice. */
export function isForDevice(token: Token, deviceId: string): boolean {
  const spellings = [deviceId, encodeURIComponent(deviceId), deviceId.toLowerCase()]
  return spellings.some((id) => id === signedIdOf(token))
}

/** Whether a device with this state may be connected with this token. */
export function admits(device: Device | undefined, token: Token): device is Device {
  const keys = device === undefined ? NO_KEYS : [device.primaryKey, device.secondaryKey]
  return isSignedWith(token, keys) && device?.status === 'enabled'
}

/** True if one of the Base64 keys has signed the token. The check takes constant time. */
function isSignedWith(token: Token, keys: readonly string[]): boolean {
  const fits = keys.map((key) => {
    const hmac = createHmac('sha256', Buffer.from(key, 'base64'))
    return timingSafeEqual(
      hmac.update(`${token.resource}\n${token.expiry}`).digest(),
      token.signature,
    )
  })
  return fits.includes(true)
}
