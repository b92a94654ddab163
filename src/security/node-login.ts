import type { BrokerConfig } from '../config/broker-config.ts'
import { ConfigError } from '../config/config-error.ts'
import { type NodeListener, usesSasl, usesTls } from '../config/listeners.ts'
import type { Clock, Random, TlsClientSettings } from '../env/env.ts'
import { ListenerTls, type ReadFile } from './listener-tls.ts'
import { jaasLogin } from './sasl/configured-jaas.ts'
import { authenticate, type SaslCredentials, type SaslRequests } from './sasl/sasl-client.ts'

export interface NodeLoginOptions {
  readonly config: BrokerConfig
  readonly clock: Clock
  readonly random: Random
  readonly readFile: ReadFile
  readonly listener: NodeListener
  /** Config key of the SASL mechanism between these nodes. */
  readonly mechanismKey:
    | 'sasl.mechanism.inter.broker.protocol'
    | 'sasl.mechanism.controller.protocol'
}

const MECHANISMS = ['SCRAM-SHA-512', 'SCRAM-SHA-256', 'PLAIN'] as const

/**
 * Opens connections to a listener on other nodes, with the key store and the credentials of this
 * node's own listener of the same name.
 */
export class NodeLogin {
  /** Logs a connection in, and resolves to its lifetime. Undefined if the listener has no SASL. */
  readonly authenticate: ((send: SaslRequests) => Promise<number>) | undefined
  readonly #options: NodeLoginOptions
  readonly #tls: ListenerTls
  #credentials: SaslCredentials | undefined
  #settings: TlsClientSettings | undefined
  #readAtMs = 0

  /** Throws `ConfigError` if SASL is required and no credentials are configured. */
  constructor(options: NodeLoginOptions) {
    this.#options = options
    this.#tls = new ListenerTls(options.config, options.readFile, options.listener.name)
    if (!usesSasl(options.listener.securityProtocol)) return
    this.#credentials = credentialsOf(options)
    this.authenticate = (send) => authenticate(this.#currentCredentials(), send, options.random)
  }

  /**
   * Reads the credentials again, since they may have changed. Those that cannot be used leave the
   * previous ones in effect.
   */
  #currentCredentials(): SaslCredentials {
    try {
      this.#credentials = credentialsOf(this.#options)
    } catch (error) {
      if (this.#credentials === undefined || !(error instanceof ConfigError)) throw error
    }
    return this.#credentials
  }

  /**
   * Returns the TLS settings, or undefined for a connection without TLS. Rejects with `ConfigError`
   * if a store cannot be used.
   */
  async tlsFor(host: string): Promise<TlsClientSettings | undefined> {
    const { config, listener } = this.#options
    if (!usesTls(listener.securityProtocol)) return undefined
    const settings = await this.#currentSettings()
    const checksName = config.getFor(listener.name, 'ssl.endpoint.identification.algorithm') !== ''
    return checksName ? { ...settings, serverName: host } : settings
  }

  /**
   * Reloads the stores when the interval has passed. If a store cannot be used, perhaps because it
   * is being written, the previous settings stay in effect.
   */
  async #currentSettings(): Promise<TlsClientSettings> {
    const { config, clock } = this.#options
    const nowMs = clock.monotonicMs()
    const isOld = nowMs - this.#readAtMs > config.get('ottla.ssl.reload.interval.ms')
    if (this.#settings !== undefined && !isOld) return this.#settings
    try {
      this.#settings = await this.#tls.clientSettings()
      this.#readAtMs = nowMs
    } catch (error) {
      if (this.#settings === undefined || !(error instanceof ConfigError)) throw error
    }
    return this.#settings
  }
}

/** Returns the node's login for a listener with SASL. Throws `ConfigError` if it has none. */
export function credentialsOf(options: Omit<NodeLoginOptions, 'clock' | 'random'>) {
  const { config, mechanismKey, listener } = options
  const offered = config.getFor(listener.name, 'sasl.enabled.mechanisms')
  const wanted = config.isSet(mechanismKey) ? [config.get(mechanismKey)] : offered
  const mechanism = MECHANISMS.find((each) => wanted.includes(each))
  if (mechanism === undefined) {
    const reason = `must be one of ${MECHANISMS.join(', ')}`
    throw new ConfigError(mechanismKey, wanted.join(','), reason, config.sourceOf(mechanismKey))
  }
  const login = jaasLogin({ ...options, listener: listener.name }, mechanism)
  if (login !== undefined) return { mechanism, ...login }
  const reason = `needs username and password, with which this node authenticates to others by ${mechanism}`
  throw new ConfigError('sasl.jaas.config', '', reason, `listener ${listener.name}`)
}
