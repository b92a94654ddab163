import { hostPort, isAllInterfaces } from '../base/host-port.ts'
import { didYouMean } from '../base/nearest.ts'
import { type BrokerConfig, ConfigSource, keyOfListenerKey } from './broker-config.ts'
import { ConfigError } from './config-error.ts'
import { EVENT_HUBS, eventHubsLender } from './event-hubs.ts'
import { splitList } from './value.ts'

export interface ListenerConfig {
  /** The listener's name, in upper case as Kafka normalizes it. */
  readonly name: string
  /** Empty for all interfaces. */
  readonly host: string
  /** 0 for any free port. */
  readonly port: number
  /** True for controller listeners, which are not advertised to clients. */
  readonly isController: boolean
  /** Whether other nodes may connect, as on controller listeners and the inter-broker listener. */
  readonly acceptsNodes: boolean
  /** Whether only nodes use the listener, because clients have listeners of their own. */
  readonly internal: boolean
  readonly securityProtocol: SecurityProtocol
  /**
   * Address for clients; port 0 stands for the port that was bound. Absent: the address that the
   * client connected to.
   */
  readonly advertised?: Endpoint
  /** Address for clients outside the networks of this container. */
  readonly published?: Endpoint
  /** Set only on the Event Hubs listener: the listener whose TLS settings and users it has. */
  readonly lender?: ListenerConfig
  /** A second port that serves the same listener, and is not advertised. */
  readonly secondPort?: number | undefined
}

/** The protocols are in the order of Kafka's ids, which start at 0. */
export const SECURITY_PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const
export type SecurityProtocol = (typeof SECURITY_PROTOCOLS)[number]

export function usesTls(protocol: SecurityProtocol): boolean {
  return protocol === 'SSL' || protocol === 'SASL_SSL'
}

export function usesSasl(protocol: SecurityProtocol): boolean {
  return protocol === 'SASL_PLAINTEXT' || protocol === 'SASL_SSL'
}

/** Returns the listener with the same login, in plain text. */
export function withoutTls(listener: ListenerConfig): ListenerConfig {
  const securityProtocol = usesSasl(listener.securityProtocol) ? 'SASL_PLAINTEXT' : 'PLAINTEXT'
  return { ...listener, securityProtocol }
}

/** The address of a listener for other nodes, and for clients that learn it from them. */
export interface RegisteredEndpoint extends Endpoint {
  readonly name: string
  readonly securityProtocol: SecurityProtocol
}

/**
 * Returns the endpoints to register with the cluster: the advertised address, or else the one that
 * the listener is bound to. For listeners on all interfaces, `hostname` is the name by which other
 * machines reach this one.
 */
export function registeredEndpoints(
  listeners: readonly ListenerConfig[],
  hostname: string,
): RegisteredEndpoint[] {
  return listeners
    .filter(({ isController }) => !isController)
    .map(({ name, host, port, advertised, securityProtocol }) => ({
      name,
      host: advertised?.host ?? (isAllInterfaces(host) ? hostname : host),
      port: advertised?.port || port,
      securityProtocol,
    }))
}

export interface Endpoint {
  readonly host: string
  readonly port: number
}

interface NamedEndpoint extends Endpoint {
  readonly name: string
}

type ListenerKey = 'listeners' | 'advertised.listeners' | 'ottla.published.listeners'

/**
 * Returns the listeners to open. More lenient than Kafka where only an address is missing: an empty
 * host means all interfaces, order and trailing commas do not matter, unset listeners follow the
 * advertised ones (as in Kafka's container images), and controller listeners may be advertised.
 */
