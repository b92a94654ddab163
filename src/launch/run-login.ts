// The login that `ottla run` and the library give their tests, for the admin port and the registry.
// A user's own would not do: it may lack the rights, or have no password that is known here.
import { randomUUID } from 'node:crypto'
import { once } from '../base/once.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import type { Setting } from '../config/config-error.ts'
import type { UserPassword } from '../config/users.ts'
import { type ListenerSecurity, loginAmong } from '../http/listener-security.ts'
import { isGuarded, listenerOf } from './access-rule.ts'

const KEY = 'ottla.run.password'
const REQUIRED = 'ottla.run.login.required'
const LISTENER = 'ottla.schema.registry.listener'
/** The cluster has no such user. */
const USERNAME = 'ottla-run'
/** All nodes of a process have the same one, so that a test may call any of them. */
const ownPassword = once(() => randomUUID())

export function runLoginSettings(config: BrokerConfig, source: string): Setting[] {
  const isNeeded = isGuardedPort(config, 'admin') || isGuardedPort(config, 'registry')
  return isNeeded && !config.isSet(KEY) ? [{ key: KEY, value: ownPassword(), source }] : []
}

/** Returns undefined if the port needs no login. */
export function runLoginOf(
  config: BrokerConfig,
  port: 'admin' | 'registry',
): UserPassword | undefined {
  const password = config.get(KEY)
  return password && isGuardedPort(config, port) ? { username: USERNAME, password } : undefined
}

/** Returns the security of the registry's port, where that login may be the only one. */
export function ofRegistry(security: ListenerSecurity, config: BrokerConfig): ListenerSecurity {
  const logIn = isOnlyLogin(config) ? async () => undefined : security.logIn
  return withRunLogin({ ...security, logIn }, config)
}

/** Returns the security of a port that also takes that login. */
export function withRunLogin(security: ListenerSecurity, config: BrokerConfig): ListenerSecurity {
  const password = config.get(KEY)
  if (!password) return security
  const logIn = loginAmong(new Map([[USERNAME, password]]))
  return { ...security, logIn: async (given) => (await logIn(given)) ?? security.logIn(given) }
}

/** Returns the settings that give an added broker a registry which is no more open than the run's. */
export function registryAccessLike(run: BrokerConfig): Record<string, string> {
  if (listenerOf(run, 'registry') === undefined) return { [LISTENER]: 'none' }
  return isGuardedPort(run, 'registry') || isGuardedPort(run, 'admin') ? { [REQUIRED]: 'true' } : {}
}

/** Reports whether that login must guard the registry, since its listener does not. */
function isOnlyLogin(config: BrokerConfig): boolean {
  return config.get(REQUIRED) && !config.get(LISTENER) && !hasGuardedListener(config, 'registry')
}

function isGuardedPort(config: BrokerConfig, port: 'admin' | 'registry'): boolean {
  return hasGuardedListener(config, port) || (port === 'registry' && isOnlyLogin(config))
}

function hasGuardedListener(config: BrokerConfig, port: 'admin' | 'registry'): boolean {
  const listener = listenerOf(config, port)
  return listener !== undefined && isGuarded(config, listener)
}
