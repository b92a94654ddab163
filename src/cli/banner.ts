import type { BrokerConfig } from '../config/broker-config.ts'
import { DEV_VALUES } from '../config/dev.ts'
import { isBrokerKey } from '../config/keys.ts'
import { mebibytes } from '../config/node-memory.ts'
import { whoMayUsePorts } from '../launch/access-rule.ts'
import { shownVariables } from '../launch/client-facts.ts'
import { REHEARSAL } from '../launch/start-node.ts'
import { SERVICES, type ServiceUrls } from '../launch/table.ts'
import type { Style } from './style.ts'

export interface BannerFacts {
  readonly version: string
  /** The address of each listener for clients, and who may use it. */
  readonly clients: readonly { readonly address: string; readonly who: string }[]
  readonly controllers?: BannerFacts['clients']
  readonly dataDirs: readonly string[]
  readonly admin?: string
  readonly metrics?: string
  readonly services?: ServiceUrls
  readonly startMs: number
  /** The seed of --chaos. */
  readonly seed?: number | undefined
}

const FLUSH_POLICIES = {
  sync: 'sync: acknowledged records are on disk',
  os: 'os: acknowledged records may not be on disk yet',
} as const

/** Returns KEY=VALUE for each key that --dev stands for, or nothing without that option. */
export function devValues(config: BrokerConfig): string[] {
  const keys = config.get('ottla.dev') ? Object.keys(DEV_VALUES).filter(isBrokerKey) : []
  return keys.map((key) => `${key}=${config.get(key)}`)
}

/** Returns the summary that is printed when a broker is ready. */
export function banner(style: Style, config: BrokerConfig, facts: BannerFacts): string {
  const inMemory = config.get('ottla.storage') === 'memory'
  const { admin, metrics, seed, services = {} } = facts
  const { bound } = config.memory
  const like = config.get('ottla.like')
  const who = whoMayUsePorts(config, { admin, metrics, ...services })
  const port = (name: string, address: string, users = '') => [
    name,
    `${address}  ${style.dim(`for ${users}`)}`,
  ]
  const variables = shownVariables(services, config)
  const rows = [
    ...facts.clients.map(({ address, who }, index) =>
      port(index === 0 ? 'clients' : '', style.accent(address), who),
    ),
    ...(facts.controllers ?? []).map(({ address, who }) => port('controller', address, who)),
    ['data', inMemory ? 'in memory, lost when the broker stops' : facts.dataDirs.join('  ')],
    ...(inMemory ? [] : [['flush', FLUSH_POLICIES[config.get('ottla.flush.policy')]]]),
    ...(bound === undefined ? [] : [['memory', `${mebibytes(bound.bytes)}, ${bound.origin}`]]),
    ...devValues(config).map((value, index) => [index === 0 ? 'dev' : '', value]),
    ...(like === null ? [] : [['like', like]]),
    ...(seed === undefined ? [] : [['chaos', `clients are disturbed on purpose; --seed ${seed}`]]),
    ...(config.get('ottla.check') ? [['check', 'findings are printed when the broker stops']] : []),
    ...(config.get('ottla.rehearsal') ? [['rehearsal', REHEARSAL]] : []),
    ...(admin === undefined ? [] : [port('admin', style.accent(admin), who.admin)]),
    ...(metrics === undefined ? [] : [port('metrics', style.accent(metrics), who.metrics)]),
    ...SERVICES.filter(({ name }) => name in who).flatMap(({ name, urlVariable }) => {
      // Kinesis and Pub/Sub are shown as the variable that points their SDKs at the gateway.
      const variable = name === 'kinesis' || name === 'pubsub' ? `${urlVariable}=` : ''
      const row = port(name, variable + style.accent(variables[urlVariable] ?? ''), who[name])
      if (name !== 'eventhubs') return [row]
      const connection = variables['EVENTHUB_CONNECTION_STRING'] ?? ''
      return [row, ['', "for Azure's SDKs and for Kafka clients"], ['', connection]]
    }),
    ['ready', `after ${Math.round(facts.startMs)} ms`],
  ]
  const width = Math.max(8, ...rows.map(([name = '']) => name.length))
  const body = rows.map(([name = '', text]) => `  ${style.dim(name.padEnd(width))} ${text}`)
  return ['', `  ${style.bold('Ottla')} ${facts.version}`, ...body, '', ''].join('\n')
}
