import { errorText } from '../base/error-text.ts'
import { hostPort } from '../base/host-port.ts'
import { BrokerConfig } from '../config/broker-config.ts'
import { CONTROLLER_PORT_DISTANCE } from '../config/cluster-nodes.ts'
import { ConfigError, type Setting } from '../config/config-error.ts'
import { withProvidedValues } from '../config/config-providers.ts'
import { environmentSettings, type TopicToCreate, type Variables } from '../config/environment.ts'
import {
  listenersOf,
  moveAdvertised,
  moveListener,
  nodeListeners,
  usesSasl,
} from '../config/listeners.ts'
import { PropertiesError } from '../config/properties.ts'
import { commandLineSetting, fileSettings, unquote, withOldNames } from '../config/settings.ts'
import { type UserPassword, userSettings } from '../config/users.ts'
import { splitList } from '../config/value.ts'
import type { UnusedVariables } from '../config/variable-names.ts'
import { serviceSettings, servicesNamed } from '../launch/service-settings.ts'
import { LOG_LEVELS, type LogLevel, type ServeOptions } from './options.ts'
import { UsageError } from './usage-error.ts'

export interface LoadedConfig {
  readonly config: BrokerConfig
  readonly logLevel: LogLevel
  /** The topics to create, from KAFKA_CREATE_TOPICS and --topic. */
  readonly topics: readonly TopicToCreate[]
  readonly unused: UnusedVariables
  /** The file of --init or OTTLA_INIT. */
  readonly initFile: string | undefined
}

/** PEM texts for --tls. */
export interface OwnCertificate {
  readonly privateKey: string
  readonly certificate: string
}

/**
 * Loads the configuration. Precedence, from lowest to highest: default, files, environment, command
 * line. With `ownCertificate`, all listeners use TLS. Throws errors with one-line messages.
 */
export function loadConfig(
  options: ServeOptions,
  variables: Variables,
  readFile: (path: string) => string,
  ownCertificate?: OwnCertificate,
  /** Settings received from the cluster that this node joins, or left by a restore. */
  membership: readonly Setting[] = [],
  /** The variables that count as settings. A config provider may still read any of `variables`. */
  settingVariables: Variables = variables,
): LoadedConfig {
  const files = options.configFiles.map((path) => readConfigFile(path, readFile))
  const environment = environmentSettings(settingVariables, readFile)
  const written = [...files.flat(), ...environment.settings, ...commandLineSettings(options)]
  const layers: Setting[][] = [
    [...joiningSettings(options), ...membership, ...enablingSettings(options, variables)],
    withOldNames(withProvidedValues(written, variables, readFile)),
  ]
  layers.unshift(environment.forListeners(() => new BrokerConfig(...layers)))
  const unused = environment.unused()
  if (options.users.length > 0) layers.push(authenticatedListeners(new BrokerConfig(...layers)))
  if (ownCertificate !== undefined) {
    layers.push(encryptedListeners(new BrokerConfig(...layers), ownCertificate))
  }
  const config = new BrokerConfig(...layers)
  const fromEnvironment = LOG_LEVELS.find((level) => level === environment.logLevel)
  const logLevel = options.logLevel ?? fromEnvironment ?? 'info'
  const topics = [...environment.topics, ...options.topics]
  const initFile = options.initFile ?? (unquote(settingVariables['OTTLA_INIT'] ?? '') || undefined)
  const loaded = { config, logLevel, topics, unused, initFile }
  if (options.host === undefined && options.port === undefined) return loaded
  const listeners = moveListener(config, options.host, options.port)
  const source = options.host === undefined ? '--port' : '--host'
  const moved: Setting[] = [{ key: 'listeners', value: listeners, source }]
  const advertised = options.port === undefined ? undefined : moveAdvertised(config, options.port)
  if (advertised !== undefined) {
    moved.push({ key: 'advertised.listeners', value: advertised, source: '--port' })
  }
  return { ...loaded, config: new BrokerConfig(...layers, moved) }
}

/** Returns a configuration with further users, which has the effect of --user. */
export function withLogins(
  config: BrokerConfig,
  users: readonly UserPassword[],
  source: string,
): BrokerConfig {
  const keepsMechanisms = config.sourceOf('sasl.enabled.mechanisms') === '--set'
  const added = userSettings(users, source).filter(
    ({ key }) => key !== 'sasl.enabled.mechanisms' || !keepsMechanisms,
  )
  const { settings, notices } = config
  return new BrokerConfig(settings, notices.unknown, added, authenticatedListeners(config, source))
}

