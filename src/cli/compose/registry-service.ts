// Reads a service of a Schema Registry, with the code by which Ottla's image reads it.
import { resolve } from 'node:path'
import type { Standalone } from '../../launch/standalone.ts'
import { hostsIn } from './broker-service.ts'
import type { Container } from './container.ts'
import { LOOPBACK } from './host-ports.ts'
import type { Notes } from './notes.ts'
import { refusal } from './values.ts'

export type Registry = Omit<Standalone, 'failed'>

const PREFIX = 'SCHEMA_REGISTRY_'
/** The variables that lead to the cluster. Bitnami's image has the last one. */
const SERVERS = ['KAFKASTORE_BOOTSTRAP_SERVERS', 'KAFKASTORE_CONNECTION_URL', 'KAFKA_BROKERS']
/** The variables, after `PREFIX`, for the login at the cluster. */
const OF_LOGIN = /^KAFKASTORE_(SECURITY|SASL|SSL)_/

/** Returns the hosts at which a registry looks for its cluster. */
export function storeHostsOf({ variables }: Container): string[] {
  return SERVERS.flatMap((name) => hostsIn(variables.get(PREFIX + name)?.value ?? ''))
}

/** Returns a registry whose client has these properties. Rejects with `ConfigError`. */
export async function registryOf(
  client: ReadonlyMap<string, string>,
  variables: Readonly<Record<string, string>> = {},
  readFile?: (path: string) => Buffer,
) {
  const { registryOfVariables } = await import('../../launch/service-host.ts')
  const ofClient = [...client].map(([key, value]) => {
    return [`${PREFIX}KAFKASTORE_${key.toUpperCase().replaceAll('.', '_')}`, value]
  })
  return registryOfVariables({ ...variables, ...Object.fromEntries(ofClient) }, LOOPBACK, readFile)
}

/**
 * Returns the registry of a service, with the port that it has in its container. Rejects with
 * `ConfigError` and `UsageError`.
 */
export async function registryService(
  container: Container,
  client: ReadonlyMap<string, string>,
  notes: Notes,
): Promise<Registry> {
  const all = [...container.variables].map(([name, { value }]) => [name, value] as const)
  const isReplaced = (name: string) => SERVERS.includes(name) || OF_LOGIN.test(name)
  const own = all.filter(
    ([name]) => name.startsWith(PREFIX) && !isReplaced(name.slice(PREFIX.length)),
  )
  const read = (path: string) => Buffer.from(container.read(path, container.place))
  const { options, unused } = await registryOf(client, Object.fromEntries(own), read)
  const foreign = all.map(([name]) => name).filter((name) => !name.startsWith(PREFIX))
  notes.leaveOut('settings', ...unused.withoutEffect, ...unused.moot, ...foreign)
  const settings = options.settings.map((setting) => {
    if (!setting.key.endsWith('store.location')) return setting
    const path = container.hostPathOf(setting.value)
    if (path !== undefined) return { ...setting, value: resolve(path) }
    const cause = `${container.name}: ${setting.value} is not mounted from this machine`
    throw refusal(container.place, cause)
  })
  return { ...options, settings }
}
