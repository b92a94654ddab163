import type { ParseArgsConfig } from 'node:util'
import { didYouMean } from '../base/nearest.ts'
import type { TopicToCreate } from '../config/environment.ts'
import type { UserPassword } from '../config/users.ts'
import { type ClusterCommand, parseCluster } from './cluster-options.ts'
import { type LogsCommand, parseKafkaDumpLog, parseLogs } from './logs/options.ts'
import {
  LOG_FORMATS,
  LOG_LEVELS,
  type OptionRow,
  type ServeOptionName,
  type ServeOptions,
  serveOptions,
  serviceNames,
} from './options.ts'
import { readArguments } from './read-arguments.ts'
import { UsageError } from './usage-error.ts'

export type Command =
  | { readonly name: 'serve'; readonly options: ServeOptions }
  | { readonly name: 'run'; readonly options: ServeOptions; readonly program: Program }
  | ClusterCommand
  | LogsCommand
  | { readonly name: 'help'; readonly topic: HelpTopic }
  | { readonly name: 'version' }
  | { readonly name: 'config keys'; readonly pattern: string | undefined }

export type HelpTopic = (typeof HELP_TOPICS)[number]
const HELP_TOPICS = ['ottla', 'serve', 'run', 'cluster', 'logs', 'config'] as const
/** The commands of src/cli/tools, for suggestions. */
const CLIENT_COMMANDS = 'topic produce consume console group acl user quota replay'.split(' ')

/** The program that `ottla run` starts with a broker. */
export interface Program {
  readonly file: string
  readonly args: readonly string[]
}

/** Parses `ottla [COMMAND] [OPTIONS]`. The default command is `serve`. */
export function parseCommandLine(argv: readonly string[]): Command {
  const [first = 'serve', ...rest] = argv
  switch (first) {
    case 'serve':
      return parseServe(rest)
    case 'run':
      return parseRun(rest)
    case 'kafka-server-start':
      return parseServerStart(rest)
    case 'cluster':
      return wantsHelp(rest) ? { name: 'help', topic: 'cluster' } : parseCluster(rest)
    case 'logs':
      return wantsHelp(rest) ? { name: 'help', topic: 'logs' } : parseLogs(rest)
    case 'kafka-dump-log':
      return wantsHelp(rest) ? { name: 'help', topic: 'logs' } : parseKafkaDumpLog(rest)
    case 'config':
      return parseConfig(rest)
    case '-h':
    case '--help':
      return { name: 'help', topic: 'ottla' }
    case 'help':
      return { name: 'help', topic: wantsHelp(rest) ? 'ottla' : helpTopic(rest[0]) }
    case '-v':
    case '-V':
    case '--version':
    case 'version':
      return { name: 'version' }
    default:
      if (first.startsWith('-')) return parseServe(argv)
      throw unknownCommand(first)
  }
}

function helpTopic(topic = 'ottla'): HelpTopic {
  if (topic === 'help' || topic === 'version') return 'ottla'
  const known = HELP_TOPICS.find((each) => each === topic)
  if (known === undefined) throw unknownCommand(topic)
  return known
}

function unknownCommand(word: string): UsageError {
  const hint = didYouMean(word, [...HELP_TOPICS, ...CLIENT_COMMANDS], '; see ottla --help')
  return new UsageError(`unknown command "${word}"${hint}`)
}

function parseConfig(argv: readonly string[]): Command {
  if (wantsHelp(argv)) return { name: 'help', topic: 'config' }
  const [action, pattern, ...rest] = argv
  if (action !== 'keys' || rest.length > 0) {
    throw new UsageError('expected ottla config keys [PATTERN]; see ottla config --help')
  }
  return { name: 'config keys', pattern }
}

function parseServe(argv: readonly string[]): Command {
  if (wantsHelp(argv)) return { name: 'help', topic: 'serve' }
  return { name: 'serve', options: brokerOptions(argv) }
}

/** Parses `kafka-server-start FILE [--override KEY=VALUE]…`, as in Kafka's bin folder. */
function parseServerStart(argv: readonly string[]): Command {
  const [configFile, ...rest] = argv
  const overrides = rest.filter((_, index) => index % 2 === 1)
  const isWellFormed =
    rest.length % 2 === 0 && rest.every((w, i) => i % 2 === 1 || w === '--override')
  if (configFile === undefined || configFile.startsWith('-') || !isWellFormed) {
    throw new UsageError('expected kafka-server-start FILE [--override KEY=VALUE]…')
  }
  const given = { configFiles: [configFile], overrides, readyLines: 'kafka' as const }
  return { name: 'serve', options: { ...brokerOptions([]), ...given } }
}

/**
 * Parses `ottla run [OPTIONS] -- PROGRAM [ARGUMENTS]`. Everything after the dashes belongs to the
 * program.
 */