const CLIENT_PORT = 9092

/**
 * Returns the settings for --with and OTTLA_WITH. With --port 0 the services get free ports too, so
 * that several brokers can run side by side. A port from any other source takes precedence.
 */
function enablingSettings(options: ServeOptions, variables: Variables): Setting[] {
  const sources = [
    ['environment variable OTTLA_WITH', splitList(unquote(variables['OTTLA_WITH'] ?? ''))],
    ['--with', options.services],
  ] as const
  return sources.flatMap(([source, names]) =>
    serviceSettings(
      servicesNamed(names, source),
      ({ usualPort }) => (options.port === 0 ? 0 : usualPort),
      source,
    ),
  )
}

/** Returns the settings for --join. All other sources take precedence. */
function joiningSettings({ join, voter, host, port = CLIENT_PORT }: ServeOptions): Setting[] {
  if (join.length === 0) return []
  const settings: Record<string, string> = {
    'process.roles': voter ? 'broker,controller' : 'broker',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.bootstrap.servers': join.join(','),
  }
  if (voter) {
    const place = host ?? '127.0.0.1'
    settings['listeners'] = [
      `PLAINTEXT://${hostPort(place, port)}`,
      `CONTROLLER://${hostPort(place, port + CONTROLLER_PORT_DISTANCE)}`,
    ].join(',')
    settings['controller.quorum.auto.join.enable'] = 'true'
  }
  return Object.entries(settings).map(([key, value]) => ({ key, value, source: '--join' }))
}

/**
 * Enables SASL on the client listeners. Internal listeners are excluded, since other nodes are not
 * among the users.
 */
function authenticatedListeners(config: BrokerConfig, source = '--user'): Setting[] {
  const protocols = listenersOf(config).map(({ name, securityProtocol, internal }) => {
    const kept = internal || usesSasl(securityProtocol)
    return `${name}:${kept ? securityProtocol : `SASL_${securityProtocol}`}`
  })
  // A broker has no listener for controllers, but needs the protocol of theirs.
  const { ofControllers } = nodeListeners(config)
  if (
    ofControllers !== undefined &&
    !listenersOf(config).some(({ isController }) => isController)
  ) {
    protocols.push(`${ofControllers.name}:${ofControllers.securityProtocol}`)
  }
  return [{ key: 'listener.security.protocol.map', value: protocols.join(','), source }]
}

function encryptedListeners(config: BrokerConfig, own: OwnCertificate): Setting[] {
  const source = '--tls'
  const protocols = listenersOf(config).map(({ name, securityProtocol }) => {
    return `${name}:${usesSasl(securityProtocol) ? 'SASL_SSL' : 'SSL'}`
  })
  return [
    { key: 'listener.security.protocol.map', value: protocols.join(','), source },
    { key: 'ssl.keystore.key', value: own.privateKey, source },
    { key: 'ssl.keystore.certificate.chain', value: own.certificate, source },
  ]
}

function commandLineSettings(options: ServeOptions): Setting[] {
  // --set takes precedence over the mechanisms of --user.
  const users = options.users.length === 0 ? [] : userSettings(options.users, '--user')
  const overrides = options.overrides.map(overrideSetting)
  const settings = [...users, ...overrides, ...options.set.map((text) => commandLineSetting(text))]
  if (options.memory) settings.push({ key: 'ottla.storage', value: 'memory', source: '--memory' })
  if (options.dataDir !== undefined) {
    // log.dirs is a list, so a comma would split the path.
    if (options.dataDir.includes(',')) {
      throw new ConfigError('log.dirs', options.dataDir, 'contains a comma', '--data-dir')
    }
    settings.push({ key: 'log.dirs', value: options.dataDir, source: '--data-dir' })
  }
  return settings
}

function overrideSetting(text: string): Setting {
  const equals = text.indexOf('=')
  if (equals < 1) throw new UsageError(`--override must be KEY=VALUE, not "${text}"`)
  return { key: text.slice(0, equals), value: text.slice(equals + 1), source: '--override' }
}

export function readConfigFile(path: string, readFile: (path: string) => string): Setting[] {
  let text: string
  try {
    text = readFile(path)
  } catch (error) {
    const why = errorText(error)
    throw new UsageError(`cannot read the configuration file ${path}: ${why}`)
  }
  try {
    return fileSettings(text, path)
  } catch (error) {
    if (!(error instanceof PropertiesError)) throw error
    throw new UsageError(`${path} ${error.message}`)
  }
}
