import { errorText } from '../../base/error-text.ts'
import type { BrokerConfig, BrokerKey } from '../../config/broker-config.ts'
import { ConfigError } from '../../config/config-error.ts'
import type { Clock, Http, Logger } from '../../env/env.ts'
import type { ReadFile } from '../listener-tls.ts'
import type { Authenticated } from './exchange.ts'
import { KeySet } from './key-set.ts'
import type { TokenCheck } from './token-check.ts'

const UNSECURED_KEY = 'ottla.sasl.oauthbearer.unsecured'
/**
 * Kafka's class for unsigned tokens. Its package is
 * `org.apache.kafka.common.security.oauthbearer.internals.unsecured`.
 */
const UNSECURED_HANDLER = '.OAuthBearerUnsecuredValidatorCallbackHandler'
/** The claims that a signed token must have, and whose tokens would log in without the check. */
const CLAIMS = [
  {
    key: 'sasl.oauthbearer.expected.audience',
    allowKey: 'sasl.oauthbearer.allow.unverified.audience',
    whose: 'for any other application',
  },
  {
    key: 'sasl.oauthbearer.expected.issuer',
    allowKey: 'sasl.oauthbearer.allow.unverified.issuer',
    whose: 'of any issuer that shares the keys',
  },
] as const

export interface ListenerTokensOptions {
  readonly config: BrokerConfig
  readonly clock: Clock
  readonly logger: Logger
  readonly readFile: ReadFile
  readonly http: Pick<Http, 'client'>
  readonly keySets?: Map<string, KeySet> | undefined
  readonly listener: string
}

/**
 * Verifies tokens according to the `sasl.oauthbearer.…` keys of one listener. The constructor
 * throws `ConfigError`.
 */
export class ListenerTokens {
  readonly #options: ListenerTokensOptions
  readonly #keys: KeySet | undefined
  #check: Promise<TokenCheck> | undefined

  constructor(options: ListenerTokensOptions) {
    this.#options = options
    const urlKey = 'sasl.oauthbearer.jwks.endpoint.url'
    const url = this.#get(urlKey)
    const unsecured = this.#unsecuredBy()
    if (unsecured !== undefined && url !== null) {
      throw this.#refusal(unsecured.key, unsecured.value, `cannot be combined with ${urlKey}`)
    }
    if (unsecured === undefined && url === null) {
      const reason = `is required for OAUTHBEARER, to verify tokens. For tests, ${UNSECURED_KEY}=true accepts unsigned ones`
      throw this.#refusal(urlKey, '', reason)
    }
    const { listener, keySets = new Map<string, KeySet>() } = options
    this.#keys =
      url === null
        ? undefined
        : keySets.getOrInsertComputed(listener, () => this.#keySet(urlKey, url))
    if (unsecured === undefined) this.#requireExpectedClaims()
    else {
      const message = 'unsigned tokens are accepted: clients can claim any identity'
      options.logger.warn({ listener }, message)
    }
  }

  #requireExpectedClaims(): void {
    for (const { key, allowKey, whose } of CLAIMS) {
      if (this.#get(key)?.length || this.#get(allowKey)) continue
      const reason = `is required, or tokens ${whose} would log in. If they should, set ${allowKey}=true`
      throw this.#refusal(key, '', reason)
    }
  }

  /** Verifies a token. Rejects with `TokenRefused`. */
  async check(token: string): Promise<Authenticated> {
    this.#check ??= this.#load()
    return (await this.#check).check(token)
  }

  /** Loads the verifier for the first token, because few installations need its library. */
  async #load(): Promise<TokenCheck> {
    const { TokenCheck } = await import('./token-check.ts')
    return new TokenCheck({
      clock: this.#options.clock,
      keys: this.#keys,
      audience: this.#get('sasl.oauthbearer.expected.audience') ?? [],
      issuer: this.#get('sasl.oauthbearer.expected.issuer'),
      clockSkewSeconds: this.#get('sasl.oauthbearer.clock.skew.seconds'),
      subjectClaim: this.#get('sasl.oauthbearer.sub.claim.name'),
      scopeClaim: this.#get('sasl.oauthbearer.scope.claim.name'),
    })
  }

  /** Returns the setting that asks for unsigned tokens, if there is one. */
  #unsecuredBy(): { readonly key: BrokerKey; readonly value: string } | undefined {
    if (this.#get(UNSECURED_KEY)) return { key: UNSECURED_KEY, value: 'true' }
    const key = 'sasl.server.callback.handler.class'
    const value = this.#get(key)
    return value?.endsWith(UNSECURED_HANDLER) ? { key, value } : undefined
  }

  #keySet(key: BrokerKey, url: string): KeySet {
    const { clock, logger, readFile, http } = this.#options
    try {
      return new KeySet({
        clock,
        logger,
        url,
        readFile,
        http,
        refreshMs: this.#get('sasl.oauthbearer.jwks.endpoint.refresh.ms'),
        retryBackoffMs: this.#get('sasl.oauthbearer.jwks.endpoint.retry.backoff.ms'),
        retryBackoffMaxMs: this.#get('sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms'),
      })
    } catch (error) {
      const why = errorText(error)
      throw this.#refusal(key, url, why)
    }
  }

  #get<K extends BrokerKey>(key: K) {
    return this.#options.config.getFor(this.#options.listener, key, 'oauthbearer.')
  }

  #refusal(key: BrokerKey, value: string, reason: string): ConfigError {
    return new ConfigError(key, value, reason, `listener ${this.#options.listener}`)
  }
}
