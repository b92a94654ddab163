import type { StartSchemaValidator } from '../broker/replica/produce/schema-checks.ts'

/** Starts a broker's schema validator. Its code is loaded only when this is called. */
export const startSchemaValidator: StartSchemaValidator = async (host) => {
  const { startBesideBroker } = await import('./validator-host.ts')
  return startBesideBroker(host)
}
