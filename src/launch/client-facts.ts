import type { BrokerConfig } from '../config/broker-config.ts'
import { usesSasl, usesTls } from '../config/listeners.ts'
import { type UserPassword, usersOf } from '../config/users.ts'
import { isGuarded, listenerOf } from './access-rule.ts'
import { runLoginOf } from './run-login.ts'
import type { ServiceUrls } from './table.ts'
import {
  addressVariables,
  type ClientFacts,
  connectionString,
  REGISTRY_GUARDS,
} from './variables.ts'

/** Stands for a user whose password is not known, or must not be shown. */
const ANY_USER = { username: 'USER', password: 'PASSWORD' }

/**
 * Returns what clients need to connect. The login is the first user of the Event Hubs listener, or
 * else of the Kinesis listener.
 */
export function clientFacts(config: BrokerConfig): ClientFacts {
  const project = config.get('ottla.pubsub.default.project')
  const registryUser = registryUserOf(config)
  const hasEventHubs = config.get('ottla.eventhubs.port') !== null
  const listener = listenerOf(config, hasEventHubs ? 'eventhubs' : 'kinesis')
  if (listener === undefined) return { project }
  const hasTls = usesTls(listener.securityProtocol)
  if (!usesSasl(listener.securityProtocol)) return { project, registryUser, hasTls }
  const [first] = usersOf(config.getFor(listener.name, 'ottla.sasl.users'))
  const user = first ? { username: first[0], password: first[1] } : ANY_USER
  return { project, registryUser, hasTls, user }
}

/** Returns no login for a test that protects the registry itself, since it brings its own. */
function registryUserOf(config: BrokerConfig): UserPassword | undefined {
  if (config.get('ottla.schema.registry.port') === null) return undefined
  if (REGISTRY_GUARDS.some((key) => config.get(key))) return undefined
  // A client with a certificate needs no password.
  const listener = listenerOf(config, 'registry')
  const hasCertificates = listener?.securityProtocol === 'SSL' && isGuarded(config, listener)
  return hasCertificates ? undefined : runLoginOf(config, 'registry')
}

/** Returns the variables with addresses, for a log: without any user's password. */
export function shownVariables(urls: ServiceUrls, config: BrokerConfig): Record<string, string> {
  const variables = addressVariables(urls)
  if (urls.eventhubs === undefined) return variables
  const { user, hasTls } = clientFacts(config)
  const shown = { user: user && ANY_USER, hasTls }
  return { ...variables, EVENTHUB_CONNECTION_STRING: connectionString(urls.eventhubs, shown) }
}
