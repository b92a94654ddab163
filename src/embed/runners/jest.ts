import type { StartBrokerOptions } from 'ottla'
import { closeAfterRun, startForRun } from './global-setup.ts'
import type { SharedBroker } from './shared-broker.ts'

/** The part of Jest's configuration of a project that is used here. */
export interface ProjectConfig {
  readonly globals?: { readonly ottla?: StartBrokerOptions; readonly [name: string]: unknown }
}

/** The broker is kept here, since Jest runs setup and teardown in the same process. */
let broker: SharedBroker | undefined

/**
 * For `globalSetup: 'ottla/jest'`. Starts one broker for the whole run, with the options in
 * `globals: { ottla: { topics: ['orders'] } }`. Sets KAFKA_BROKERS, BOOTSTRAP_SERVERS, the
 * variables of its services, and OTTLA_ADMIN_URL for `connectBroker`.
 */
export async function setup(_globalConfig?: unknown, project?: ProjectConfig): Promise<void> {
  broker = await startForRun(project?.globals?.ottla)
}

/** For `globalTeardown: 'ottla/jest-teardown'`. */
export async function teardown(): Promise<void> {
  const running = broker
  broker = undefined
  // Jest does not tell its teardown whether the tests have passed.
  if (running !== undefined) await closeAfterRun(running, false)
}
