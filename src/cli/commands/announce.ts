import type { BrokerConfig } from '../../config/broker-config.ts'
import type { ProcessLog } from '../../env/node/logger.ts'
import { whoMayUsePorts } from '../../launch/access-rule.ts'
import { shownVariables } from '../../launch/client-facts.ts'
import { type ServiceUrls, urlsBy } from '../../launch/table.ts'
import { type BannerFacts, banner, devValues } from '../banner.ts'
import { ADVERTISED_LINE, type LogFormat, READY_LINES, type ServeOptions } from '../options.ts'
import { styleFor } from '../style.ts'

interface ReadyNode {
  readonly log: ProcessLog
  readonly format: LogFormat
  readonly hasColour: boolean
  readonly options: ServeOptions
  readonly config: BrokerConfig
  readonly facts: Omit<BannerFacts, 'clients' | 'services'>
  readonly clients: BannerFacts['clients']
  readonly serviceUrls: ServiceUrls
}

/** Prints the lines of --ready-lines, and then the banner or the log line `ready`. */
export function announceReady(node: ReadyNode): void {
  const { log, options, config, facts, clients, serviceUrls } = node
  for (const line of options.readyLines === undefined ? [] : READY_LINES[options.readyLines]) {
    log.print(`${line.replace('%', String(config.get('node.id')))}\n`)
  }
  if (options.readyLines === 'kafka') {
    config.onChange((changed) => {
      if (changed.has('advertised.listeners')) log.print(`${ADVERTISED_LINE}\n`)
    })
  }
  if (node.format === 'json') {
    const urls = urlsBy(({ option }) => option, serviceUrls)
    const env = shownVariables(serviceUrls, config)
    const services = Object.keys(env).length === 0 ? {} : { ...urls, env }
    const access = {
      ...Object.fromEntries(clients.map(({ address, who }) => [address, who])),
      ...whoMayUsePorts(config, { admin: facts.admin, metrics: facts.metrics, ...serviceUrls }),
    }
    log.logger.info({ ...facts, ...services, access, ...modesOf(config) }, 'ready')
  } else if (log.logger.isLevelEnabled('info')) {
    const style = styleFor(node.hasColour)
    log.print(banner(style, config, { ...facts, clients, services: serviceUrls }))
  }
}

function modesOf(config: BrokerConfig) {
  const dev = config.get('ottla.dev') ? { dev: devValues(config) } : {}
  return {
    storage: config.get('ottla.storage'),
    flushPolicy: config.get('ottla.flush.policy'),
    ...dev,
    like: config.get('ottla.like') ?? undefined,
    chaos: config.get('ottla.chaos') || undefined,
    check: config.get('ottla.check') || undefined,
  }
}
