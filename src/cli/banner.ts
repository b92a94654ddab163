import type { BrokerConfig } from '../config/broker-config.ts'
import type { ServiceUrls } from '../launch/table.ts'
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

/** Returns the summary that is printed when a broker is ready. */
export function banner(style: Style, config: BrokerConfig, facts: BannerFacts): string {
  const inMemory = config.get('ottla.storage') === 'memory'
  const rows = [
    ['clients', facts.addresses.map((address) => style.accent(address)).join('  ')],
    ['data', inMemory ? 'in memory, lost when the broker stops' : facts.dataDirs.join('  ')],
    ...(inMemory ? [] : [['flush', FLUSH_POLICIES[config.get('ottla.flush.policy')]]]),
    ...(facts.admin === undefined ? [] : [['admin', style.accent(facts.admin)]]),
    ...(facts.metrics === undefined ? [] : [['metrics', style.accent(facts.metrics)]]),
    ...Object.entries(facts.services ?? {}).map(([name, url]) => [name, style.accent(url)]),
    ['ready', `after ${Math.round(facts.startMs)} ms`],
  ]
  const body = rows.map(([name = '', text]) => `  ${style.dim(name.padEnd(8))} ${text}`)
  return ['', `  ${style.bold('Ottla')} ${facts.version}`, ...body, '', ''].join('\n')
}
