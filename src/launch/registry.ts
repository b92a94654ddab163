import { errorText } from '../base/error-text.ts'
import type { Broker } from '../broker/broker.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { ConfigError } from '../config/config-error.ts'
import { type ListenerConfig, listenersOf, nodeListeners, usesTls } from '../config/listeners.ts'
import { parseProperties } from '../config/properties.ts'
import type { Logger, TlsServerSettings } from '../env/env.ts'
import { NodeClock } from '../env/node/clock.ts'
import { readConfigFile } from '../env/node/config-file.ts'
import { NodeRandom } from '../env/node/random.ts'
import { Operation, ResourceType } from '../security/acls/acl.ts'
import { CertificatePrincipals } from '../security/certificate-principals.ts'
import { user } from '../security/principal.ts'
import { HttpLogin } from '../security/sasl/http-login.ts'
import type { RegistryAccess, RegistryPort } from '../services/registry/registry-port.ts'

/** Opens the schema registry, if it is enabled. Imports it only then. */
export async function registryFor(
  config: BrokerConfig,
  broker: Broker,
  logger: Logger,
): Promise<RegistryPort | undefined> {
  const port = config.get('ottla.schema.registry.port')
  if (port === null) return undefined
  // It finds other brokers as this one does. In a container, their addresses for clients may lead
  // to the container itself.
  const { ofBrokers } = nodeListeners(config)
  const { listeners } = broker
  const inner = listeners.find(({ name }) => name === ofBrokers?.name)
  const outer = protectingListener(config)
  const first = outer ?? listeners[0]
  if (first === undefined || inner === undefined) return undefined
  const client = clientProperties(
    config.get('ottla.schema.registry.properties'),
    config.sourceOf('ottla.schema.registry.properties'),
  )
  const { RegistryPort } = await import('../services/registry/index.ts')
  const brokerId = config.get('node.id')
  const options = { host: first.host, port, broker: inner, brokerId, client, logger }
  try {
    if (outer === undefined) return await RegistryPort.open(options)
    const access = accessThrough(outer, config, broker)
    const open = (tls?: TlsServerSettings) => RegistryPort.open({ ...options, access, tls })
    return usesTls(outer.securityProtocol)
      ? await broker.openWithTlsOf(outer.name, open)
      : await open()
  } catch (error) {
    // The registry is a bundle of its own, whose classes of errors are others than those here.
    const isForUsers =
      error instanceof Error && /^(NetworkError|ClientSettingsError|TlsError)$/.test(error.name)
    if (!isForUsers) throw error
    const key = 'ottla.schema.registry.port'
    const reason = `cannot be used: ${error.message}`
    throw new ConfigError(key, String(port), reason, config.sourceOf(key))
  }
}

function protectingListener(config: BrokerConfig): ListenerConfig | undefined {
  const key = 'ottla.schema.registry.listener'
  const name = config.get(key)
  if (name === null) return undefined
  const found = listenersOf(config).find(
    (each) => each.name === name.toUpperCase() && !each.isController,
  )
  if (found !== undefined) return found
  throw new ConfigError(key, name, 'is not a listener for clients', config.sourceOf(key))
}

/**
 * Clients of the registry may do with schemas what they may do with the topic `_schemas` through
 * this listener.
 */
function accessThrough(
  { name, securityProtocol }: ListenerConfig,
  config: BrokerConfig,
  broker: Broker,
): RegistryAccess {
  const login = new HttpLogin(new NodeClock(), new NodeRandom())
  const certificates = new CertificatePrincipals(config, name)
  return async (client, isChange) => {
    const { certificate, remoteAddress } = client
    const sasl = broker.saslOf(name)
    const userName = sasl && (await login.userOf(client, sasl))
    if (sasl !== undefined && userName === undefined) return 'unknown'
    const principal =
      userName === undefined
        ? certificates.principalOf(securityProtocol === 'SSL' ? certificate : undefined)
        : user(userName)
    if (principal === undefined) return 'unknown'
    const { authorizer, metadata } = broker.context
    const operation = isChange ? Operation.WRITE : Operation.READ
    const isAllowed = authorizer
      ?.accessOf({ principal, remoteAddress }, metadata.current.acls)
      .may(operation, ResourceType.TOPIC, '_schemas')
    return isAllowed === false ? 'forbidden' : 'allowed'
  }
}

function clientProperties(path: string | null, source: string): ReadonlyMap<string, string> {
  if (path === null) return new Map()
  try {
    const properties = parseProperties(readConfigFile(path).toString('utf8'))
    return new Map(properties.map(({ key, value }) => [key, value]))
  } catch (error) {
    throw new ConfigError(
      'ottla.schema.registry.properties',
      path,
      `cannot be read: ${errorText(error)}`,
      source,
    )
  }
}
