import { pathToFileURL } from 'node:url'
import type { EmbeddedBroker } from '../../src/embed/contract/contract.ts'
import { libraryOf, SETTINGS } from './deployments.ts'

// What the recording of format 5 and its test have in common.

export const TOPIC = 'accounts'
export const KEYS = 100
export const RECORDS = 300

/** `main` is the dist/main.js of a build. */
export function startOn(main: string, dir: string): Promise<EmbeddedBroker> {
  const topics = [{ name: TOPIC, partitions: 1, configs: { 'ottla.key.index': 'true' } }]
  const options = { connect: true, storage: { dir }, topics, properties: SETTINGS }
  return libraryOf(main).startBroker(options)
}

/** Calls the REST API of the connector `lake`. Resolves to the text of the answer. */
export async function lake(broker: EmbeddedBroker, method: string, path: string, json?: object) {
  const response = await fetch(`${broker.connectUrl}/connectors/lake/${path}`, {
    method,
    headers: { 'content-type': 'application/json' },
    body: json === undefined ? null : JSON.stringify(json),
  })
  const text = await response.text()
  if (!response.ok) throw new Error(text)
  return text
}

export function storeIn(folder: string) {
  return { 'store.url': pathToFileURL(folder).href }
}