export function listenersOf(config: BrokerConfig): ListenerConfig[] {
  const advertised = advertisedEndpoints(config)
  const listeners = config.isSet('listeners')
    ? endpoints(config, 'listeners')
    : (fromAdvertised(advertised) ?? [defaultListener(config)])
  const refuse = (key: ListenerKey, reason: string): never => {
    throw new ConfigError(key, config.get(key) ?? '', reason, config.sourceOf(key))
  }
  if (listeners.length === 0) refuse('listeners', 'names no listener')
  requireDistinct(listeners, refuse)
  const names = new Set(listeners.map(({ name }) => name))
  const eventHubsPort = config.get('ottla.eventhubs.port')
  const controllers = new Set(
    config.get('controller.listener.names').map((name) => name.toUpperCase()),
  )
  for (const { name } of advertised) {
    if (names.has(name) || controllers.has(name)) continue
    if (name === EVENT_HUBS && eventHubsPort !== null) continue
    refuse('advertised.listeners', `names ${name}, which is not among the listeners`)
  }
  const published = endpoints(config, 'ottla.published.listeners')
  const protocolOf = securityProtocols(config)
  const clientNames = [...names].filter((name) => !controllers.has(name))
  const interBroker = interBrokerName(config, clientNames)
  const listenerAt = ({ name, host, port }: NamedEndpoint): ListenerConfig => {
    // "All interfaces" is not an address, so it counts as not advertised.
    const told = advertised.find((one) => one.name === name && !isAllInterfaces(one.host))
    const outside = published.find((endpoint) => endpoint.name === name)
    return {
      name,
      host,
      port,
      isController: controllers.has(name),
      acceptsNodes: controllers.has(name) || name === interBroker,
      internal: controllers.has(name) || (name === interBroker && clientNames.length > 1),
      securityProtocol: protocolOf(name),
      ...(told === undefined ? {} : { advertised: { host: told.host, port: told.port } }),
      ...(outside === undefined ? {} : { published: { host: outside.host, port: outside.port } }),
    }
  }
  const configured = listeners.map(listenerAt)
  const lender = eventHubsLender(config, configured)
  if (lender === undefined) return configured
  const added = listenerAt({ name: EVENT_HUBS, host: lender.host, port: eventHubsPort ?? 0 })
  if (names.has(EVENT_HUBS)) refuse('listeners', `names ${EVENT_HUBS}, which Event Hubs needs`)
  return [
    ...configured,
    {
      ...(lender.advertised && { advertised: { host: lender.advertised.host, port: 0 } }),
      ...added,
      securityProtocol: usesTls(lender.securityProtocol) ? 'SASL_SSL' : 'SASL_PLAINTEXT',
      lender,
      secondPort: config.get('ottla.eventhubs.amqp.port') ?? undefined,
    },
  ]
}

/** Returns the listener whose TLS settings and users this one has, if they are not its own. */
export function lenderOf(config: BrokerConfig, listener: string): ListenerConfig | undefined {
  return listener === EVENT_HUBS ? listenersOf(config).at(-1)?.lender : undefined
}

/**
 * Finds the inter-broker listener by name, or else by protocol, as in Kafka. If the protocol
 * matches none, it is the first listener.
 */
function interBrokerName(config: BrokerConfig, names: readonly string[]): string | undefined {
  const key = 'inter.broker.listener.name'
  const wanted = config.get(key)?.toUpperCase()
  if (wanted !== undefined) {
    if (names.length === 0 || names.includes(wanted)) return wanted
    throw new ConfigError(key, wanted, 'is not among the listeners', config.sourceOf(key))
  }
  const protocol = config.get('security.inter.broker.protocol')
  return names.find((name) => name === protocol) ?? names[0]
}

/** A listener of other nodes, to which this one connects. */
export interface NodeListener {
  readonly name: string
  readonly securityProtocol: SecurityProtocol
}

/**
 * Returns how this node reaches brokers and controllers. The controller listener need not exist on
 * this node.
 */
export function nodeListeners(config: BrokerConfig): {
  readonly ofBrokers: NodeListener | undefined
  readonly ofControllers: NodeListener | undefined
} {
  const protocolOf = securityProtocols(config)
  const ofBrokers = listenersOf(config).find((one) => one.acceptsNodes && !one.isController)
  const [controller] = config.get('controller.listener.names')
  const name = controller?.toUpperCase()
  return {
    ofBrokers,
    ofControllers: name === undefined ? undefined : { name, securityProtocol: protocolOf(name) },
  }
}

