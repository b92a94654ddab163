// Reads a service of a Kafka image, with the code by which Ottla's own image reads it.
import { posix } from 'node:path'
import { errorText } from '../../base/error-text.ts'
import { topicsWithReplicas } from '../../config/create-topics.ts'
import { type LoadedConfig, loadConfig } from '../load-config.ts'
import type { StartFlags } from '../options.ts'
import { parseServe } from '../parse-serve.ts'
import { UsageError } from '../usage-error.ts'
import type { BrokerService } from './broker-service.ts'
import type { Container } from './container.ts'
import { type Notes, variableOf } from './notes.ts'
import { serverStart } from './service-kinds.ts'
import { valuesAfter } from './setup-commands.ts'
import { UNKNOWN } from './shell-words.ts'
import { refusal } from './values.ts'

type Variables = Record<string, string>

interface ImageDefaults {
  readonly variables?: Variables
  readonly registryPorts?: readonly number[]
  readonly proxyPorts?: readonly number[]
}

/** What images have without being told, where Ottla's image has something else. */
const DEFAULTS: ReadonlyMap<string, ImageDefaults> = new Map<string, ImageDefaults>([
  [
    'confluent-local',
    {
      variables: {
        KAFKA_LISTENERS: 'PLAINTEXT://:29092,CONTROLLER://:29093,PLAINTEXT_HOST://:9092',
        KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
      },
      proxyPorts: [8082],
    },
  ],
  ['fast-data-dev', { registryPorts: [8081], proxyPorts: [8082] }],
])
/** The variables of Debezium's image and of similar ones, and the usual names for them. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['NODE_ID', 'KAFKA_NODE_ID'],
  ['BROKER_ID', 'KAFKA_BROKER_ID'],
  ['NODE_ROLE', 'KAFKA_PROCESS_ROLES'],
  ['ZOOKEEPER_CONNECT', 'KAFKA_ZOOKEEPER_CONNECT'],
  ['ADVERTISED_HOST_NAME', 'KAFKA_ADVERTISED_HOST_NAME'],
  ['ADVERTISED_PORT', 'KAFKA_ADVERTISED_PORT'],
  ['CREATE_TOPICS', 'KAFKA_CREATE_TOPICS'],
])
/** The files that the images read their settings from. A later one overrides an earlier one. */
const CONFIG_FILES = [
  ...['/etc/kafka/kafka.properties', '/kafka/config/server.properties'],
  ...['/opt/kafka/config/server.properties', '/opt/kafka/config/kraft/server.properties'],
  ...['/mnt/shared/config/server.properties', '/opt/bitnami/kafka/config/server.properties'],
  '/bitnami/kafka/config/server.properties',
]
const ZOOKEEPER = /^KAFKA_(CFG_)?ZOOKEEPER_CONNECT$/
/** Kafka's sample files for KRaft name the controller's listener like this. */
const SAMPLE = [{ key: 'controller.listener.names', value: 'CONTROLLER', source: 'default' }]
/** ZooKeeper numbers the brokers without an id from this one on. */
const FIRST_GENERATED_ID = 1001

/** Throws `ConfigError` and `UsageError`. */
export function kafkaService(container: Container, notes: Notes): BrokerService {
  const defaults = container.images
    .map((image) => DEFAULTS.get(posix.basename(image)))
    .find(Boolean)
  const variables = { ...defaults?.variables, ...variablesOf(container, notes) }
  const read = (path: string) => {
    try {
      return container.read(path, '')
    } catch (error) {
      throw new Error(errorText(error).replace(/^: (cannot read )?/, ''))
    }
  }
  const options = optionsOf(container)
  const loaded = loadConfig(options, variables, read, SAMPLE)
  const { config } = loaded
  notes.leaveOut('settings', ...unusedNames(container, loaded))
  const zooKeeper = config.isSet('process.roles')
    ? undefined
    : (Object.entries(variables).find(([name]) => ZOOKEEPER.test(name))?.[1] ??
      config.notices.unknown.find(({ key }) => key === 'zookeeper.connect')?.value)
  const { KAFKA_CREATE_TOPICS: list = '', KAFKA_CREATE_TOPICS_SEPARATOR: separator } = variables
  return {
    container,
    config,
    firstId: zooKeeper === undefined ? 1 : FIRST_GENERATED_ID,
    seeds: [],
    zooKeeper,
    registryPorts: defaults?.registryPorts ?? [],
    proxyPorts: defaults?.proxyPorts ?? [],
    topics: [
      ...topicsWithReplicas(list, separator),
      ...loaded.spec.topics.map((topic) => ({ replicationFactor: -1, ...topic })),
    ],
    users: [],
    initFile: initFileOf(container, options.initFile ?? variables['OTTLA_INIT']),
  }
}

