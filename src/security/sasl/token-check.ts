import {
  createLocalJWKSet,
  errors,
  type JWTPayload,
  type JWTVerifyOptions,
  jwtVerify,
  UnsecuredJWT,
} from 'jose'
import { errorText } from '../../base/error-text.ts'
import { checkJsonLimits, JsonLimitError } from '../../base/json/json.ts'
import { loggable } from '../../base/loggable.ts'
import type { Clock } from '../../env/env.ts'
import { dateAt } from '../../env/node/date-at.ts'
import type { Authenticated } from './exchange.ts'
import { type KeySet, KeySetError, type PublishedKeys } from './key-set.ts'
import { TokenRefused } from './oauth-bearer.ts'

/** What the tokens of one listener must contain. */
export interface TokenRules {
  readonly clock: Clock
  /** The keys that verify signatures, or undefined to accept tokens without a signature. */
  readonly keys: KeySet | undefined
  /** A token must name one of these audiences. If the list is empty, any audience is accepted. */
  readonly audience: readonly string[]
  readonly issuer: string | null
  readonly clockSkewSeconds: number
  readonly subjectClaim: string
  readonly scopeClaim: string
}

/** Only asymmetric algorithms are allowed, or tokens could be signed with the published key. */
const ALGORITHMS = [
  ...['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'],
  ...['ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'],
]
/** Maximum number of keys tried for a token that does not name its key. */
const MAX_KEYS_TRIED = 8
/** The limits on JSON values in a token's header, and in its claims, which may list many groups. */
const MAX_VALUES = [10_000, 100_000]

type KeyOf = ReturnType<typeof createLocalJWKSet>

/** Verifies JSON Web Tokens (RFC 7519) with the rules of KIP-768. */
export class TokenCheck {
  readonly #rules: TokenRules
  #known: { readonly keys: PublishedKeys; readonly keyOf: KeyOf } | undefined

  constructor(rules: TokenRules) {
    this.#rules = rules
  }

  /** Verifies a token. Rejects with `TokenRefused`. */
  async check(token: string): Promise<Authenticated> {
    try {
      for (const [at, part] of token.split('.', 2).entries()) {
        checkJsonLimits(Buffer.from(part, 'base64url').toString(), MAX_VALUES[at]!)
      }
      return this.#authenticated(await this.#payloadOf(token))
    } catch (error) {
      if (error instanceof JsonLimitError) throw new TokenRefused(`it ${error.message}`)
      if (error instanceof KeySetError) throw new TokenRefused(`the key set ${error.message}`)
      if (!(error instanceof errors.JOSEError)) throw error
      throw new TokenRefused(this.#reasonOf(error, token))
    }
  }

  /** Names the claim that has failed. Claims are checked only once the signature has passed. */
  #reasonOf(error: errors.JOSEError, token: string): string {
    if (token.split('.', 4).length !== 3) return 'it is not a JSON Web Token in three parts'
    const isOfClaim =
      error instanceof errors.JWTClaimValidationFailed || error instanceof errors.JWTExpired
    // Other messages may quote the header of a token, which anybody can write.
    if (!isOfClaim) return `${loggable(error.message)}`
    const { clock, audience, issuer } = this.#rules
    const { claim, payload } = error
    const value = payload[claim]
    const found = `"${claim}" is ${value === undefined ? 'missing' : loggable(JSON.stringify(value))}`
    const key = 'sasl.oauthbearer.expected'
    if (claim === 'aud') return `${found}, but ${key}.audience is "${audience.join()}"`
    if (claim === 'iss') return `${found}, but ${key}.issuer is "${issuer}"`
    if (typeof value !== 'number') return found
    const seconds = Math.round(value - clock.now() / 1000)
    return `"${claim}" is ${Math.abs(seconds)} s in the ${seconds > 0 ? 'future' : 'past'}`
  }

  async #payloadOf(token: string): Promise<JWTPayload> {
    const { keys } = this.#rules
    const options = this.#options()
    if (keys === undefined) return UnsecuredJWT.decode(token, options).payload
    const known = await keys.current()
    try {
      return await this.#verified(token, known, options)
    } catch (error) {
      const newer =
        error instanceof errors.JWKSNoMatchingKey ? await keys.newerThan(known) : undefined
      if (newer === undefined) throw error
      return this.#verified(token, newer, options)
    }
  }

  async #verified(
    token: string,
    keys: PublishedKeys,
    options: JWTVerifyOptions,
  ): Promise<JWTPayload> {
    const keyOf = this.#keyOf(keys)
    try {
      return (await jwtVerify(token, keyOf, options)).payload
    } catch (error) {
      // WebCrypto refuses some well-formed keys.
      if (!(error instanceof errors.JOSEError)) {
        throw new TokenRefused(`its key cannot be used: ${errorText(error)}`)
      }
      if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error
      let tried = 0
      for await (const key of error) {
        if (++tried > MAX_KEYS_TRIED) break
        try {
          return (await jwtVerify(token, key, options)).payload
        } catch (failure) {
          if (!(failure instanceof errors.JWSSignatureVerificationFailed)) throw failure
        }
      }
      throw new errors.JWSSignatureVerificationFailed()
    }
  }

  #keyOf(keys: PublishedKeys): KeyOf {
    if (this.#known?.keys !== keys) {
      this.#known = { keys, keyOf: createLocalJWKSet({ keys: keys.keys.map(forVerifying) }) }
    }
    return this.#known.keyOf
  }

  #options(): JWTVerifyOptions {
    const { clock, audience, issuer, clockSkewSeconds, subjectClaim } = this.#rules
    return {
      algorithms: ALGORITHMS,
      currentDate: dateAt(clock.now()),
      clockTolerance: clockSkewSeconds,
      requiredClaims: ['exp', 'iat', subjectClaim],
      ...(audience.length === 0 ? {} : { audience: [...audience] }),
      ...(issuer === null || issuer === '' ? {} : { issuer }),
    }
  }

  #authenticated(payload: JWTPayload): Authenticated {
    const { clock, keys, clockSkewSeconds, subjectClaim, scopeClaim } = this.#rules
    const { exp, iat = 0, [subjectClaim]: name, [scopeClaim]: scope } = payload
    // As in Kafka, only `nbf` makes a signed token wait. A provider's clock may be ahead.
    if (keys === undefined && iat > clock.now() / 1000 + clockSkewSeconds) {
      throw new TokenRefused('"iat" is in the future')
    }
    if (typeof name !== 'string' || name.trim() === '') {
      throw new TokenRefused(`"${subjectClaim}" is missing or empty`)
    }
    // A scope grants nothing. Kafka takes one that is neither a text nor a list for an empty one.
    if (Array.isArray(scope) && scope.some((each) => typeof each !== 'string')) {
      throw new TokenRefused(`"${scopeClaim}" is a list of more than texts`)
    }
    if (exp === undefined) throw new TokenRefused('"exp" is missing')
    return { name, expiresAtMs: exp * 1000 }
  }
}

/** WebCrypto refuses a public key with the operation `sign`, which providers copy from its pair. */
function forVerifying(key: object): object {
  const operations = 'key_ops' in key && Array.isArray(key.key_ops) ? key.key_ops : []
  const isForSignatures = operations.includes('sign') || operations.includes('verify')
  return isForSignatures ? { ...key, key_ops: ['verify'] } : key
}
