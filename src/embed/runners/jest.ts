import { type EmbeddedBroker, type StartBrokerOptions, startBroker } from 'ottla'
import { closeAfterRun } from './after-run.ts'
import { exportAddresses } from './variables.ts'

/** The part of Jest's configuration of a project that is used here. */
export interface ProjectConfig {
  readonly globals?: { readonly ottla?: StartBrokerOptions; readonly [name: string]: unknown }
}

/** The broker is kept here, since Jest runs setup and teardown in the same process. */
let broker: EmbeddedBroker | undefined

/**
 * For `globalSetup: 'ottla/jest'`. Starts one broker for the whole run, with the options in
 * `globals: { ottla: { topics: ['orders'] } }`. Sets KAFKA_BROKERS, BOOTSTRAP_SERVERS and the
 * variables of its services.
 */
export async function setup(_globalConfig?: unknown, project?: ProjectConfig): Promise<void> {
  broker = await startBroker(project?.globals?.ottla)
  exportAddresses(broker)
}

/** For `globalTeardown: 'ottla/jest-teardown'`. */
export async function teardown(): Promise<void> {
  // Jest does not tell its teardown whether the tests have passed.
  if (broker !== undefined) await closeAfterRun(broker, false)
}
