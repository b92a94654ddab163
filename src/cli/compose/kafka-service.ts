// Reads a service of a Kafka image, with the code by which Ottla's own image reads it.
import { posix } from 'node:path'
import { errorText } from '../../base/error-text.ts'
import { topicsWithReplicas } from '../../config/create-topics.ts'
import type { ReadText } from '../../config/file-text.ts'
import { guardsOf } from '../../config/service-variables.ts'
import { type LoadedConfig, loadConfig } from '../load-config.ts'
import type { StartFlags } from '../options.ts'
import { parseServe } from '../parse-serve.ts'
import { UsageError } from '../usage-error.ts'
import type { BrokerService } from './broker-service.ts'
import type { Container } from './container.ts'
import { ALIASES, type Image, ignoredNames, imageOf, type Variables } from './images.ts'
import { type Notes, variableOf } from './notes.ts'
import { serverStart } from './service-kinds.ts'
import { valuesAfter } from './setup-commands.ts'
import { UNKNOWN } from './shell/script.ts'
import { refusal } from './values.ts'

/** The files that an unknown image may read its settings from. A later one overrides an earlier one. */
const CONFIG_FILES = [
  ...['/etc/kafka/kafka.properties', '/kafka/config/server.properties'],
  ...['/opt/kafka/config/server.properties', '/opt/kafka/config/kraft/server.properties'],
  ...['/mnt/shared/config/server.properties', '/opt/bitnami/kafka/config/server.properties'],
  '/bitnami/kafka/config/server.properties',
]
const ZOOKEEPER = /^KAFKA_(CFG_)?ZOOKEEPER_CONNECT$/
const MODE = /^KAFKA_(CFG_)?(PROCESS_ROLES|ZOOKEEPER_CONNECT)$/
/** Kafka's sample files for KRaft name the controller's listener like this. */
const SAMPLE = [{ key: 'controller.listener.names', value: 'CONTROLLER', source: 'default' }]
/** ZooKeeper numbers the brokers without an id from this one on. */
const FIRST_GENERATED_ID = 1001

/**
 * With `isLenient`, the variables and files that the image ignores count too. Throws `ConfigError`
 * and `UsageError`.
 */
