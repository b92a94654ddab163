import type { BrokerConfig } from '../../config/broker-config.ts'
import { ConfigError } from '../../config/config-error.ts'
import type { Logger } from '../../env/env.ts'
import type { SaslMechanisms } from '../../security/sasl/session.ts'

export interface SaslListenersOptions {
  readonly config: BrokerConfig
  readonly logger: Logger
  /** Returns the mechanisms of a listener. May throw `ConfigError`. */
  readonly saslOf: (listenerName: string, config: BrokerConfig) => SaslMechanisms
}

/**
 * The SASL mechanisms and users of the listeners. Changes apply to new connections. Settings that
 * cannot be used are logged, and the previous ones stay in effect.
 */
export class SaslListeners {
  readonly #options: SaslListenersOptions
  readonly #mechanisms = new Map<string, SaslMechanisms>()
  readonly #unsubscribe: () => void

  constructor(options: SaslListenersOptions) {
    this.#options = options
    this.#unsubscribe = options.config.onChange((changed) => {
      if (changed.has('sasl.enabled.mechanisms') || changed.has('sasl.jaas.config')) this.#renew()
    })
  }

  /**
   * Reads the settings of a listener. If dynamic values make them invalid, uses those without
   * dynamic values: a broker that did not start could not be corrected. Throws `ConfigError`.
   */
  open(name: string): void {
    const { config, logger, saslOf } = this.#options
    try {
      this.#mechanisms.set(name, saslOf(name, config))
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error
      this.#mechanisms.set(name, saslOf(name, config.withoutDynamic()))
      const fields = { listener: name, problem: error.message }
      logger.warn(fields, 'dynamic SASL settings are invalid; the static ones are used')
    }
  }

  /** Returns the SASL mechanisms of a listener, or undefined if it does not use SASL. */
  of(name: string): SaslMechanisms | undefined {
    return this.#mechanisms.get(name)
  }

  close(): void {
    this.#unsubscribe()
  }

  #renew(): void {
    const { config, logger, saslOf } = this.#options
    for (const listener of this.#mechanisms.keys()) {
      try {
        this.#mechanisms.set(listener, saslOf(listener, config))
        logger.info({ listener }, 'SASL settings read again')
      } catch (error) {
        if (!(error instanceof ConfigError)) throw error
        const fields = { listener, problem: error.message }
        logger.warn(fields, 'new SASL settings are invalid; the old ones stay in use')
      }
    }
  }
}
