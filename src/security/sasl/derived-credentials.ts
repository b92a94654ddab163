import {
  credentialFrom,
  MIN_ITERATIONS,
  type ScramCredential,
  type ScramMechanism,
  saltedPassword,
} from './scram.ts'

const MAX_CACHED_CREDENTIALS = 10_000

/**
 * SCRAM credentials of configured users and delegation tokens, whose passwords this broker knows.
 * Computing one blocks the event loop for 1 to 3 ms, and a thousand workers may log in with the
 * same token at once, so they are kept.
 */
export class DerivedCredentials {
  readonly #kept = new Map<string, ScramCredential>()

  of(
    mechanism: ScramMechanism,
    password: string,
    salt: Buffer,
    iterations = MIN_ITERATIONS,
  ): ScramCredential {
    const key = `${mechanism} ${iterations} ${salt.toString('base64')} ${password}`
    const kept = this.#kept.get(key)
    if (kept !== undefined) return kept
    const salted = saltedPassword(mechanism, password, salt, iterations)
    const credential = credentialFrom(mechanism, salted, salt, iterations)
    if (this.#kept.size >= MAX_CACHED_CREDENTIALS) this.#kept.clear()
    this.#kept.set(key, credential)
    return credential
  }
}
