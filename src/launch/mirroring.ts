import type { StartMirroring } from '../broker/mirror/mirrors.ts'

/** Starts the mirrors of a broker. Their code is loaded only when this is called. */
export const startMirroring: StartMirroring = async (host) => {
  const { startBesideBroker } = await import('./mirror-host.ts')
  return startBesideBroker(host)
}
