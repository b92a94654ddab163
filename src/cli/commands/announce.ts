import { reachableHostPort } from '../../base/host-port.ts'
import { version } from '../../base/version.ts'
import type { Broker } from '../../broker/broker.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { lenderOf, listenersOf } from '../../config/listeners.ts'
import { whoMayUse, whoMayUsePorts } from '../../launch/access-rule.ts'
import { shownVariables } from '../../launch/client-facts.ts'
import { urlsBy } from '../../launch/table.ts'
import { type BannerFacts, banner, devValues } from '../banner.ts'
import { ADVERTISED_LINE, READY_LINES, type StartFlags } from '../options.ts'
import { styleFor } from '../style.ts'
import type { CommandLog } from './output.ts'
import type { CommandNodes } from './start.ts'

/** Returns the text of --ready-lines for the nodes with these ids. */
export function readyLinesOf(
  { readyLines }: Pick<StartFlags, 'readyLines'>,
  ids: readonly number[],
) {
  const lines = readyLines === undefined ? [] : READY_LINES[readyLines]
  return ids.flatMap((id) => lines.map((line) => `${line.replace('%', String(id))}\n`)).join('')
}

/**
 * Prints the lines of --ready-lines, and then the banner or the log line `ready`. Returns the banner
 * if the log has no room for it.
 */
export function announceReady(
  running: CommandNodes,
  log: CommandLog,
  flags: Pick<StartFlags, 'readyLines'>,
  node = running.nodes[0]!,
): string {
  const { broker, started, plan, id } = node
  const { config } = broker!.context
  if (flags.readyLines !== undefined) log.print(readyLinesOf(flags, [id]))
  if (flags.readyLines === 'kafka') {
    config.onChange((changed) => {
      if (changed.has('advertised.listeners')) log.print(`${ADVERTISED_LINE}\n`)
    })
  }
  const clients = clientPorts(broker!)
  // On a node that is only a controller, its listeners stand in the place of those for clients.
  const ofController = broker!.controllerListeners.filter((it) => !broker!.listeners.includes(it))
  const controllers = portsOf(ofController, config)
  const { adminUrl: admin, instruments } = running
  const {
    metricsUrl: metrics,
    services: { urls },
  } = started!
  const facts = {
    addresses: clients.map(({ address }) => address),
    version,
    dataDirs: config.get('ottla.storage') === 'memory' ? [] : plan.dataDirs,
    ...(admin === undefined ? {} : { admin }),
    ...(metrics === undefined ? {} : { metrics }),
    startMs: performance.now(),
    seed: instruments?.chaosAndCheck?.chaos?.seed,
  }
  const bannerOf = () =>
    banner(styleFor(log.hasColour), config, { ...facts, clients, controllers, services: urls })
  if (log.format === 'json') {
    const env = shownVariables(urls, config)
    const named = urlsBy(({ option }) => option, urls)
    const services = Object.keys(env).length === 0 ? {} : { ...named, env }
    const access = {
      ...Object.fromEntries([...clients, ...controllers].map(({ address, who }) => [address, who])),
      ...whoMayUsePorts(config, { admin, metrics, ...urls }),
    }
    log.logger.info({ ...facts, ...services, access, ...modesOf(config) }, 'ready')
  } else if (log.logger.isLevelEnabled('info')) log.print(bannerOf())
  return log.format === 'json' ? bannerOf() : ''
}

export function clientPorts({ listeners, context: { config } }: Broker): BannerFacts['clients'] {
  return portsOf(listeners, config)
}

function portsOf(listeners: Broker['listeners'], config: BrokerConfig): BannerFacts['clients'] {
  const configured = listenersOf(config)
  const own = listeners.filter(({ name }) => lenderOf(config, name) === undefined)
  return own.map(({ name, host, port }) => {
    const listener = configured.find((each) => each.name === name)
    return { address: reachableHostPort(host, port), who: whoMayUse(config, listener) }
  })
}

function modesOf(config: BrokerConfig) {
  const dev = config.get('ottla.dev') ? { dev: devValues(config) } : {}
  return {
    storage: config.get('ottla.storage'),
    flushPolicy: config.get('ottla.flush.policy'),
    memory: config.memory.bound,
    ...dev,
    like: config.get('ottla.like') ?? undefined,
    chaos: config.get('ottla.chaos') || undefined,
    check: config.get('ottla.check') || undefined,
  }
}
