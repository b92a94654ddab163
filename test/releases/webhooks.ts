import type { EmbeddedBroker } from '../../src/embed/contract/contract.ts'
import { libraryOf, SETTINGS } from './deployments.ts'

// What the recordings of webhooks and their tests have in common.

export const NAME = 'billing'
export const TOPIC = 'orders'
export const SECRET = `whsec_${Buffer.alloc(24, 3).toString('base64')}`
/** By the broker's clock, which no machine reaches. */
export const RECORDED_MS = Date.UTC(2100, 0, 1)
export const RETRY_DELAY_MS = 24 * 3_600_000
export const TOKEN = 'token-of-the-receiver'
export const ENCRYPTED = { 'ottla.secrets.keys': Buffer.alloc(32, 8).toString('base64') }

/** `main` is the dist/main.js of a build. */
export function startOn(main: string, dir: string, more = {}): Promise<EmbeddedBroker> {
  const options = {
    http: true,
    storage: { dir },
    topics: [TOPIC],
    properties: { ...SETTINGS, ...more },
  }
  return libraryOf(main).startBroker(options)
}
