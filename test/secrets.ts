/** Stores a secret with each service, and reads them again. */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { EmbeddedBroker } from '../src/embed/contract/contract.ts'
import { filesBelow } from './live-folder.ts'

/** The options of `startBroker` for the services that store secrets. */
export const SERVICES = { http: true, connect: true, sql: true, pubsub: true, mqtt: true }
export const TOPIC = 'orders'

export const SECRETS = {
  webhook: `whsec_${Buffer.from('secret of the webhook 01').toString('base64')}`,
  connector: 'password-of-the-database',
  query: 'password-in-a-statement',
  push: 'token-of-the-endpoint',
  device: Buffer.from('the symmetric key of the device.').toString('base64'),
}

export type Kind = keyof typeof SECRETS
type Urls = Pick<EmbeddedBroker, 'httpUrl' | 'connectUrl' | 'sqlUrl' | 'pubsubUrl' | 'mqttUrl'>

export const KINDS = Object.keys(SECRETS) as Kind[]

export function urlOf(urls: Urls, kind: Kind): string {
  return {
    webhook: `${urls.httpUrl}/v1/subscriptions/billing`,
    connector: `${urls.connectUrl}/connectors/shop`,
    query: `${urls.sqlUrl}/queries/totals`,
    push: `${urls.pubsubUrl}/v1/projects/default/subscriptions/pushed`,
    device: `${urls.mqttUrl?.replace('mqtt', 'http')}/devices/pump`,
  }[kind]
}

export const passwordOf = (user: string) => `${user}-password`

export async function call(method: string, url: string, json?: object, user?: string) {
  const login = user && { authorization: `Basic ${btoa(`${user}:${passwordOf(user)}`)}` }
  const response = await fetch(url, {
    method,
    headers: { 'content-type': 'application/json', ...login },
    body: json === undefined ? null : JSON.stringify(json),
  })
  return { status: response.status, text: await response.text() }
}

export async function must(...[method, url, ...rest]: Parameters<typeof call>): Promise<string> {
  const { status, text } = await call(method, url, ...rest)
  if (status >= 300) throw new Error(`${method} ${url}: ${status} ${text}`)
  return text
}

/** It is stopped, and so connects nowhere. */
export const CONNECTOR = {
  name: 'shop',
  initial_state: 'STOPPED',
  config: {
    'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
    'database.hostname': '127.0.0.1',
    'database.user': 'shop',
    'database.password': SECRETS.connector,
    'database.dbname': 'shop',
    'topic.prefix': 'shop',
  },
}

/** `TOPIC` must exist. The receiver gets nothing until a record is produced. */
export async function storeSecrets(urls: Urls, receiverUrl: string, user?: string): Promise<void> {
  const send = (method: string, url: string, json?: object) => must(method, url, json, user)
  const webhook = { name: 'billing', topic: TOPIC, url: receiverUrl, secret: SECRETS.webhook }
  await send('POST', `${urls.httpUrl}/v1/subscriptions`, webhook)
  await send('POST', `${urls.connectUrl}/connectors`, CONNECTOR)
  const sql = `CREATE TABLE ${TOPIC} (n INT);
INSERT INTO totals SELECT n, '${SECRETS.query}' AS word FROM ${TOPIC}`
  await send('PUT', urlOf(urls, 'query'), { sql })
  await send('POST', `${urlOf(urls, 'query')}/stop`)
  const topic = 'projects/default/topics/events'
  await send('PUT', `${urls.pubsubUrl}/v1/${topic}`, {})
  const pushConfig = { pushEndpoint: `${receiverUrl}?token=${SECRETS.push}` }
  await send('PUT', urlOf(urls, 'push'), { topic, pushConfig })
  const symmetricKey = { primaryKey: SECRETS.device, secondaryKey: SECRETS.device }
  await send('PUT', urlOf(urls, 'device'), { deviceId: 'pump', authentication: { symmetricKey } })
}

/** Returns which of the texts any file below a folder has. */
export function textsIn(folder: string, texts: readonly string[]): string[] {
  const contents = filesBelow(folder).flatMap((name) => {
    try {
      return [readFileSync(join(folder, name))]
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
      throw error
    }
  })
  return texts.filter((text) => contents.some((content) => content.includes(text)))
}
