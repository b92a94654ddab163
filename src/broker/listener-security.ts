import type { BrokerConfig } from '../config/broker-config.ts'
import { ConfigError } from '../config/config-error.ts'
import { requireProtection } from '../config/ignored-protection.ts'
import { lenderOf, nodeListeners, usesSasl, usesTls } from '../config/listeners.ts'
import { servedListeners } from '../config/node-roles.ts'
import { quietLogger } from '../env/quiet-logger.ts'
import { ListenerTls } from '../security/listener-tls.ts'
import { credentialsOf } from '../security/node-login.ts'
import { ConnectionStringSasl } from '../security/sasl/connection-string.ts'
import { ListenerSasl, type ListenerSaslOptions } from '../security/sasl/listener-sasl.ts'
import { SCRAM_CODES } from '../security/sasl/scram.ts'
import type { SaslMechanisms } from '../security/sasl/session.ts'
import { scramKey } from './metadata/image.ts'
import { MetadataStore } from './metadata/metadata-store.ts'
import { type BrokerOptions, noFile } from './options.ts'

/** Throws `ConfigError` if the configuration alone shows that nobody could connect. */
export async function requireUsableListeners(options: BrokerOptions): Promise<void> {
  const { config, readFile = noFile } = options
  const { ofController, ofClients } = servedListeners(config)
  for (const { name, securityProtocol } of [...ofController, ...ofClients]) {
    if (usesSasl(securityProtocol)) requireUsableSasl(name, config, options)
    if (usesTls(securityProtocol)) await new ListenerTls(config, readFile, name).settings()
  }
}

function requireUsableSasl(listener: string, config: BrokerConfig, options: BrokerOptions): void {
  // Warnings are suppressed here, since the listeners log them when they open.
  const quiet = { ...options, env: { ...options.env, logger: quietLogger } }
  saslOf(listener, config, quiet, new MetadataStore(''))
}

/** Returns the SASL mechanisms of a listener. Throws `ConfigError`. */
export function saslOf(
  listener: string,
  config: BrokerConfig,
  options: BrokerOptions,
  metadata: MetadataStore,
  { onDisk, keySets }: Pick<ListenerSaslOptions, 'onDisk' | 'keySets'> = {},
): SaslMechanisms {
  const { env, connectionClock = env.clock, readFile = noFile } = options
  const lender = lenderOf(config, listener)
  if (lender !== undefined) {
    const { name, securityProtocol } = lender
    const users = usesSasl(securityProtocol)
      ? saslOf(name, config, options, metadata, { keySets })
      : undefined
    return new ConnectionStringSasl(users, connectionClock, env.random)
  }
  const sasl = new ListenerSasl({
    config,
    clock: connectionClock,
    random: env.random,
    logger: env.logger.child({ room: 'security' }),
    readFile,
    http: env.http,
    credentials: {
      credentialOf: (mechanism, user) =>
        metadata.current.scramCredentials.get(scramKey(SCRAM_CODES[mechanism], user)),
      saltSecret: () => metadata.current.brokers.values().next().value?.directoryIds[0],
      tokenOf: (tokenId) => metadata.current.delegationTokens.get(tokenId),
    },
    onDisk,
    keySets,
    listener,
  })
  if (sasl.unsupported.length > 0) {
    const fields = { listener, mechanisms: sasl.unsupported }
    env.logger.warn(fields, 'unsupported SASL mechanisms are not offered')
  }
  return sasl
}

/**
 * Returns the name of this node's SCRAM user if the cluster does not have its password. Its open
 * connections go on, so the fault would otherwise show only at some later restart.
 */
export function refusedNodeUser(
  { config, readFile = noFile }: BrokerOptions,
  mechanismsOf: (listener: string) => SaslMechanisms | undefined,
): string | undefined {
  const { ofBrokers, ofControllers } = nodeListeners(config)
  for (const [listener, mechanismKey] of [
    [ofControllers, 'sasl.mechanism.controller.protocol'],
    [ofBrokers, 'sasl.mechanism.inter.broker.protocol'],
  ] as const) {
    const sasl = listener && mechanismsOf(listener.name)
    if (!listener || !(sasl instanceof ListenerSasl)) continue
    try {
      const { mechanism, ...login } = credentialsOf({ config, readFile, listener, mechanismKey })
      if (mechanism !== 'PLAIN' && !sasl.accepts(mechanism, login)) return login.username
    } catch (error) {
      // The node then goes on with the login that it had.
      if (!(error instanceof ConfigError)) throw error
    }
  }
  return undefined
}

/**
 * Returns why the client listeners could not use the certificates or the logins of a configuration
 * in which these keys have changed, or undefined.
 */
export async function securityProblem(
  options: BrokerOptions,
  altered: BrokerConfig,
  keys: readonly string[],
): Promise<string | undefined> {
  const { config, readFile = noFile } = options
  const hasChanged = (prefix: string) => keys.some((key) => key.startsWith(prefix))
  const added = [...altered.brokerValues]
    .filter(([key, value]) => config.brokerValues.get(key) !== value)
    .map(([key, value]) => ({ key, value, source: `broker ${config.get('node.id')}` }))
  try {
    requireProtection(config, added)
    for (const { name, securityProtocol } of servedListeners(config).ofClients) {
      if (usesSasl(securityProtocol) && hasChanged('sasl.'))
        requireUsableSasl(name, altered, options)
      if (usesTls(securityProtocol) && hasChanged('ssl.'))
        await new ListenerTls(altered, readFile, name).settings()
    }
  } catch (error) {
    if (error instanceof ConfigError) return error.message
    throw error
  }
  return undefined
}