export function kafkaService(
  container: Container,
  notes: Notes,
  isLenient: boolean,
): BrokerService {
  const image = imageOf(container)
  const given = variablesOf(container, notes)
  const { kept, files } = keptBy(image, given, container, notes, isLenient)
  const defaults = image.defaults?.(kept, container) ?? {}
  if ('KAFKA_CLIENT_PASSWORDS' in defaults) {
    notes.list('with the default login of their image', container.name)
  }
  const variables = { ...defaults, ...withUsualNames(kept) }
  const read: ReadText = (path, decode) => {
    try {
      return container.read(path, '', decode)
    } catch (error) {
      throw new Error(errorText(error).replace(/^: (cannot read )?/, ''))
    }
  }
  const options = optionsOf(container, files, notes)
  const loaded = loadConfig(options, variables, read, SAMPLE)
  const { config } = loaded
  const isKept = (name: string) => name in kept || !(name in given || name in defaults)
  notes.leaveOut('settings', ...unusedNames(container, loaded).filter(isKept))
  const zooKeeper = config.isSet('process.roles')
    ? undefined
    : (Object.entries(variables).find(([name]) => ZOOKEEPER.test(name))?.[1] ??
      config.notices.unknown.find(({ key }) => key === 'zookeeper.connect')?.value ??
      (config.isSet('node.id') ? image.zooKeeper?.(given) : undefined))
  const { KAFKA_CREATE_TOPICS: list = '', KAFKA_CREATE_TOPICS_SEPARATOR: separator } = variables
  const unguarded = (portKey: Parameters<typeof guardsOf>[0], ports: readonly number[] = []) => {
    const [guard] = guardsOf(portKey, given)
    if (guard === undefined || ports.length === 0) return ports
    const { place } = container.variables.get(guard.name) ?? container
    notes.warn(place, `the service on port ${ports} is left out: it needs TLS or a login`)
    return []
  }
  return {
    container,
    config,
    firstId: zooKeeper === undefined ? 1 : FIRST_GENERATED_ID,
    seeds: [],
    zooKeeper,
    registryPorts: unguarded('ottla.schema.registry.port', image.registryPorts),
    proxyPorts: unguarded('ottla.http.port', image.proxyPorts),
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

/** Returns the variables that the entry script of the image gets. */
function variablesOf(container: Container, notes: Notes): Variables {
  const given = [...container.variables].map(([name, { value }]) => [name, value] as const)
  const exported = [...container.shell.assigned].filter(([name]) => name.startsWith('KAFKA_'))
  const variables: Record<string, string> = {}
  for (const [name, written] of [...given, ...exported]) {
    const value = withLocalHosts(written)
    if (value.includes(UNKNOWN)) notes.leaveOut('settings', name)
    else if (value !== '' || name.endsWith('_ALGORITHM')) variables[name] = value
  }
  return variables
}

/** Returns the variables and the files of settings that count, and names the others. */
function keptBy(
  image: Image,
  given: Variables,
  container: Container,
  notes: Notes,
  isLenient: boolean,
): { readonly kept: Variables; readonly files: readonly string[] } {
  const { name, place, commandLine } = container
  const present = (paths: readonly string[]) => paths.filter((path) => container.has(path))
  // A command of the service may copy or write any of the files.
  const usual = present(commandLine.length > 0 ? CONFIG_FILES : [])
  const files = [...usual, ...present(image.configFiles ?? CONFIG_FILES)]
  const unread = present(CONFIG_FILES).filter((path) => !files.includes(path))
  const ignored = new Set(ignoredNames(image, given, container))
  const kept = Object.fromEntries(Object.entries(given).filter(([it]) => !ignored.has(it)))
  const line = commandLine.join(' ')
  const named = [...[...ignored].filter((it) => !line.includes(it)), ...unread]
  const hasMode = (names: readonly string[]) => names.some((it) => MODE.test(it))
  const wouldStop =
    image.needsMode && files.length === 0 && hasMode([...ignored]) && !hasMode(Object.keys(kept))
  if (named.length === 0 || !(isLenient || wouldStop)) {
    notes.list('without effect, as in their images', ...named)
    return { kept, files }
  }
  const cause = 'the file cannot start as it is written'
  notes.warn(place, `${cause}, so ${name} gets what its image ignores: ${named.join(', ')}`)
  return { kept: given, files: [...unread, ...files] }
}

function withUsualNames(variables: Variables): Variables {
  const aliased = Object.entries(variables).flatMap(([name, value]) => {
    const usual = ALIASES.get(name)
    const isCombined = name === 'NODE_ROLE' && value === 'combined'
    return usual === undefined ? [] : [[usual, isCombined ? 'broker,controller' : value] as const]
  })
  return { ...Object.fromEntries(aliased), ...variables }
}

/** Puts localhost, and any port, in place of those that only a command would find. */
function withLocalHosts(text: string): string {
  return text
    .replaceAll('_{HOSTNAME_COMMAND}', 'localhost')
    .replaceAll('_{PORT_COMMAND}', '0')
    .replaceAll(`://${UNKNOWN}:`, '://localhost:')
}

/** Returns the files and the options that the command of the service gives the broker. */
function optionsOf(container: Container, files: readonly string[], notes: Notes): StartFlags {
  const start = serverStart(container)
  if (start === undefined) {
    const own = ownOptions(container)
    return { ...own, configFiles: [...files, ...own.configFiles] }
  }
  const overrides = valuesAfter(start.words, '--override')
    .map(withLocalHosts)
    .filter((text) => {
      if (!text.includes(UNKNOWN) && text.includes('=')) return true
      const [key = ''] = text.replaceAll(UNKNOWN, '…').split('=')
      const cause = `${container.name}: cannot read the value of --override ${key}`
      // The command of a Dockerfile may rely on anything in its image.
      if (!container.hasBuiltCommand) throw refusal(start.place, cause)
      notes.warn(start.place, cause)
      return false
    })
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
