import type { BrokerConfig } from '../config/broker-config.ts'
import { shownVariables } from '../launch/client-facts.ts'
import { SERVICES, type ServiceUrls } from '../launch/table.ts'
import type { Style } from './style.ts'

export interface BannerFacts {
  readonly version: string
  readonly addresses: readonly string[]
  readonly dataDirs: readonly string[]
  /** URL of the admin port, if enabled. */
  readonly admin?: string
  /** URL of the metrics, if enabled. */
  readonly metrics?: string
  readonly services?: ServiceUrls
  readonly startMs: number
}

const FLUSH_POLICIES = {
  sync: 'sync: acknowledged records are on disk',
  os: 'os: acknowledged records may not be on disk yet',
} as const

export const REHEARSAL =
  'the bucket is only read; no mirrors, connectors, webhooks or push subscriptions run'

/** Returns the summary that is printed when a broker is ready. */
export function banner(style: Style, config: BrokerConfig, facts: BannerFacts): string {
  const inMemory = config.get('ottla.storage') === 'memory'
  const rows = [
    ['clients', facts.addresses.map((address) => style.accent(address)).join('  ')],
    ['data', inMemory ? 'in memory, lost when the broker stops' : facts.dataDirs.join('  ')],
    ...(inMemory ? [] : [['flush', FLUSH_POLICIES[config.get('ottla.flush.policy')]]]),
    ...(config.get('ottla.rehearsal') ? [['rehearsal', REHEARSAL]] : []),
    ...(facts.admin === undefined ? [] : [['admin', style.accent(facts.admin)]]),
    ...(facts.metrics === undefined ? [] : [['metrics', style.accent(facts.metrics)]]),
    ...serviceRows(style, config, facts.services ?? {}),
    ['ready', `after ${Math.round(facts.startMs)} ms`],
  ]
  const width = Math.max(8, ...rows.map(([name = '']) => name.length))
  const body = rows.map(([name = '', text]) => `  ${style.dim(name.padEnd(width))} ${text}`)
  return ['', `  ${style.bold('Ottla')} ${facts.version}`, ...body, '', ''].join('\n')
}

/** The SDKs of cloud services are pointed at a gateway by a variable, so that is shown. */
function serviceRows(style: Style, config: BrokerConfig, urls: ServiceUrls): string[][] {
  const variables = shownVariables(urls, config)
  return SERVICES.flatMap(({ name, urlVariable }) => {
    if (urls[name] === undefined) return []
    const address = style.accent(variables[urlVariable] ?? '')
    if (name === 'kinesis' || name === 'pubsub') return [[name, `${urlVariable}=${address}`]]
    if (name !== 'eventhubs') return [[name, address]]
    return [
      [name, `${address}, for Kafka clients; AMQP is not spoken`],
      ['', variables['EVENTHUB_CONNECTION_STRING'] ?? ''],
    ]
  })
}
