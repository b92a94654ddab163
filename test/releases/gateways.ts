import { connect } from 'mqtt'
import type { EmbeddedBroker } from '../../src/embed/contract/contract.ts'
import { libraryOf, SETTINGS } from './deployments.ts'

// What the recording of format 6 and its test have in common.

export const TOPIC = 'projects/default/topics/orders'
export const SUBSCRIPTION = 'projects/default/subscriptions/billing'
export const SNAPSHOT = 'projects/default/snapshots/before'
export const SCHEMA = 'projects/default/schemas/number'
export const DEVICE_KEY = Buffer.alloc(32, 6).toString('base64')

/** `main` is the dist/main.js of a build. */
export function startOn(main: string, dir: string): Promise<EmbeddedBroker> {
  const gateways = { kinesis: true, pubsub: true, mqtt: true }
  return libraryOf(main).startBroker({ ...gateways, storage: { dir }, properties: SETTINGS })
}

export const base64 = (text: string) => Buffer.from(text).toString('base64')

/** Calls the HTTP APIs of the gateways. Each call resolves to the JSON of its answer. */
export function callsOf({ kinesisUrl, pubsubUrl, mqttUrl }: EmbeddedBroker) {
  const call = async (method: string, url: string, json?: object, headers = {}) => {
    const response = await fetch(url, {
      method,
      headers: { 'content-type': 'application/json', ...headers },
      body: json === undefined ? null : JSON.stringify(json),
    })
    const text = await response.text()
    if (!response.ok) throw new Error(`${url}: ${text}`)
    return JSON.parse(text || '{}')
  }
  return {
    kinesis: (operation: string, json: object) =>
      call('POST', kinesisUrl!, json, {
        'content-type': 'application/x-amz-json-1.1',
        'x-amz-target': `Kinesis_20131202.${operation}`,
      }),
    pubsub: (method: string, path: string, json?: object) =>
      call(method, `${pubsubUrl}/v1/${path}`, json),
    hub: (method: string, path: string, json?: object) =>
      call(method, `${mqttUrl!.replace('mqtt', 'http')}/${path}`, json),
  }
}

/** Connects with a session that never expires. */
export async function mqttSession({ mqttUrl }: EmbeddedBroker, clientId: string) {
  const properties = { sessionExpiryInterval: 0xffff_ffff }
  const options = { clientId, clean: false, reconnectPeriod: 0, properties }
  const client = connect(mqttUrl!, { protocolVersion: 5, ...options })
  const messages: string[] = []
  client.on('message', (topic, payload) => messages.push(`${topic} ${payload}`))
  const { sessionPresent } = await new Promise<{ sessionPresent: boolean }>((resolve, reject) => {
    client.once('connect', resolve).once('error', reject)
  })
  return { client, messages, sessionPresent }
}
