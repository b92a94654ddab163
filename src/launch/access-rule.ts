// The access rule for the ports of services and gateways, and for the admin port: each takes its
// address, TLS, users, ACLs and quotas from one listener, and acts with its caller's rights. Beside
// a login, a port is open only if the configuration says so.
import { isLoopback } from '../base/loopback.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { NODE_USER } from '../config/cluster-nodes.ts'
import { ConfigError } from '../config/config-error.ts'
import type { BrokerKey } from '../config/keys.ts'
import {
  type ListenerConfig,
  type NodeListener,
  nodeListeners,
  usesSasl,
  withoutTls,
} from '../config/listeners.ts'
import { hasRole, servedListeners } from '../config/node-roles.ts'
import { usersOf } from '../config/users.ts'
import type { Logger } from '../env/env.ts'
import { principalsIn } from '../security/acls/confinement.ts'
import { ANONYMOUS, printPrincipal } from '../security/principal.ts'
import { requireChosenProtocols } from './chosen-protocols.ts'
import { enabledServices, SERVICES, type Service, serviceNamed } from './table.ts'

type RuledPort = Service['name'] | 'admin'
export type PortName = RuledPort | 'metrics'

const SUBJECT_ACLS = 'ottla.schema.registry.acls.enable'
const METRICS_LISTENER = 'ottla.metrics.listener'
const ALLOW_ANONYMOUS = 'ottla.gateways.allow.anonymous'
const DEVICE_TOPICS = 'ottla.mqtt.device.topics'
const ADD_ACLS = 'set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer'
/** In place of a listener's name, this value leaves a port without TLS, login and ACLs. */
const NO_LISTENER = 'none'

/**
 * What anybody can do on a port without a login. The gateways for other clouds and for MQTT are
 * missing: their clients send keys, so they would look protected, and need `ALLOW_ANONYMOUS`.
 */
const RISKS: Partial<Record<PortName, string>> = {
  registry: 'read and change schemas',
  console: 'read all records',
  http: 'read, write and delete all topics',
  sql: 'read and write all topics',
  connect: 'read the passwords of connectors',
  admin: 'delete everything',
}

/** A port that others can use without saying who they are. */
export interface OpenPort {
  /** The name of a service's port, or of a listener. */
  readonly port: string
  /** The words that complete the warning "whoever reaches it can …". */
  readonly risk: string
  readonly advice: string
}

/** Returns the listener whose security the port has, if any. Throws `ConfigError`. */
export function listenerOf(config: BrokerConfig, port: PortName): ListenerConfig | undefined {
  const key = listenerKeyOf(port)
  const name = config.get(key)
  const isForSerializersOrTests = port === 'registry' || port === 'admin'
  if (!name) {
    if (isForSerializersOrTests) return ofRegistryAndAdmin(config)
    return port === 'metrics' ? undefined : listenerForUsers(config)
  }
  const { ofClients } = servedListeners(config)
  const named = ofClients.find((each) => each.name === name.toUpperCase())
  if (named !== undefined) return named
  if (isForSerializersOrTests && name.toLowerCase() === NO_LISTENER) return undefined
  const names = ofClients.map((each) => each.name).join(', ')
  return refuse(config, key, `is not a listener for clients; this node has ${names}`)
}

/** Without a login for clients, they stay with the first listener, which may be on loopback. */
function ofRegistryAndAdmin(config: BrokerConfig): ListenerConfig | undefined {
  const usual = listenerForUsers(config)
  const listener = usual && hasLogin(config, usual) ? usual : servedListeners(config).ofClients[0]
  return listener && skipsTls(config, listener) ? withoutTls(listener) : listener
}

function listenerKeyOf(port: PortName) {
  if (port === 'metrics') return METRICS_LISTENER
  return port === 'admin' ? 'ottla.admin.listener' : serviceNamed(port).listenerKey
}

function skipsTls(config: BrokerConfig, { name, host }: ListenerConfig): boolean {
  const asksCertificates = config.getFor(name, 'ssl.client.auth') !== 'none'
  return !config.get('ottla.loopback.https.enable') && isLoopback(host) && !asksCertificates
}

/**
 * Returns the services that are open to other machines. Throws `ConfigError` for a port that is
 * open although the configuration does not say so.
 */
