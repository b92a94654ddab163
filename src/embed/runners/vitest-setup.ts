import { type ServiceAddresses, type StartBrokerOptions, startBroker } from 'ottla'
import type {} from 'vitest'
import { SERVICES } from '../../launch/table.ts'
import { closeAfterRun } from './after-run.ts'
import { exportAddresses } from './variables.ts'

/** The part of Vitest's global setup context that is used here. */
export interface SetupContext {
  provide(key: 'ottla', value: ProvidedBroker): void
}

/** The result of `inject('ottla')` in a test. */
export interface ProvidedBroker extends ServiceAddresses {
  readonly bootstrapServers: string
  readonly brokers: string[]
  /** With `tls`: the certificate that clients must trust. */
  readonly ca?: string
}

declare module 'vitest' {
  interface ProvidedContext {
    ottla: ProvidedBroker
  }
}

const OPTIONAL = [
  'ca',
  'pubsubEmulatorHost',
  'eventHubsBootstrapServers',
  'eventHubsConnectionString',
] as const

/**
 * Creates a global setup that starts one broker for the whole run: `export default
 * brokerForAllTests({ topics: ['orders'] })`. Sets KAFKA_BROKERS, BOOTSTRAP_SERVERS and the
 * variables of its services, and provides `ottla`.
 */
export function brokerForAllTests(
  options: StartBrokerOptions = {},
): (context: SetupContext) => Promise<() => Promise<void>> {
  return async (context) => {
    const broker = await startBroker(options)
    const { bootstrapServers, brokers } = broker
    const optional = [...OPTIONAL, ...SERVICES.map(({ option }) => `${option}Url` as const)]
    const present = optional.flatMap((name) => (broker[name] ? [[name, broker[name]]] : []))
    exportAddresses(broker)
    context.provide('ottla', {
      bootstrapServers,
      brokers: [...brokers],
      ...Object.fromEntries(present),
    })
    // Vitest has set the exit code by then, if a test has failed.
    return () => closeAfterRun(broker, !process.exitCode)
  }
}

/** For `globalSetup: ['ottla/vitest-setup']`: one broker with default options for the whole run. */
export default brokerForAllTests()
