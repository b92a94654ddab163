// The access rule for the ports of services and gateways: each takes its address, TLS, users, ACLs
// and quotas from one listener, and acts with its caller's rights. A port that is not on loopback
// needs a login or ACLs.
import { isLoopback } from '../base/loopback.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { ConfigError } from '../config/config-error.ts'
import { type ListenerConfig, usesSasl } from '../config/listeners.ts'
import { hasRole, servedListeners } from '../config/node-roles.ts'
import type { Logger } from '../env/env.ts'
import { enabledServices, SERVICES, type Service, serviceNamed } from './table.ts'

export type PortName = Service['name'] | 'admin'

const STRICT = 'ottla.security.strict.enable'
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
  readonly port: PortName
  /** The words that complete the warning "whoever reaches it can …". */
  readonly risk: string
  readonly advice: string
}

/** Returns the listener whose security the port has, if any. Throws `ConfigError`. */
export function listenerOf(config: BrokerConfig, port: PortName): ListenerConfig | undefined {
  const key = port === 'admin' ? undefined : serviceNamed(port).listenerKey
  const name = key && config.get(key)
  if (!key || !name) {
    const hasNone = (port === 'registry' || port === 'admin') && !config.get(STRICT)
    return hasNone ? undefined : listenerForUsers(config)
  }
  const named = servedListeners(config).ofClients.find((each) => each.name === name.toUpperCase())
  if (named !== undefined) return named
  throw new ConfigError(key, name, 'is not a listener for clients', config.sourceOf(key))
}

/** Returns the services that start although they are open. Throws `ConfigError` for others. */
export function checkAccessRule(config: BrokerConfig): readonly OpenPort[] {
  if (!hasRole(config, 'broker')) return []
  const ports = enabledServices(config).map(({ name }) => name)
  return [...ports.flatMap((port) => checkPort(config, port)), ...checkConfinement(config, ports)]
}

/** Checks one port. Returns it if it starts although it is open, or throws `ConfigError`. */
export function checkPort(config: BrokerConfig, port: PortName): OpenPort[] {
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

/** Like `checkPort`, for a service without a broker, which has its own address and login. */
export function checkAccessRuleAlone(
  config: BrokerConfig,
  port: PortName,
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
  urls: { readonly [Name in PortName | 'metrics']?: string | undefined },
): { readonly [Name in PortName | 'metrics']?: string } {
  const names = ['admin', 'metrics', ...SERVICES.map(({ name }) => name)] as const
  const who = (name: (typeof names)[number]) =>
    whoMayUse(config, name === 'metrics' ? undefined : listenerOf(config, name))
  return Object.fromEntries(names.flatMap((name) => (urls[name] ? [[name, who(name)]] : [])))
}

/** Says in words who may use a port. `listener` is undefined for a port without security. */
export function whoMayUse(config: BrokerConfig, listener: ListenerConfig | undefined): string {
  const acls = listener !== undefined && hasAcls(config) ? ', by ACLs' : ''
  if (listener !== undefined && hasLogin(config, listener)) {
    return `${usesSasl(listener.securityProtocol) ? 'users' : 'holders of a certificate'}${acls}`
  }
  const isLocal = isLoopback(listener?.host ?? firstHost(config))
  return `anybody ${isLocal ? 'on this machine' : 'who reaches it'}${acls}`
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

function openToOthers(config: BrokerConfig, port: PortName, advice: string): OpenPort {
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

function hasAcls(config: BrokerConfig): boolean {
  return config.get('authorizer.class.name') !== ''
}

export function hasLogin(
  config: BrokerConfig,
  { name, securityProtocol }: ListenerConfig,
): boolean {
  if (securityProtocol !== 'SSL') return usesSasl(securityProtocol)
  return config.getFor(name, 'ssl.client.auth') === 'required'
}
