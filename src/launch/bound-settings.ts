import type { Broker } from '../broker/broker.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import type { Setting } from '../config/config-error.ts'
import type { BrokerKey } from '../config/keys.ts'
import { listenersOf, printEndpoint } from '../config/listeners.ts'
import { SERVICES, type ServiceUrls } from './table.ts'

/** Returns settings with the ports that the system has chosen for a node, to keep them. */
export function boundSettings(
  config: BrokerConfig,
  { listeners: open }: Broker,
  urls: ServiceUrls,
  metricsUrl: string | undefined,
): Setting[] {
  const settingOf = (key: BrokerKey, value: string) => ({
    key,
    value,
    source: config.sourceOf(key),
  })
  const ports = [
    ...SERVICES.map(({ name, portKey }) => [portKey, urls[name]] as const),
    ['ottla.metrics.port', metricsUrl] as const,
  ]
  const settings = ports.flatMap(([key, url]) =>
    url !== undefined && config.get(key) === 0 ? settingOf(key, new URL(url).port) : [],
  )
  const listeners = listenersOf(config).filter(({ lender }) => lender === undefined)
  if (listeners.every(({ port }) => port !== 0)) return settings
  const bound = listeners.map(({ name, host, port }) =>
    printEndpoint({ name, host, port: port || (open.find((it) => it.name === name)?.port ?? 0) }),
  )
  return [...settings, settingOf('listeners', bound.join(','))]
}
