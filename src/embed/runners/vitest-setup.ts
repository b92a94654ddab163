import { type StartBrokerOptions, startBroker } from 'ottla'
import type {} from 'vitest'

/** The part of Vitest's global setup context that is used here. */
export interface SetupContext {
  provide(key: 'ottla', value: ProvidedBroker): void
}

/** The result of `inject('ottla')` in a test. */
export interface ProvidedBroker {
  readonly bootstrapServers: string
  readonly brokers: string[]
}

declare module 'vitest' {
  interface ProvidedContext {
    ottla: ProvidedBroker
  }
}

/**
 * Creates a global setup that starts one broker for the whole run: `export default
 * brokerForAllTests({ topics: ['orders'] })`. Sets KAFKA_BROKERS and BOOTSTRAP_SERVERS, and
 * provides `ottla`.
 */
export function brokerForAllTests(
  options: StartBrokerOptions = {},
): (context: SetupContext) => Promise<() => Promise<void>> {
  return async (context) => {
    const broker = await startBroker(options)
    const { bootstrapServers, brokers } = broker
    process.env['KAFKA_BROKERS'] = bootstrapServers
    process.env['BOOTSTRAP_SERVERS'] = bootstrapServers
    context.provide('ottla', { bootstrapServers, brokers: [...brokers] })
    return () => broker.close()
  }
}

/** For `globalSetup: ['ottla/vitest-setup']`: one broker with default options for the whole run. */
export default brokerForAllTests()