export function checkAccessRule(config: BrokerConfig): readonly OpenPort[] {
  requireChosenProtocols(config)
  if (!hasRole(config, 'broker')) return []
  const ports = enabledServices(config).map(({ name }) => name)
  if (config.get(SUBJECT_ACLS)) {
    if (!hasAcls(config)) refuse(config, SUBJECT_ACLS, `has no effect without ACLs; ${ADD_ACLS}`)
    if (ports.includes('registry') && listenerOf(config, 'registry') === undefined) {
      refuse(config, listenerKeyOf('registry'), `would bypass ${SUBJECT_ACLS}; remove one of them`)
    }
  }
  if (config.get(DEVICE_TOPICS).length > 0 && ports.includes('mqtt') && !hasAcls(config)) {
    const reason = `confines devices only on the MQTT port, and their login works on others too; ${ADD_ACLS}`
    refuse(config, DEVICE_TOPICS, reason)
  }
  return ports.flatMap((port) => checkPort(config, port))
}

/** Checks one port. Returns it if it is open to other machines, or throws `ConfigError`. */
export function checkPort(config: BrokerConfig, port: RuledPort): OpenPort[] {
  const listener = listenerOf(config, port)
  if (listener !== undefined && hasLogin(config, listener)) return []
  if (isLoopback(listener?.host ?? firstHost(config))) return []
  const key = listenerKeyOf(port)
  const secured = servedListeners(config).ofClients.find(
    (each) => each.lender === undefined && hasLogin(config, each) && !isOfLocalNodes(config, each),
  )
  if (listener !== undefined && secured !== undefined && !config.get(key)) {
    const reason = `is not set, so the ${port} port would ask for no login, although the listener ${secured.name} does. Set ${key}=${secured.name}, or ${key}=${listener.name} to leave it open`
    refuse(config, key, reason)
  }
  if (listener !== undefined && hasAcls(config)) return []
  const risk = RISKS[port]
  if (port !== 'admin' && risk === undefined && !config.get(ALLOW_ANONYMOUS)) {
    const reason = `would open ${port} to other machines without a login; add users, or set ${ALLOW_ANONYMOUS}=true (OTTLA_GATEWAYS_ALLOW_ANONYMOUS=true)`
    refuse(config, serviceNamed(port).portKey, reason)
  }
  const advice = secured === undefined ? 'add users' : `set ${key}=${secured.name}`
  return [{ port, risk: risk ?? 'read and write all topics', advice }]
}

function refuse(config: BrokerConfig, key: BrokerKey, reason: string): never {
  throw new ConfigError(key, String(config.get(key) ?? ''), reason, config.sourceOf(key))
}

/**
 * Returns the listeners and the other ports that need no login, if some listener does. Those that
 * `checkAccessRule` returns are left out.
 */
export function openBesideSecured(config: BrokerConfig): OpenPort[] {
  const { ofController, ofClients } = servedListeners(config)
  const listeners = [...ofClients, ...ofController].filter(({ lender }) => lender === undefined)
  const secured = listeners.find((each) => hasLogin(config, each))
  if (secured === undefined) return []
  const isLimited = hasAcls(config) && !isAnonymousSuperUser(config)
  const risk = isLimited ? 'do what the ACLs allow User:ANONYMOUS' : 'do everything'
  const open = listeners
    .filter((each) => !hasLogin(config, each))
    .map(({ name, acceptsNodes }) => ({
      port: name,
      risk: acceptsNodes && !isLimited ? `pose as a node, and ${risk}` : risk,
      advice: 'give it authentication, as in docs/operating/secure-cluster.md',
    }))
  // A broker does not listen for controllers, but its configuration tells of their ports.
  const { ofControllers: theirs } = nodeListeners(config)
  if (!hasRole(config, 'controller') && theirs !== undefined && !hasLogin(config, theirs)) {
    open.push({ port: theirs.name, risk, advice: 'give it authentication on the controllers' })
  }
  const services = ofClients.length === 0 ? [] : enabledServices(config)
  for (const { name, listenerKey } of services) {
    const listener = listenerOf(config, name)
    if ((listener && hasLogin(config, listener)) || checkPort(config, name).length > 0) continue
    const advice = `give ${listenerKey} a listener with authentication`
    open.push({ port: name, risk: listener ? risk : (RISKS[name] ?? risk), advice })
  }
  const ofMetrics =
    config.get('ottla.metrics.port') === null ? secured : listenerOf(config, 'metrics')
  if (ofMetrics === undefined || !hasLogin(config, ofMetrics)) {
    const advice = secured.internal
      ? 'let only your monitoring reach it'
      : `set ${METRICS_LISTENER}=${secured.name}`
    open.push({ port: 'metrics', risk: 'read the names of topics and groups', advice })
  }
  return open
}

