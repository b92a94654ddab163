import type { KafkaClient } from '../client/kafka-client.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import type { LimitUse } from '../config/limit-use.ts'
import type { ListenerConfig } from '../config/listeners.ts'
import type { Env, RelayedClient, Socket, StartWorker } from '../env/env.ts'
import type { HttpEnv } from '../http/http-port.ts'
import type { EndUser, ListenerSecurity } from '../http/listener-security.ts'
import type { Principal } from '../security/principal.ts'
import type { Offers } from './offers.ts'
import type { SharedSchemas } from './schemas/shared-schemas.ts'

/**
 * All that a service or a gateway gets. It is a client of the cluster, never a part of the broker.
 */
export interface ServiceContext {
  /** The service's outside world. Tests may stop and move its clock, but not that of a client. */
  readonly env: Omit<Env, 'disk'> & HttpEnv
  readonly config: BrokerConfig
  /** True if there is no broker beside the service. `client` then has only the command's login. */
  readonly isStandalone?: boolean
  /** Returns the reasons why the node is not ready, if any. Absent without a broker. */
  readonly whyNotReady?: () => readonly string[]
  /**
   * Returns an object that is replaced whenever this node learns of a change of the topic, and
   * undefined if there is no topic. For caches. Absent without a broker.
   */
  readonly topicVersion?: (name: string) => object | undefined
  /** Starts a worker for work whose cost a client decides. The service must end its workers. */
  readonly startWorker: StartWorker
  /** The schemas that all services of the process share. The host closes and invalidates them. */
  readonly schemas: Omit<SharedSchemas, 'close'>
  /** What the services that have started here offer to the console. Absent without a broker. */
  readonly offers?: Offers
  /** Returns a new client with the rights of the node. It is closed after the service. */
  client(clientId: string): KafkaClient
  /** The listener whose security the service has. Absent if it has none. */
  readonly listener?: ListenerConfig | undefined
  /** The address, TLS and login of the service's port, as `launch/access-rule.ts` decides them. */
  readonly security: ListenerSecurity
  /** Returns a stored user, for work that outlasts a request. Without a broker, no ACLs apply. */
  userOf(principal: Principal, remoteAddress: string): EndUser
}

/** One metric for Prometheus, with all its series. */
export interface Metric {
  readonly name: string
  readonly type: 'counter' | 'gauge'
  readonly help: string
  readonly samples: readonly {
    readonly value: number
    readonly labels: Readonly<Record<string, string>>
  }[]
}

export type LocalCall = (
  method: string,
  path: string,
  json?: object,
) => Promise<{ readonly status: number; readonly json?: unknown }>

export interface Restoring {
  /** Whether the webhooks in the configuration are created again. Other declared resources are. */
  readonly withWebhooks: boolean
}

export interface RunningService {
  /** Where the service is reached from this machine. */
  readonly url?: string
  /** Called when a test has replaced all data of the broker: what was read from it is void. */
  restored?(how: Restoring): void
  /** Resolves, and never rejects, once the resources in the service's configuration are created. */
  declaring?(): Promise<void> | undefined
  /** Takes the connections that the listener for Event Hubs relays. */
  readonly accept?: ((socket: Socket, client: RelayedClient) => void) | undefined
  /** Returns the service's metrics, which are served with those of the node. */
  metrics?(): readonly Metric[]
  /** Returns the use of its limits on what accumulates, for the metrics and the log. */
  limits?(): readonly LimitUse[]
  /** Calls the service's HTTP API without port and login, for the command that runs it alone. */
  readonly call?: LocalCall | undefined
  /** What this service lets the console see and do. */
  readonly offers?: Offers
  close(): Promise<void>
}

/** Starts a service. If it rejects, it leaves nothing running. */
export type StartService = (context: ServiceContext) => Promise<RunningService>
