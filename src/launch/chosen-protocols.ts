// On a node with any security, a listener is in plain text only if the configuration says so.
import type { BrokerConfig } from '../config/broker-config.ts'
import { ConfigError } from '../config/config-error.ts'
import {
  hasChosenProtocol,
  type ListenerConfig,
  listenersOf,
  protocolMap,
  SECURITY_PROTOCOLS,
  usesSasl,
} from '../config/listeners.ts'
import { servedListeners } from '../config/node-roles.ts'

const PROTOCOLS = 'listener.security.protocol.map'
const CLIENT_AUTH = 'ssl.client.auth'
const USERS = 'ottla.sasl.users'

/** Throws `ConfigError` if only a default leaves a listener of a secured node open. */
export function requireChosenProtocols(config: BrokerConfig): void {
  const { ofClients, ofController } = servedListeners(config)
  const served = [...ofClients, ...ofController].filter(({ lender }) => lender === undefined)
  const unnamed = served.filter(({ name }) => !hasChosenProtocol(config, name))
  const protocol = securedProtocol(config) ?? protocolOfKeys(config, unnamed)
  if (unnamed[0] !== undefined && protocol !== undefined) refuseUnnamed(config, unnamed, protocol)
  if (protocol === undefined && config.get(CLIENT_AUTH) === 'required' && ofClients[0]) {
    const reason = `has no effect, since no listener has TLS. Add ${ofClients[0].name}:SSL to ${PROTOCOLS}, or remove it`
    throw new ConfigError(CLIENT_AUTH, 'required', reason, config.sourceOf(CLIENT_AUTH))
  }
  const hasSasl = listenersOf(config).some(({ securityProtocol }) => usesSasl(securityProtocol))
  if (config.get(USERS) && ofClients[0] !== undefined && !hasSasl) {
    const { name, securityProtocol } = ofClients[0]
    const reason = `has no effect, since no listener asks for a login. Add ${name}:SASL_${securityProtocol} to ${PROTOCOLS}, or remove the users`
    throw new ConfigError(USERS, '', reason, config.sourceOf(USERS))
  }
}

/** Returns a protocol other than plain text that a listener has, or that the map gives a name. */
function securedProtocol(config: BrokerConfig): string | undefined {
  const listeners = listenersOf(config).filter(({ lender }) => lender === undefined)
  // Pairs such as SSL:SSL are Kafka's default, and many files repeat them.
  const mapped = [...protocolMap(config)].filter(([name, given]) => name !== given.toUpperCase())
  return [
    ...listeners.map(({ securityProtocol }) => securityProtocol),
    ...mapped.map(([, given]) => given.toUpperCase()),
  ].find((each) => each !== 'PLAINTEXT')
}

/** Returns the protocol that the users or the key store of one of these listeners ask for. */
function protocolOfKeys(config: BrokerConfig, listeners: readonly ListenerConfig[]) {
  const keys = listeners.flatMap(({ name, isController }) => {
    const prefix = `listener.name.${name.toLowerCase()}.`
    const own = [...config.listenerValues.keys()].filter((key) => key.startsWith(prefix))
    return isController ? own : [...own, ...config.settings.map(({ key }) => key)]
  })
  const has = (pattern: RegExp) =>
    keys.some((key) => pattern.test(key.replace(/^listener\.name\.[^.]+\./, '')))
  const hasLogin = has(/sasl\.(jaas\.config|jaas\.file|users|enabled\.mechanisms)$/)
  const hasTls = has(/^ssl\.keystore\./)
  if (hasLogin) return hasTls ? 'SASL_SSL' : 'SASL_PLAINTEXT'
  return hasTls ? 'SSL' : undefined
}

function refuseUnnamed(
  config: BrokerConfig,
  unnamed: readonly ListenerConfig[],
  protocol: string,
): never {
  const names = unnamed.map(({ name }) => name)
  const given = config.isSet(PROTOCOLS) ? [...protocolMap(config)] : []
  const used = new Set([...SECURITY_PROTOCOLS, ...listenersOf(config).map(({ name }) => name)])
  const stray = given.map(([name]) => name).find((name) => !used.has(name))
  const pairs = [...given, ...names.map((name) => [name, protocol])].map((pair) => pair.join(':'))
  const risk = unnamed.some(({ isController }) => isController) ? 'pose as a node' : 'connect'
  const reason = [
    `lacks ${names.join(' and ')}, where anybody could ${risk} in plain text.`,
    ...(stray === undefined ? [] : [`It has ${stray}, which is no listener of this node.`]),
    `Set ${PROTOCOLS}=${pairs.join()}, or write ${names[0]}:PLAINTEXT there if that is what you want`,
  ].join(' ')
  const source = config.sourceOf(config.isSet(PROTOCOLS) ? PROTOCOLS : 'listeners')
  throw new ConfigError(PROTOCOLS, '', reason, source)
}
