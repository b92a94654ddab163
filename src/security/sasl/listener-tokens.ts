import { errorText } from '../../base/error-text.ts'
import type { BrokerConfig, BrokerKey } from '../../config/broker-config.ts'
import { ConfigError } from '../../config/config-error.ts'
import type { Clock, Http, Logger } from '../../env/env.ts'
import type { ReadFile } from '../listener-tls.ts'
import type { Authenticated } from './exchange.ts'
import { KeySet } from './key-set.ts'
import type { TokenCheck } from './token-check.ts'
import { unverifiedClaims } from './unverified-claims.ts'

const UNSECURED_KEY = 'ottla.sasl.oauthbearer.unsecured'
/**
 * Kafka's class for unsigned tokens. Its package is
 * `org.apache.kafka.common.security.oauthbearer.internals.unsecured`.
 */
const UNSECURED_HANDLER = '.OAuthBearerUnsecuredValidatorCallbackHandler'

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
    if (unsecured !== undefined) {
      options.logger.warn(
        { listener },
        'unsigned tokens are accepted: clients can claim any identity',
      )
    }
    this.#reportUnverifiedClaims()
  }

  #reportUnverifiedClaims(): void {
    const { config, listener, logger } = this.#options
    for (const { key, allowKey, isAllowed, risk } of unverifiedClaims(config, listener)) {
      if (isAllowed === false) throw this.#refusal(key, '', `is required, since ${allowKey}=false`)
      if (isAllowed) continue
      const advice = `set ${key}, or ${allowKey}=true if that is intended`
      logger.warn({ listener, advice }, risk)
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
