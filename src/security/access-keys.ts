import { createHmac, timingSafeEqual } from 'node:crypto'
import type { Clock } from '../env/env.ts'
import { pause } from '../env/pause.ts'
import { type Principal, user } from './principal.ts'
import type { SaslMechanisms } from './sasl/session.ts'

const MAX_SIGNING_KEYS = 10_000

export interface Signed {
  /** AWS's credential scope, `day/region/service/terminator`. Azure signs without one. */
  readonly scope?: string
  readonly stringToSign: string
  readonly signature: Buffer
}

/**
 * Verifies signatures of AWS (version 4) and of Azure, with the passwords of a listener as secret
 * keys. Each refusal comes after the listener's delay for failures.
 */
export class AccessKeys {
  readonly #clock: Clock
  readonly #mechanisms: () => SaslMechanisms | undefined
  /** Cached AWS signing keys, which take four HMACs each. The map's key includes the password. */
  readonly #signingKeys = new Map<string, Buffer>()

  constructor(clock: Clock, mechanisms: () => SaslMechanisms | undefined) {
    this.#clock = clock
    this.#mechanisms = mechanisms
  }

  async has(keyId: string): Promise<boolean> {
    if (this.#mechanisms()?.passwordOf(keyId) !== undefined) return true
    await this.#delay()
    return false
  }

  async signerOf(keyId: string, signed: Signed): Promise<Principal | undefined> {
    const known = this.#mechanisms()?.passwordOf(keyId)
    if (known !== undefined && this.#isSignedWith(known.password, signed)) {
      return known.byToken ? { ...user(known.name), byToken: true } : user(known.name)
    }
    await this.#delay()
    return undefined
  }

  #isSignedWith(password: string, signed: Signed): boolean {
    const { scope } = signed
    if (scope === undefined) return isSignedWithKey(Buffer.from(password), signed)
    const name = `${scope}\n${password}`
    const kept = this.#signingKeys.get(name)
    const key = kept ?? scope.split('/').reduce(hmac, Buffer.from(`AWS4${password}`))
    if (!isSignedWithKey(key, signed)) return false
    if (kept === undefined) {
      if (this.#signingKeys.size >= MAX_SIGNING_KEYS) this.#signingKeys.clear()
      this.#signingKeys.set(name, key)
    }
    return true
  }

  async #delay(): Promise<void> {
    const delayMs = this.#mechanisms()?.failureDelayMs ?? 0
    if (delayMs > 0) await pause(this.#clock, delayMs)
  }
}

export function isSignedWithKey(key: Buffer, { stringToSign, signature }: Signed): boolean {
  const expected = hmac(key, stringToSign)
  return signature.length === expected.length && timingSafeEqual(signature, expected)
}

function hmac(key: Buffer, text: string): Buffer {
  return createHmac('sha256', key).update(text).digest()
}