function parseRun(argv: readonly string[]): Command {
  const dashes = argv.indexOf('--')
  const own = dashes === -1 ? argv : argv.slice(0, dashes)
  if (wantsHelp(own)) return { name: 'help', topic: 'run' }
  const [file, ...args] = dashes === -1 ? [] : argv.slice(dashes + 1)
  if (file === undefined || file === '') {
    throw new UsageError('expected ottla run [OPTIONS] -- PROGRAM; see ottla run --help')
  }
  const given = brokerOptions(own)
  const options: ServeOptions = {
    ...given,
    port: given.port ?? 0,
    memory: given.memory || given.dataDir === undefined,
    logLevel: given.logLevel ?? 'error',
  }
  return { name: 'run', options, program: { file, args } }
}

function brokerOptions(argv: readonly string[]): ServeOptions {
  const values = readOptions(argv)
  const one = (name: ServeOptionName): string | undefined => {
    const given = values[name]
    if (!Array.isArray(given)) return undefined
    const value = given.at(-1)
    if (value === '') throw new UsageError(`--${name} needs a value`)
    return typeof value === 'string' ? value : undefined
  }
  const all = (name: ServeOptionName): string[] => {
    const given = values[name]
    return Array.isArray(given) ? given.map(String) : []
  }
  const options: ServeOptions = {
    host: one('host'),
    port: portOf('port', one('port')),
    dataDir: one('data-dir'),
    memory: values['memory'] === true,
    tls: values['tls'] === true || one('tls-certificate') !== undefined,
    tlsCertificateFile: one('tls-certificate'),
    users: all('user').map(userOf),
    join: all('join').map(nodeAddress),
    voter: values['voter'] === true,
    configFiles: all('config'),
    set: all('set'),
    overrides: [],
    topics: all('topic').map(topicOf),
    services: serviceNames(all('with')),
    logLevel: oneOf('log-level', LOG_LEVELS, one('log-level')),
    logFormat: oneOf('log-format', LOG_FORMATS, one('log-format')),
    adminPort: portOf('admin-port', one('admin-port')),
    readyFile: one('ready-file'),
    readyLines: oneOf('ready-lines', ['kafka', 'redpanda'], one('ready-lines')),
  }
  if (options.memory && options.dataDir !== undefined) {
    throw new UsageError('--memory and --data-dir cannot be combined')
  }
  if (options.voter && options.join.length === 0) throw new UsageError('--voter needs --join')
  if (options.voter && options.port === 0) {
    throw new UsageError('--voter needs a fixed --port, because the other voters remember it')
  }
  return options
}

function nodeAddress(text: string): string {
  if (/^(\[[^[\]]+\]|[^[\]:,/\s]+):\d{1,5}$/.test(text)) return text
  throw new UsageError(`--join must be HOST:PORT, not "${text}"`)
}

/** The error message does not repeat the text, which may contain a password. */
function userOf(text: string): UserPassword {
  const [, username, password] = /^([^:]+):([\s\S]+)$/.exec(text) ?? []
  if (username === undefined || password === undefined) {
    throw new UsageError('--user must be NAME:PASSWORD')
  }
  return { username, password }
}

function topicOf(text: string): TopicToCreate {
  const [, name, partitions] = /^([^:]+)(?::([1-9]\d{0,5}))?$/.exec(text) ?? []
  if (name === undefined) throw new UsageError(`--topic must be NAME or NAME:N, not "${text}"`)
  return { name, partitionCount: partitions === undefined ? -1 : Number(partitions), configs: [] }
}

function wantsHelp(argv: readonly string[]): boolean {
  return argv.includes('--help') || argv.includes('-h')
}

/**
 * Returns each string option as a list of all its occurrences. For most options only the last one
 * counts.
 */
function readOptions(argv: readonly string[]) {
  const options: NonNullable<ParseArgsConfig['options']> = {}
  for (const [name, row] of Object.entries<OptionRow>(serveOptions)) {
    const isSwitch = row.argument === undefined
    options[name] = {
      type: isSwitch ? 'boolean' : 'string',
      ...(isSwitch ? {} : { multiple: true }),
      ...(row.short === undefined ? {} : { short: row.short }),
    }
  }
  const { values, positionals } = readArguments('ottla serve', {
    args: [...argv],
    options,
    strict: true,
    allowPositionals: true,
  })
  const [extra] = positionals
  if (extra !== undefined) throw new UsageError(`unexpected argument "${extra}"`)
  return values
}

function portOf(name: ServeOptionName, text: string | undefined): number | undefined {
  if (text === undefined) return undefined
  const port = Number(text)
  if (/^\d+$/.test(text) && port <= 65_535) return port
  throw new UsageError(`--${name} must be a number between 0 and 65535, not "${text}"`)
}

function oneOf<T extends string>(
  name: ServeOptionName,
  choices: readonly T[],
  text: string | undefined,
): T | undefined {
  if (text === undefined) return undefined
  const choice = choices.find((each) => each === text)
  if (choice !== undefined) return choice
  throw new UsageError(`--${name} must be one of ${choices.join(', ')}, not "${text}"`)
}
