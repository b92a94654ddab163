import type { BrokerConfig } from '../config/broker-config.ts'
import { ConfigError } from '../config/config-error.ts'
import { DerError } from './der.ts'
import { subjectOf } from './distinguished-name.ts'
import { ANONYMOUS, type Principal, user } from './principal.ts'
import { MappingRuleError, PrincipalMapping } from './principal-mapping.ts'

export class CertificatePrincipals {
  readonly #mapping: PrincipalMapping

  /** Throws `ConfigError` if the rules are invalid. */
  constructor(config: BrokerConfig, listener: string) {
    const key = 'ssl.principal.mapping.rules'
    const rules = config.getFor(listener, key)
    try {
      this.#mapping = new PrincipalMapping(rules)
    } catch (error) {
      if (!(error instanceof MappingRuleError)) throw error
      throw new ConfigError(key, rules, error.message, `listener ${listener}`)
    }
  }

  /**
   * Returns ANONYMOUS without a certificate, and undefined if no rule matches its subject; such a
   * client is rejected.
   */
  principalOf(certificate: Buffer | undefined): Principal | undefined {
    if (certificate === undefined) return ANONYMOUS
    try {
      const name = this.#mapping.nameOf(subjectOf(certificate))
      return name === undefined ? undefined : user(name)
    } catch (error) {
      if (error instanceof DerError) return undefined
      throw error
    }
  }
}
