import type { Broker } from '../broker/broker.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import type { Clock, Env, StartWorker } from '../env/env.ts'

export interface NodeOfServices {
  readonly env: Env
  readonly config: BrokerConfig
  /** The clock of the broker's connections, if that is not the one of `env`. */
  readonly connectionClock?: Clock | undefined
  /** Returns the current broker, which a test may replace while its services go on. */
  readonly broker: () => Broker
  /** Starts workers in a simulation. By default, a worker is a child process. */
  readonly startWorker?: StartWorker
}
