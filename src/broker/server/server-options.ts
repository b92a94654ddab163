import type { BrokerConfig } from '../../config/broker-config.ts'
import type { SecurityProtocol } from '../../config/listeners.ts'
import type { Clock, Logger, Network, PeerLocation } from '../../env/env.ts'
import type { ReadStore } from '../../security/listener-tls.ts'
import type { SaslMechanisms } from '../../security/sasl/session.ts'
import type { ApiTable } from '../api/api-row.ts'
import type { BrokerContext } from '../api/request-context.ts'
import type { ClientQuotas } from '../quota/client-quotas.ts'
import type { ConnectionRates } from '../quota/connection-rates.ts'
import type { Forwarder } from './forwarder.ts'

/** A listener, as created by `listenersOf` in `config`. */
export interface ListenerOptions {
  /** Name in `listeners`, often the same as the security protocol. */
  readonly name: string
  /** The host to bind to. An empty string, 0.0.0.0 and :: mean all interfaces. */
  readonly host: string
  /** The port to bind to, or 0 for any free port. */
  readonly port: number
  readonly securityProtocol: SecurityProtocol
  /** The address from `advertised.listeners`. Port 0 means the port listened on. */
  readonly advertised?: { readonly host: string; readonly port: number }
  /** Address for clients outside the networks of this container. */
  readonly published?: { readonly host: string; readonly port: number }
  /** True for a listener for other brokers, which may use the reserved connections. */
  readonly internal?: boolean
  /** True if other nodes may connect here, which enables the APIs reserved for them. */
  readonly acceptsNodes?: boolean
  /** Another port on which this listener accepts connections. It is not advertised. */
  readonly secondPort?: number | undefined
}

export interface ServerOptions {
  readonly clock: Clock
  readonly network: Network
  readonly logger: Logger
  readonly config: BrokerConfig
  readonly apis: ApiTable
  readonly context: BrokerContext
  /**
   * Forwards requests that only the active controller handles. Omitted if this node is the only
   * possible controller.
   */
  readonly forwarder?: Forwarder | undefined
  /** The quotas of clients. Without them, clients are not throttled. */
  readonly quotas?: ClientQuotas
  /** The limits on the rate of new connections. Without them, the rate is unlimited. */
  readonly connectionRates?: ConnectionRates
  readonly listeners: readonly ListenerOptions[]
  /** Maximum number of open files of this process, if known; limits the connections. */
  readonly openFiles?: number | undefined
  /**
   * Tells whether an address is the default gateway or in a network of this container. It is called
   * once per connection that needs it. Without it, no client is taken for the container's host.
   */
  readonly peerLocationOf?: ((address: string) => PeerLocation | undefined) | undefined
  /**
   * Returns the SASL mechanisms of a listener; called at startup and after changes. May throw
   * `ConfigError`.
   */
  readonly saslOf?: (listenerName: string, config: BrokerConfig) => SaslMechanisms
  /** Reads key and trust stores. Without it, only stores written into the configuration work. */
  readonly readFile?: ReadStore | undefined
  /** Called when the memory of all responses that clients have not received yet has changed. */
  readonly onUnsentChanged?: (bytes: number) => void
  /** Reports whether fetches wait for that memory. */
  readonly isMemoryAwaited?: () => boolean
  readonly maxUnreadBytes?: number
  /**
   * Called when a handler fails with `BrokenInvariant`: a bug after which the state cannot be
   * trusted.
   */
  readonly onBrokenInvariant: (error: Error) => void
}

/** The listeners cannot be started as configured. The message is meant for users. */
export class ListenerError extends Error {
  override readonly name = 'ListenerError'
}