/**
 * Reports whether a listener whose host name does not resolve listens on all interfaces. Only
 * containers do: Testcontainers names a network alias that exists once the container is attached.
 * Anywhere else, a typing error would open the broker to others.
 */
export function acceptsUnknownHosts(config: BrokerConfig): boolean {
  return isAllInterfaces(config.get('ottla.default.host'))
}

/**
 * Returns `listeners` with the host or port replaced, for --host and --port. Throws `ConfigError`
 * unless there is exactly one client listener.
 */
export function moveListener(
  config: BrokerConfig,
  host: string | undefined,
  port: number | undefined,
): string {
  const listeners = listenersOf(config).filter(({ lender }) => lender === undefined)
  const clients = listeners.filter(({ isController }) => !isController)
  const [only] = clients
  if (only === undefined || clients.length > 1) {
    throw new ConfigError(
      'listeners',
      listeners.map(printEndpoint).join(','),
      'has several listeners, but --host and --port support only one; use --set listeners=…',
      config.sourceOf('listeners'),
    )
  }
  const moved = { ...only, host: host ?? only.host, port: port ?? only.port }
  return listeners.map((each) => printEndpoint(each === only ? moved : each)).join(',')
}

/**
 * Returns `advertised.listeners` after --port has moved the listener, or undefined if it need not
 * change. If the old port was advertised, the new one replaces it. Otherwise clients would connect
 * to whatever listens on the old port, often an Apache Kafka that uses the same file.
 */
export function moveAdvertised(config: BrokerConfig, port: number): string | undefined {
  const moved = listenersOf(config).find(({ isController }) => !isController)
  if (!config.isSet('listeners') || moved?.advertised?.port !== moved?.port) return undefined
  return advertisedEndpoints(config)
    .map((each) => printEndpoint(each.name === moved?.name ? { ...each, port } : each))
    .join(',')
}

/** Returns the `listener.name.…` keys that name no listener of the cluster, or no key. */
export function strayListenerKeys(config: BrokerConfig): string[] {
  const names = [
    ...listenersOf(config).map(({ name }) => name),
    ...config.get('controller.listener.names'),
    ...protocolMap(config).keys(),
  ].map((name) => name.toLowerCase())
  return [...config.listenerValues.keys()].filter((written) => {
    const key = keyOfListenerKey(written)
    if (key === undefined) return true
    const scope = written.slice('listener.name.'.length, -key.length - 1)
    const withoutMechanism = scope.replace(/\.(plain|scram-sha-\d+|oauthbearer|gssapi)$/, '')
    return !names.includes(scope) && !names.includes(withoutMechanism)
  })
}

export function printEndpoint({ name, host, port }: NamedEndpoint): string {
  return `${name}://${hostPort(host, port)}`
}

/** Returns the address that a listener advertises at the moment, after dynamic changes. */
export function advertisedNow(config: BrokerConfig, listener: string): Endpoint | undefined {
  return splitList(config.get('advertised.listeners') ?? '')
    .map(parseEndpoint)
    .find((one) => one?.name === listener && !isAllInterfaces(one.host))
}

/** Returns why `advertised.listeners` cannot be changed to this value, or undefined. */
export function advertisedProblem(config: BrokerConfig, value: string): string | undefined {
  const names = listenersOf(config).map(({ name }) => name)
  const wrong = splitList(value).find((one) => !names.includes(parseEndpoint(one)?.name ?? ''))
  return wrong && `has ${wrong}, which is not NAME://HOST:PORT with one of ${names.join(', ')}`
}

