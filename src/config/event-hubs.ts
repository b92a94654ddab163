import type { BrokerConfig } from './broker-config.ts'
import { ConfigError } from './config-error.ts'
import type { UserPassword } from './users.ts'

/** The listener that `ottla.eventhubs.port` adds. */
export const EVENT_HUBS = 'EVENTHUBS'

/** The key of Microsoft's emulator, which is no secret. */
export const EMULATOR_LOGIN: UserPassword = {
  username: 'RootManageSharedAccessKey',
  password: 'SAS_KEY_VALUE',
}

interface BaseListener {
  readonly name: string
  readonly isController: boolean
  readonly internal: boolean
  readonly securityProtocol: string
}

/**
 * Returns the listener from which the listener `EVENT_HUBS` takes its address, TLS settings and
 * users, or undefined if Event Hubs is off. Throws `ConfigError`.
 */
export function eventHubsLender<Listener extends BaseListener>(
  config: BrokerConfig,
  listeners: readonly Listener[],
): Listener | undefined {
  const ofClients = listeners.filter(({ isController }) => !isController)
  if (config.get('ottla.eventhubs.port') === null || ofClients.length === 0) return undefined
  const key = 'ottla.eventhubs.listener'
  const wanted = config.get(key)
  const lender = ofClients.find(({ name, internal }) =>
    wanted === null ? !internal : name === wanted.toUpperCase(),
  )
  const refuse = (reason: string) => {
    const source = config.sourceOf(wanted === null ? 'ottla.eventhubs.port' : key)
    return new ConfigError(key, wanted ?? lender?.name ?? '', reason, source)
  }
  if (lender === undefined) throw refuse('is not a listener for clients')
  // Clients known by certificate would be anonymous in Event Hubs, and so have other rights.
  const hasCertificates = config.getFor(lender.name, 'ssl.client.auth') !== 'none'
  if (lender.securityProtocol === 'SSL' && hasCertificates) {
    throw refuse('knows its clients by certificates, but Event Hubs needs a listener with SASL')
  }
  return lender
}
