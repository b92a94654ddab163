// Turns flags, files and variables into the description of a cluster.
import { errorText } from '../base/error-text.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import type { Setting } from '../config/config-error.ts'
import { withProvidedValues } from '../config/config-providers.ts'
import { environmentSettings, type Variables } from '../config/environment.ts'
import { lenientText, type ReadText } from '../config/file-text.ts'
import { PropertiesError } from '../config/properties.ts'
import {
  fileSettings,
  flagSetting,
  optionSetting,
  unquote,
  withOldNames,
} from '../config/settings.ts'
import { userSettings } from '../config/users.ts'
import { splitList } from '../config/value.ts'
import type { UnusedVariables } from '../config/variable-names.ts'
import { type ClusterSpec, ENTRIES } from '../launch/cluster-spec.ts'
import { joiningSettings } from '../launch/joining.ts'
import { singleConfig } from '../launch/node-settings.ts'
import { servicesNamed } from '../launch/service-settings.ts'
import { LOG_LEVELS, type LogLevel, type StartFlags } from './options.ts'
import { UsageError } from './usage-error.ts'

export interface Described {
  /** The description, still without a certificate and without what the init file adds. */
  readonly spec: ClusterSpec
  readonly logLevel: LogLevel
  /** The file of --init or OTTLA_INIT. */
  readonly initFile: string | undefined
  /** Returns the variables that have had no effect on the nodes that were planned. */
  readonly unused: () => UnusedVariables
}

/**
 * Describes the cluster of a command. Precedence, from lowest to highest: default, files,
 * environment, command line. Throws errors with one-line messages.
 */
export function describeCluster(
  flags: StartFlags,
  variables: Variables,
  readFile: ReadText,
  /** The variables that count as settings. A config provider may still read any of `variables`. */
  settingVariables: Variables = variables,
): Described {
  const files = flags.configFiles.map((path) => readConfigFile(path, readFile))
  const environment = environmentSettings(settingVariables, readFile)
  const written = [...files.flat(), ...environment.settings, ...commandLineSettings(flags)]
  const named = [
    ['environment variable OTTLA_WITH', splitList(unquote(settingVariables['OTTLA_WITH'] ?? ''))],
    ['--with', flags.services],
  ] as const
  const spec: ClusterSpec = {
    entry: ENTRIES[flags.command],
    nodes: flags.nodeCount ?? 1,
    host: flags.host,
    port: flags.port,
    racks: flags.racks,
    dataDir: flags.dataDir,
    isInMemory: flags.memory,
    certificate: undefined,
    hasUsers: flags.users.length > 0,
    services: named.flatMap(([source, names]) =>
      servicesNamed(names, source).map((service) => ({ service, source })),
    ),
    fallbacks: environment.forListeners,
    defaults: joiningSettings(flags),
    hasAdminPort: flags.adminPort !== undefined,
    settings: withOldNames(withProvidedValues(written, variables, readFile)),
    topics: [...environment.topics, ...flags.topics],
    init: undefined,
  }
  const fromEnvironment = LOG_LEVELS.find((level) => level === environment.logLevel)
  const logLevel = flags.logLevel ?? fromEnvironment ?? 'info'
  const initFile = flags.initFile ?? (unquote(settingVariables['OTTLA_INIT'] ?? '') || undefined)
  return { spec, logLevel, initFile, unused: environment.unused }
}

export interface LoadedConfig extends Omit<Described, 'unused'> {
  readonly config: BrokerConfig
  readonly unused: UnusedVariables
}

/** Returns the configuration that `ottla serve` would have, over `defaults`, to look at it. */
export function loadConfig(
  flags: StartFlags,
  variables: Variables,
  readFile: ReadText,
  defaults: readonly Setting[] = [],
): LoadedConfig {
  const described = describeCluster(flags, variables, readFile)
  const config = singleConfig(described.spec, defaults)
  return { ...described, config, unused: described.unused() }
}

function commandLineSettings({ users, overrides, optionSettings, set }: StartFlags): Setting[] {
  // --set takes precedence over the mechanisms of --user.
  return [
    ...(users.length === 0 ? [] : userSettings(users, '--user')),
    ...overrides.map(overrideSetting),
    ...optionSettings.map(optionSetting),
    ...set.map(flagSetting),
  ]
}

function overrideSetting(text: string): Setting {
  const equals = text.indexOf('=')
  if (equals < 1) throw new UsageError(`--override must be KEY=VALUE, not "${text}"`)
  return { key: text.slice(0, equals), value: text.slice(equals + 1), source: '--override' }
}

function readConfigFile(path: string, readFile: ReadText): Setting[] {
  let text: string
  try {
    text = readFile(path, lenientText)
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
