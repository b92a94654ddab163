// The access rule for the ports of services and gateways: each takes its address, TLS, users, ACLs
// and quotas from one listener, and acts with its caller's rights. A port that is not on loopback
// needs a login or ACLs.
import { isLoopback } from '../base/loopback.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { ConfigError } from '../config/config-error.ts'
import {
  type ListenerConfig,
  type NodeListener,
  nodeListeners,
  usesSasl,
} from '../config/listeners.ts'
import { hasRole, servedListeners } from '../config/node-roles.ts'
import type { Logger } from '../env/env.ts'
import { principalsIn } from '../security/acls/confinement.ts'
import { ANONYMOUS, printPrincipal } from '../security/principal.ts'
import { enabledServices, SERVICES, type Service, serviceNamed } from './table.ts'

type RuledPort = Service['name'] | 'admin'
export type PortName = RuledPort | 'metrics'

const STRICT = 'ottla.security.strict.enable'
const SUBJECT_ACLS = 'ottla.schema.registry.acls.enable'
const METRICS_LISTENER = 'ottla.metrics.listener'
const ALLOW_ANONYMOUS = 'ottla.gateways.allow.anonymous'

/**
 * The ports that may break the rule for compatibility, with what anybody can then do there. Each
 * starts with a warning, unless `STRICT` is set.
 */
const EXCEPTIONS: Partial<Record<PortName, string>> = {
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
  const key =
    port === 'metrics' ? METRICS_LISTENER : port !== 'admin' && serviceNamed(port).listenerKey
  const name = key && config.get(key)
  if (!key || !name) {
    const isExempt = port === 'admin' || (port === 'registry' && !config.get(SUBJECT_ACLS))
    const hasNone = port === 'metrics' || (isExempt && !config.get(STRICT))
    return hasNone ? undefined : listenerForUsers(config)
  }
  const named = servedListeners(config).ofClients.find((each) => each.name === name.toUpperCase())
  if (named !== undefined) return named
  throw new ConfigError(key, name, 'is not a listener for clients', config.sourceOf(key))
}

/** Returns the services that start although they are open. Throws `ConfigError` for others. */
export function checkAccessRule(config: BrokerConfig): readonly OpenPort[] {
  if (!hasRole(config, 'broker')) return []
  if (config.get(SUBJECT_ACLS) && !hasAcls(config)) {
    const reason = 'has no effect without authorizer.class.name'
    throw new ConfigError(SUBJECT_ACLS, 'true', reason, config.sourceOf(SUBJECT_ACLS))
  }
  const ports = enabledServices(config).map(({ name }) => name)
  return [...ports.flatMap((port) => checkPort(config, port)), ...checkConfinement(config, ports)]
}

/** Checks one port. Returns it if it starts although it is open, or throws `ConfigError`. */
export function checkPort(config: BrokerConfig, port: RuledPort): OpenPort[] {
  const listener = listenerOf(config, port)
  if (listener !== undefined && isSecured(config, listener)) return []
  const usual = listenerForUsers(config)
  if (listener === undefined && usual !== undefined && isSecured(config, usual)) {
    const byKey = port === 'admin' ? '' : `${serviceNamed(port).listenerKey}=${usual.name}, or `
    return [{ port, risk: EXCEPTIONS[port] ?? '', advice: `set ${byKey}${STRICT}=true` }]
  }
  if (isLoopback(listener?.host ?? firstHost(config))) return []
  return [openToOthers(config, port, 'add users')]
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
    if (listener === undefined || hasLogin(config, listener) || checkPort(config, name).length > 0)
      continue
    open.push({ port: name, risk, advice: `give ${listenerKey} a listener with authentication` })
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

/** Like `checkPort`, for a service without a broker, which has its own address and login. */
export function checkAccessRuleAlone(
  config: BrokerConfig,
  port: RuledPort,
  { host, hasLogin }: { readonly host: string; readonly hasLogin: boolean },
): readonly OpenPort[] {
  if (hasLogin || isLoopback(host)) return []
  return [openToOthers(config, port, 'listen on loopback, behind a proxy that asks for a login')]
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

function openToOthers(config: BrokerConfig, port: RuledPort, advice: string): OpenPort {
  const risk = EXCEPTIONS[port]
  if (config.get(ALLOW_ANONYMOUS) || (risk !== undefined && !config.get(STRICT))) {
    return { port, risk: risk ?? 'read and write all topics', advice }
  }
  const key = port === 'admin' ? STRICT : serviceNamed(port).portKey
  const reason = `would open ${port} to other machines without a login; ${advice}, or set ${ALLOW_ANONYMOUS}=true (OTTLA_GATEWAYS_ALLOW_ANONYMOUS=true)`
  throw new ConfigError(key, String(config.get(key)), reason, config.sourceOf(key))
}

/** Reports MQTT confinement without ACLs, which a device escapes by using another port. */
function checkConfinement(config: BrokerConfig, ports: readonly PortName[]): OpenPort[] {
  const key = 'ottla.mqtt.device.topics'
  if (config.get(key).length === 0 || !ports.includes('mqtt') || hasAcls(config)) return []
  const advice = 'set authorizer.class.name'
  if (!config.get(STRICT)) {
    return [{ port: 'mqtt', risk: `leave ${key} by using the same login on another port`, advice }]
  }
  const reason = `confines devices only on the MQTT port; ${advice}`
  throw new ConfigError(key, config.get(key).join(), reason, config.sourceOf(key))
}

function isSecured(config: BrokerConfig, listener: ListenerConfig): boolean {
  return hasAcls(config) || hasLogin(config, listener)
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
