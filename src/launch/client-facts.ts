import type { BrokerConfig } from '../config/broker-config.ts'
import { usesSasl, usesTls } from '../config/listeners.ts'
import { usersOf } from '../config/users.ts'
import { listenerOf } from './access-rule.ts'
import type { ServiceUrls } from './table.ts'
import { addressVariables, type ClientFacts, connectionString } from './variables.ts'

/** Stands for a user whose password is not known, or must not be shown. */
const ANY_USER = { username: 'USER', password: 'PASSWORD' }

/**
 * Returns what clients need to connect. The login is the first user of the Event Hubs listener, or
 * else of the Kinesis listener.
 */
export function clientFacts(config: BrokerConfig): ClientFacts {
  const project = config.get('ottla.pubsub.default.project')
  const hasEventHubs = config.get('ottla.eventhubs.port') !== null
  const listener = listenerOf(config, hasEventHubs ? 'eventhubs' : 'kinesis')
  if (listener === undefined) return { project }
  const hasTls = usesTls(listener.securityProtocol)
  if (!usesSasl(listener.securityProtocol)) return { project, hasTls }
  const [first] = usersOf(config.getFor(listener.name, 'ottla.sasl.users'))
  return { project, hasTls, user: first ? { username: first[0], password: first[1] } : ANY_USER }
}

/** Returns the variables with addresses, for a log: without any user's password. */
export function shownVariables(urls: ServiceUrls, config: BrokerConfig): Record<string, string> {
  const variables = addressVariables(urls)
  if (urls.eventhubs === undefined) return variables
  const { user, hasTls } = clientFacts(config)
  const shown = { user: user && ANY_USER, hasTls }
  return { ...variables, EVENTHUB_CONNECTION_STRING: connectionString(urls.eventhubs, shown) }
}
