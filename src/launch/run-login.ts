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

/** Returns the security of a port that also takes that login. */
export function withRunLogin(security: ListenerSecurity, config: BrokerConfig): ListenerSecurity {
  const password = config.get(KEY)
  if (!password) return security
  const logIn = loginAmong(new Map([[USERNAME, password]]))
  return { ...security, logIn: async (given) => (await logIn(given)) ?? security.logIn(given) }
}

function isGuardedPort(config: BrokerConfig, port: 'admin' | 'registry'): boolean {
  const listener = listenerOf(config, port)
  return listener !== undefined && isGuarded(config, listener)
}
