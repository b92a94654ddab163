import { type EmbeddedBroker, startBroker } from 'ottla'

/** Jest runs setup and teardown in the same process. */
let broker: EmbeddedBroker | undefined

/**
 * For `globalSetup: 'ottla/jest'`. Starts one broker for the whole run, and sets KAFKA_BROKERS and
 * BOOTSTRAP_SERVERS.
 */
export async function setup(): Promise<void> {
  broker = await startBroker()
  process.env['KAFKA_BROKERS'] = broker.bootstrapServers
  process.env['BOOTSTRAP_SERVERS'] = broker.bootstrapServers
}

/** For `globalTeardown: 'ottla/jest-teardown'`. */
export async function teardown(): Promise<void> {
  await broker?.close()
}
