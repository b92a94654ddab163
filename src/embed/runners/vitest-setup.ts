import type { ServiceAddresses, StartBrokerOptions } from 'ottla'
import type {} from 'vitest'
import { closeAfterRun, startForRun } from './global-setup.ts'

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

/**
 * Creates a global setup that starts one broker for the whole run: `export default
 * brokerForAllTests({ topics: ['orders'] })`. Sets KAFKA_BROKERS, BOOTSTRAP_SERVERS, the
 * variables of its services and OTTLA_ADMIN_URL for `connectBroker`, and provides `ottla`.
 */
export function brokerForAllTests(
  options: StartBrokerOptions = {},
): (context: SetupContext) => Promise<() => Promise<void>> {
  return async (context) => {
    const broker = await startForRun(options)
    context.provide('ottla', broker.addresses)
    // Vitest has set the exit code by then, if a test has failed.
    return () => closeAfterRun(broker, !process.exitCode)
  }
}

/** For `globalSetup: ['ottla/vitest-setup']`: one broker with default options for the whole run. */
export default brokerForAllTests()
