import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Publisher } from '../../client/publisher.ts'
import type { Handler } from '../../http/http-port.ts'
import type { ListenerSecurity } from '../../http/listener-security.ts'
import type { RequestBodies } from '../../http/request-bodies.ts'
import type { Route } from '../../http/router.ts'
import type { RunningService, ServiceContext } from '../../services/service.ts'

export interface Gateway {
  readonly context: ServiceContext
  /** The client for short requests. Long polls use a fork of it. */
  readonly client: KafkaClient
  readonly publisher: Publisher
  readonly security: ListenerSecurity
  readonly bodies: RequestBodies
}

/** A group of routes, with what runs behind them. */
export interface GatewayPart
  extends Pick<RunningService, 'restored' | 'declaring' | 'offers' | 'metrics' | 'limits'> {
  readonly routes: readonly Route<Handler>[]
  /** Called after the port has closed. */
  close?(): Promise<void>
}

/** The realm of HTTP authentication. */
export const REALM = 'ottla'