function initFileOf(container: Container, path: string | undefined): string | undefined {
  const onHost = path && container.hostPathOf(path)
  if (path === undefined || onHost) return onHost
  throw refusal(container.place, `${container.name}: ${path} is not mounted from this machine`)
}

/** Returns the variables as the image's scripts would pass them to the broker. */
function variablesOf(container: Container, notes: Notes): Variables {
  const given = [...container.variables].map(([name, { value }]) => [name, value] as const)
  const aliased = given.flatMap(([name, value]) => {
    const usual = ALIASES.get(name)
    const isCombined = name === 'NODE_ROLE' && value === 'combined'
    return usual === undefined ? [] : [[usual, isCombined ? 'broker,controller' : value] as const]
  })
  const exported = [...container.shell.assigned].filter(([name]) => name.startsWith('KAFKA_'))
  const variables: Variables = {}
  for (const [name, written] of [...aliased, ...given, ...exported]) {
    const value = withLocalHosts(written)
    if (value.includes(UNKNOWN)) notes.leaveOut('settings', name)
    else if (value !== '' || name.endsWith('_ALGORITHM')) variables[name] = value
  }
  return variables
}

/** Puts localhost, and any port, in place of those that only a command would find. */
function withLocalHosts(text: string): string {
  return text
    .replaceAll('_{HOSTNAME_COMMAND}', 'localhost')
    .replaceAll('_{PORT_COMMAND}', '0')
    .replaceAll(`://${UNKNOWN}:`, '://localhost:')
}

/** Returns the files and the options that the command of the service gives the broker. */
function optionsOf(container: Container): StartFlags {
  const start = serverStart(container)
  if (start === undefined) {
    const configFiles = CONFIG_FILES.filter((path) => container.has(path))
    const own = ownOptions(container)
    return { ...own, configFiles: [...configFiles, ...own.configFiles] }
  }
  const overrides = valuesAfter(start.words, '--override').map(withLocalHosts)
  const unknown = overrides.find((text) => text.includes(UNKNOWN) || !text.includes('='))
  if (unknown !== undefined) {
    const [key = ''] = unknown.replaceAll(UNKNOWN, '…').split('=')
    throw refusal(start.place, `${container.name}: cannot read the value of --override ${key}`)
  }
  const file = start.words.slice(1).find((word) => word !== '-daemon') ?? ''
  const paths = [file, posix.resolve('/opt/kafka', file)].filter((path) => container.has(path))
  return { ...parseServe([]), configFiles: paths.slice(0, 1), overrides }
}

/** Returns the options of `ottla serve`, which Ottla's image takes as its command. */
function ownOptions({ commands, images, name }: Container): StartFlags {
  const isOurs = images.some((image) => posix.basename(image) === 'ottla')
  const [command] = isOurs ? commands : []
  const first = command?.words.findIndex((word) => word.startsWith('-')) ?? -1
  if (command === undefined || first === -1) return parseServe([])
  try {
    const options = parseServe(command.words.slice(first))
    if (options.tls) throw new UsageError('--tls is not supported; mount a key store')
    return options
  } catch (error) {
    throw error instanceof UsageError ? refusal(command.place, `${name}: ${error.message}`) : error
  }
}

/** Returns the variables and keys that have no effect on a broker. */
function unusedNames({ variables }: Container, { config, unused }: LoadedConfig): string[] {
  const used = new Set(config.settings.map(({ source }) => variableOf(source)))
  const foreign = [...variables.keys()].filter(
    (name) =>
      !name.startsWith('KAFKA_') && !ALIASES.has(name) && name !== 'OTTLA_INIT' && !used.has(name),
  )
  const unknown = config.notices.unknown.map(({ key, source }) => variableOf(source) ?? key)
  return [...unused.withoutEffect, ...unused.moot, ...foreign, ...unknown].filter(
    (name) => !ZOOKEEPER.test(name) && name !== 'zookeeper.connect',
  )
}