/** Returns the port of a service without a broker, if other machines need no login there. */
export function openPortAlone(
  port: RuledPort,
  { host, hasLogin }: { readonly host: string; readonly hasLogin: boolean },
): readonly OpenPort[] {
  if (hasLogin || isLoopback(host)) return []
  const advice = 'give it users, or let only those you trust reach it'
  return [{ port, risk: RISKS[port] ?? 'use the cluster', advice }]
}

export function warnOfOpenPorts(open: readonly OpenPort[], logger: Logger): void {
  for (const each of open) logger.warn({ advice: each.advice }, warningOf(each))
}

export function warningOf({ port, risk }: OpenPort): string {
  return `the ${port} port is open: whoever reaches it can ${risk}`
}

/** Says who may use each port around the broker that has an address in `urls`. */
export function whoMayUsePorts(
  config: BrokerConfig,
  urls: { readonly [Name in PortName]?: string | undefined },
): { readonly [Name in PortName]?: string } {
  const names = ['admin', 'metrics', ...SERVICES.map(({ name }) => name)] as const
  const who = (name: (typeof names)[number]) => whoMayUse(config, listenerOf(config, name))
  return Object.fromEntries(names.flatMap((name) => (urls[name] ? [[name, who(name)]] : [])))
}

/** Says in words who may use a port. `listener` is undefined for a port without security. */
export function whoMayUse(config: BrokerConfig, listener: ListenerConfig | undefined): string {
  const acls = listener !== undefined && hasAcls(config) ? ', by ACLs' : ''
  if (listener !== undefined && hasLogin(config, listener)) {
    return `${usesSasl(listener.securityProtocol) ? 'users' : 'holders of a certificate'}${acls}`
  }
  const isLocal = isLoopback(listener?.host ?? firstHost(config))
  return `anybody ${isLocal ? 'on this machine' : 'who reaches it'}${acls && isAnonymousSuperUser(config) ? ', with all rights' : acls}`
}

/** The address of ports that have no listener's security. */
export function firstHost(config: BrokerConfig): string {
  const { ofClients, ofController } = servedListeners(config)
  return (ofClients[0] ?? ofController[0])?.host ?? '127.0.0.1'
}

/** The first listener that is not reserved for other brokers, if there is one. */
export function listenerForUsers(config: BrokerConfig): ListenerConfig | undefined {
  const listeners = servedListeners(config).ofClients
  return listeners.find(({ internal }) => !internal) ?? listeners[0]
}

/** Reports whether only the nodes of a local cluster log in there, which no user has asked for. */
function isOfLocalNodes(config: BrokerConfig, { name }: ListenerConfig): boolean {
  return usersOf(config.getFor(name, 'ottla.sasl.users')).has(NODE_USER)
}

/** Reports whether the listener's login or ACLs keep out a caller who has no login. */
export function isGuarded(config: BrokerConfig, listener: ListenerConfig): boolean {
  const allowsAnybody = isAnonymousSuperUser(config) || config.get('allow.everyone.if.no.acl.found')
  return hasLogin(config, listener) || (hasAcls(config) && !allowsAnybody)
}

function isAnonymousSuperUser(config: BrokerConfig): boolean {
  return [...principalsIn(config.get('super.users'))].includes(printPrincipal(ANONYMOUS))
}

function hasAcls(config: BrokerConfig): boolean {
  return config.get('authorizer.class.name') !== ''
}

export function hasLogin(config: BrokerConfig, { name, securityProtocol }: NodeListener): boolean {
  if (securityProtocol !== 'SSL') return usesSasl(securityProtocol)
  return config.getFor(name, 'ssl.client.auth') === 'required'
}