/** Returns the static `advertised.listeners`. A dynamic value may name a listener that is gone. */
function advertisedEndpoints(config: BrokerConfig): NamedEndpoint[] {
  const key = 'advertised.listeners'
  const given = config.layersOf(key).find(({ source }) => source === ConfigSource.static)
  const text = given?.text.trim() ?? ''
  return text.toLowerCase() === 'auto' ? [] : endpoints(config, key, text)
}

function defaultListener(config: BrokerConfig): NamedEndpoint {
  return { name: 'PLAINTEXT', host: config.get('ottla.default.host'), port: 9092 }
}

function fromAdvertised(advertised: readonly NamedEndpoint[]): NamedEndpoint[] | undefined {
  return advertised.length === 0
    ? undefined
    : advertised.map(({ name, port }) => ({ name, host: '', port }))
}

function endpoints(
  config: BrokerConfig,
  key: ListenerKey,
  text = config.get(key) ?? '',
): NamedEndpoint[] {
  return splitList(text).map((element) => {
    const parsed = parseEndpoint(element)
    if (parsed !== undefined) return parsed
    const reason = `has ${element}, which is not NAME://HOST:PORT`
    throw new ConfigError(key, text, reason, config.sourceOf(key))
  })
}

/**
 * Parses `NAME://HOST:PORT`, `NAME://:PORT` and `NAME://[IPv6]:PORT`. The name is required:
 * `sasl_ssl:9092` without its slashes would otherwise be a host name, with an open port in plain
 * text.
 */
function parseEndpoint(text: string): NamedEndpoint | undefined {
  const match = /^([A-Za-z0-9._-]+):\/\/(?:\[([0-9A-Fa-f:.%]+)\]|([^[\]/:\s]*)):(\d{1,5})$/.exec(
    text,
  )
  if (match === null) return undefined
  const [, name = '', address, host = '', port = ''] = match
  if (Number(port) > 65_535) return undefined
  return { name: name.toUpperCase(), host: address ?? host, port: Number(port) }
}

function requireDistinct(
  listeners: readonly NamedEndpoint[],
  refuse: (key: ListenerKey, reason: string) => never,
): void {
  const seen = new Set<string>()
  for (const { name, host, port } of listeners) {
    if (seen.has(name)) refuse('listeners', `names ${name} twice`)
    seen.add(name)
    const place = `${host}:${port}`
    if (port !== 0 && seen.has(place)) refuse('listeners', `has two listeners at ${place}`)
    seen.add(place)
  }
}

/** Returns `listener.security.protocol.map`, with the names in upper case. */
export function protocolMap(config: BrokerConfig): ReadonlyMap<string, string> {
  const protocols = new Map<string, string>()
  for (const pair of splitList(config.get('listener.security.protocol.map'))) {
    const colon = pair.lastIndexOf(':')
    protocols.set(pair.slice(0, colon).trim().toUpperCase(), pair.slice(colon + 1).trim())
  }
  return protocols
}

/** Reports whether the map or the listener's own name says which protocol it has. */
export function hasChosenProtocol(config: BrokerConfig, name: string): boolean {
  return protocolMap(config).has(name) || SECURITY_PROTOCOLS.some((each) => each === name)
}

/**
 * Returns the protocol of a listener. Names that are not in the map use plain text, unless they
 * contain SSL or SASL. Only a node without any security starts with such a name.
 */
function securityProtocols(config: BrokerConfig): (name: string) => SecurityProtocol {
  const key = 'listener.security.protocol.map'
  const protocols = protocolMap(config)
  return (name) => {
    const given = protocols.get(name) ?? (/SSL|SASL/.test(name) ? name : 'PLAINTEXT')
    const protocol = SECURITY_PROTOCOLS.find((each) => each === given.toUpperCase())
    if (protocol !== undefined) return protocol
    const reason = `has no valid security protocol for listener ${name}${didYouMean(given, SECURITY_PROTOCOLS)}`
    const source = config.sourceOf(protocols.has(name) ? key : 'listeners')
    throw new ConfigError(key, config.isSet(key) ? config.get(key) : '', reason, source)
  }
}
