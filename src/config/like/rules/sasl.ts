import { departs, type LikeSetting } from '../departures.ts'

/** The rules of a SASL listener that depend on `ottla.like`. */
export interface SaslRules {
  /** SCRAM refuses a client that repeats its nonce, as librdkafka before 2.6.1 does. */
  readonly needsExactNonce: boolean
}

export function saslRulesOf(config: LikeSetting): SaslRules {
  return {
    needsExactNonce: !departs(config, 'doubled SCRAM nonce'),
  }
}
