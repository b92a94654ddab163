import type { StartMirroring } from '../broker/mirror/mirrors.ts'

/** For `BrokerOptions`. Loads nothing before it is called. */
export const startMirroring: StartMirroring = async (host) => {
  const { startBesideBroker } = await import('./mirror-host.ts')
  return startBesideBroker(host)
}
