import type { TopicToCreate } from '../config/environment.ts'
import { RELEASES } from '../config/like/releases.ts'
import type { UserPassword } from '../config/users.ts'
import {
  LOG_FORMATS,
  LOG_LEVELS,
  MAX_NODES,
  refuseBesideCompose,
  runOptions,
  type ServeOptionName,
  type ServeOptions,
  serveOptions,
  serviceNames,
} from './options.ts'
import { type OptionTable, type ParsedOptions, parseOptions } from './parse-options.ts'
import { UsageError } from './usage-error.ts'

/** The program that `ottla run` starts with a broker. */
export interface Program {
  readonly file: string
  readonly args: readonly string[]
}

export interface RunCommand {
  readonly options: ServeOptions
  readonly nodeCount: number
  readonly composeFiles: readonly string[]
  /** The variables that get the address besides the usual ones. */
  readonly addressNames: readonly string[]
  readonly program: Program
}

const MAX_PORT = 65_535
const MAX_SEED = 2 ** 31 - 1
/** The options of `ottla run` that are refused with more than one node. */
const FOR_ONE_NODE: readonly ServeOptionName[] = [
  'data-dir',
  'tls',
  'tls-certificate',
  'user',
  'join',
  'admin-port',
]

const NOT_WITH_COMPOSE = [
  ...['nodes', 'host', 'port', 'tls', 'tls-certificate', 'user'],
  ...['join', 'config', 'admin-port'],
]

export const serverStartOptions = {
  override: { argument: 'KEY=VALUE', doc: 'set a key, whatever FILE says; repeatable' },
} as const satisfies OptionTable

export function parseServe(args: readonly string[]): ServeOptions {
  return serveOptionsOf(parseOptions(serveOptions, args, { command: 'ottla serve' }))
}

function serveOptionsOf(parsed: ParsedOptions): ServeOptions {
  const [extra] = parsed.words
  if (extra !== undefined) throw new UsageError(`unexpected argument "${extra}"`)
  const one = (name: ServeOptionName): string | undefined => {
    const value = parsed.one(name)
    if (value === '') throw new UsageError(`--${name} needs a value`)
    return value
  }
  const options: ServeOptions = {
    host: one('host'),
    port: parsed.numberBetween('port', 0, MAX_PORT),
    dataDir: one('data-dir'),
    memory: parsed.has('memory'),
    tls: parsed.has('tls') || parsed.has('tls-certificate'),
    tlsCertificateFile: one('tls-certificate'),
    users: parsed.all('user').map(userOf),
    join: parsed.all('join').map(nodeAddress),
    voter: parsed.has('voter'),
    configFiles: parsed.all('config'),
    set: [
      ...(parsed.has('write') ? ['ottla.console.write=true'] : []),
      ...(parsed.has('dev') ? ['ottla.dev=true'] : []),
      ...testSettingsOf(parsed),
      ...parsed.all('set'),
      ...(parsed.has('rehearse') ? ['ottla.rehearsal=true'] : []),
    ],
    overrides: [],
    topics: parsed.all('topic').map(topicOf),
    initFile: one('init'),
    services: serviceNames(parsed.all('with')),
    logLevel: parsed.choice('log-level', LOG_LEVELS),
    logFormat: parsed.choice('log-format', LOG_FORMATS),
    adminPort: parsed.numberBetween('admin-port', 0, MAX_PORT),
    readyFile: one('ready-file'),
    readyLines: parsed.choice('ready-lines', ['kafka', 'redpanda']),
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

/** Returns the settings that --like, --chaos, --check and their options stand for. */
function testSettingsOf(parsed: ParsedOptions): string[] {
  const listed = (name: ServeOptionName) => parsed.all(name).join() || undefined
  const values = {
    'ottla.like': parsed.choice('like', RELEASES),
    'ottla.chaos': parsed.has('chaos') || undefined,
    'ottla.chaos.seed': parsed.numberBetween('seed', 0, MAX_SEED),
    'ottla.chaos.without': listed('chaos-without'),
    'ottla.check': parsed.has('check') || undefined,
    'ottla.check.allow': listed('check-allow'),
    'ottla.check.json': parsed.one('check-json'),
    'ottla.check.acls': parsed.has('check-acls') || undefined,
  }
  return Object.entries(values).flatMap(([key, value]) =>
    value === undefined ? [] : `${key}=${value}`,
  )
}

/** Parses `FILE [--override KEY=VALUE]…`, the words after Kafka's kafka-server-start.sh. */
export function parseServerStart(args: readonly string[]): ServeOptions {
  const parsed = parseOptions(serverStartOptions, args, {
    command: 'kafka-server-start',
    abbreviates: true,
  })
  if (parsed.words.length !== 1) {
    throw new UsageError('expected kafka-server-start FILE [--override KEY=VALUE]…')
  }
  return {
    ...parseServe([]),
    configFiles: parsed.words,
    overrides: parsed.all('override'),
    readyLines: 'kafka',
  }
}

/**
 * Parses `[OPTIONS] -- PROGRAM [ARGUMENTS]`, the words after `ottla run`. Everything after the
 * dashes belongs to the program.
 */
export function parseRun(words: readonly string[]): RunCommand {
  const dashes = words.indexOf('--')
  const [file, ...args] = dashes === -1 ? [] : words.slice(dashes + 1)
  if (file === undefined || file === '') {
    throw new UsageError('expected ottla run [OPTIONS] -- PROGRAM; see ottla run --help')
  }
  const parsed = parseOptions(runOptions, words.slice(0, dashes), { command: 'ottla run' })
  refuseBesideCompose(parsed, NOT_WITH_COMPOSE)
  const own = serveOptionsOf(parsed)
  const nodeCount = parsed.numberBetween('nodes', 1, MAX_NODES) ?? 1
  const single = FOR_ONE_NODE.find((name) => parsed.has(name))
  if (nodeCount > 1 && single !== undefined) throw new UsageError(`--${single} needs --nodes 1`)
  const options: ServeOptions = {
    ...own,
    port: own.port ?? 0,
    memory: own.memory || own.dataDir === undefined,
    set: ['ottla.schema.registry.warm.up=true', ...own.set],
    logLevel: own.logLevel ?? 'error',
  }
  const addressNames = parsed.all('env').map(variableName)
  const composeFiles = parsed.all('compose')
  return { options, nodeCount, composeFiles, addressNames, program: { file, args } }
}

/** Checks a value of --env. The error does not repeat the text, which may contain a password. */
function variableName(text: string): string {
  if (/^[A-Za-z_][\w.-]*$/.test(text)) return text
  throw new UsageError(
    '--env must be the name of one variable, which gets the address; set other variables before the command, as in NAME=1 ottla run',
  )
}

function nodeAddress(text: string): string {
  if (/^(\[[^[\]]+\]|[^[\]:,/\s]+):\d{1,5}$/.test(text)) return text
  throw new UsageError(`--join must be HOST:PORT, not "${text}"`)
}

/** Parses NAME:PASSWORD. The error does not repeat the text, which may contain a password. */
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
