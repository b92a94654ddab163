import type { Broker } from '../broker/broker.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import type { Clock, Env, StartWorker } from '../env/env.ts'

/** The node for which services are started. */
export interface NodeOfServices {
  readonly env: Env
  readonly config: BrokerConfig
  /** The clock of the broker's connections, if that is not the one of `env`. */
  readonly connectionClock?: Clock | undefined
  /** A function, because a test may replace the broker while its services go on. */
  readonly broker: () => Broker
  /** For the simulation. Default: a child process. */
  readonly startWorker?: StartWorker
}
