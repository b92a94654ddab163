import { createHmac, timingSafeEqual } from 'node:crypto'
import { unescape as unescaped } from 'node:querystring'
import type { Device } from '../state/stored.ts'

/** A shared access signature. */
export interface Token {
  /** As it was signed: usually URL-encoded. */
  readonly resource: string
  readonly signature: Buffer
  /** Seconds since 1970, as they were signed. */
  readonly expiry: string
}

/** Who has logged in. */
export interface Identity {
  readonly deviceId: string
  readonly device: Device
  readonly token: Token
  /** For how long the token is still valid. */
  readonly validMs: number
  readonly modelId: string
}

const SIGNATURE_BYTES = 32
/** Stands in for the keys of an unknown device, whose refusal then takes as long as any other. */
const NO_KEYS = ['AAAA', 'AAAA']

/** Undefined if it is malformed, or signed with the key of a policy and not that of a device. */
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

/** Some SDKs sign the id in lower case, or encode it twice. */
export function isForDevice(token: Token, deviceId: string): boolean {
  const spellings = [deviceId, encodeURIComponent(deviceId), deviceId.toLowerCase()]
  return spellings.some((id) => id === signedIdOf(token))
}

/** Whether a device with this state may be connected with this token. */
export function admits(device: Device | undefined, token: Token): device is Device {
  const keys = device === undefined ? NO_KEYS : [device.primaryKey, device.secondaryKey]
  return isSignedWith(token, keys) && device?.status === 'enabled'
}

/** Takes the same time whichever key fits, and however much of the signature. Keys are Base64. */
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
