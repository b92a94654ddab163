import type { StartSchemaValidator } from '../broker/replica/schema-checks.ts'

/** For `BrokerOptions`. Loads nothing before it is called. */
export const startSchemaValidator: StartSchemaValidator = async (host) => {
  const { startBesideBroker } = await import('./validator-host.ts')
  return startBesideBroker(host)
}
