import type { EmbeddedBroker } from '../../src/embed/contract.ts'
import { libraryOf, SETTINGS } from './deployments.ts'

// What the recording of format 3 and its test have in common.

export const NAME = 'billing'
export const TOPIC = 'orders'
export const SECRET = `whsec_${Buffer.alloc(24, 3).toString('base64')}`
/** By the broker's clock, which no machine reaches. */
export const RECORDED_MS = Date.UTC(2100, 0, 1)
export const RETRY_DELAY_MS = 24 * 3_600_000

/** `main` is the dist/main.js of a build. */
export function startOn(main: string, dir: string): Promise<EmbeddedBroker> {
  const options = { http: true, storage: { dir }, topics: [TOPIC], properties: SETTINGS }
  return libraryOf(main).startBroker(options)
}
