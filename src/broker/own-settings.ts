import { pbkdf2Sync } from 'node:crypto'
import { HIDDEN } from '../base/secrets.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import {
  isClusterWide,
  JAAS_USERS,
  type NodeSettings,
  settingsOfConfig,
} from '../config/cluster/node-settings.ts'
import { ConfigError } from '../config/config-error.ts'
import { isBrokerKey } from '../config/keys.ts'
import { listenersOf, usesSasl } from '../config/listeners.ts'
import { splitList } from '../config/value.ts'
import type { ReadFile } from '../security/listener-tls.ts'
import { jaasPasswords } from '../security/sasl/configured-jaas.ts'

/** A digest is as hard to guess from as the SCRAM credentials that every node can read. */
const DIGEST_ITERATIONS = 4096

/** Returns this node's settings. Its secrets have digests, which only other nodes may see. */
export function ownSettings(
  config: BrokerConfig,
  clusterId: string,
  readFile: ReadFile,
): NodeSettings {
  const settings = settingsOfConfig(config)
  const [values, given] = [new Map(settings.values), new Map(settings.given)]
  const addDigest = (key: string, parts: readonly string[]) => {
    const text = [...new Set(parts)].sort().join()
    const digest = pbkdf2Sync(text, `${clusterId} ${key}`, DIGEST_ITERATIONS, 16, 'sha256')
    values.set(key, `${HIDDEN}${digest.toString('hex')}`)
    given.set(key, HIDDEN)
  }
  for (const [key, value] of settings.values) {
    const secret = value === HIDDEN && isBrokerKey(key) && config.get(key)
    if (secret === '') for (const map of [values, given]) map.delete(key)
    else if (typeof secret === 'string' && isClusterWide(key)) addDigest(key, splitList(secret))
  }
  const users = jaasUsers(config, readFile)
  if (users?.length === 0) values.set(JAAS_USERS, '')
  else if (users !== undefined) addDigest(JAAS_USERS, users)
  return { ...settings, values, given }
}

/** Returns the logins that JAAS gives clients, or undefined if its file can no longer be read. */
function jaasUsers(config: BrokerConfig, readFile: ReadFile): string[] | undefined {
  try {
    return listenersOf(config)
      .filter((each) => !each.internal && !each.lender && usesSasl(each.securityProtocol))
      .flatMap(({ name: listener }) => [...jaasPasswords({ config, readFile, listener })])
      .map((login) => JSON.stringify(login))
  } catch (error) {
    if (error instanceof ConfigError) return undefined
    throw error
  }
}
