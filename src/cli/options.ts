import type { TopicToCreate } from '../config/environment.ts'
import { RELEASES } from '../config/like/releases.ts'
import type { UserPassword } from '../config/users.ts'
import { SERVICES } from '../launch/table.ts'
import type { OptionTable, ParsedOptions } from './parse-options.ts'
import { UsageError } from './usage-error.ts'

export const serveOptions = {
  host: {
    argument: 'HOST',
    doc: 'address to listen on; 0.0.0.0 for all interfaces (default: 127.0.0.1)',
  },
  port: {
    short: 'p',
    argument: 'PORT',
    doc: 'port to listen on; 0 for any free port (default: 9092)',
  },
  'data-dir': {
    argument: 'DIR',
    doc: 'directory for the logs, created if it is missing (default: ./data)',
  },
  memory: {
    doc: 'keep all data in memory, at most half of what is free; it is lost when the broker stops',
  },
  tls: {
    doc: 'encrypt all listeners with a generated certificate, for tests',
  },
  'tls-certificate': {
    argument: 'FILE',
    doc: 'like --tls, and write the certificate to FILE, for clients to trust',
  },
  user: {
    argument: 'NAME:PASSWORD',
    doc: 'require authentication (SASL PLAIN or SCRAM), and add this user; repeatable',
  },
  join: {
    argument: 'HOST:PORT',
    doc: 'join the cluster of the node at this address; repeatable',
  },
  voter: {
    doc: 'with --join: also become a voter of the metadata quorum, on PORT + 10000',
  },
  config: {
    short: 'c',
    argument: 'FILE',
    doc: 'read settings from a server.properties file; repeatable, the last file wins',
  },
  set: {
    argument: 'KEY=VALUE',
    doc: 'set any broker key; overrides files and environment; repeatable',
  },
  topic: {
    short: 't',
    argument: 'NAME[:N]',
    doc: 'create this topic, with N partitions, unless it exists; repeatable',
  },
  with: {
    argument: 'NAME,…',
    doc: `also run these services, on their usual ports: ${SERVICES.map(({ name }) => name).join(', ')}`,
  },
  write: {
    doc: 'with --with console: let the console change the cluster',
  },
  dev: {
    doc: 'for a laptop: consumers restart and disconnect without waiting; see the key ottla.dev',
  },
  like: {
    argument: 'RELEASE',
    doc: `offer and refuse what this release of Kafka does: ${RELEASES.join(', ')}`,
  },
  chaos: {
    doc: 'for tests: rebalance groups, lose responses and move leaders, as production does',
  },
  seed: {
    argument: 'N',
    doc: 'with --chaos: repeat the decisions of this seed (default: a new one)',
  },
  'chaos-without': {
    argument: 'KIND,…',
    doc: 'with --chaos: leave out these kinds of events; repeatable',
  },
  check: {
    doc: 'for tests: watch the clients, and exit with 1 if one may do harm in production',
  },
  'check-allow': {
    argument: 'KIND[:NAME],…',
    doc: 'with --check: allow these findings, or only for one topic, group or client; repeatable',
  },
  'check-json': {
    argument: 'FILE',
    doc: 'with --check: also write the report to FILE, as JSON',
  },
  'check-acls': {
    doc: 'with --check: print the least ACLs that the clients needed, as commands',
  },
  init: {
    argument: 'FILE',
    doc: 'fill a new broker with the topics, schemas, users and records of this YAML file',
  },
  rehearse: {
    doc: 'try a copy of the disks while the original runs: only read the bucket, and run no mirrors, connectors, webhooks or push subscriptions',
  },
  'log-level': {
    argument: 'LEVEL',
    doc: 'trace, debug, info, warn, error or silent (default: info)',
  },
  'log-format': {
    argument: 'FORMAT',
    doc: 'pretty or json (default: pretty on a terminal, else json)',
  },
  'admin-port': {
    argument: 'PORT',
    doc: 'serve an HTTP API for tests: reset, clock, faults, records, more brokers',
  },
  'ready-file': {
    argument: 'FILE',
    doc: 'write the listener addresses to FILE once clients can connect; other content is refused',
  },
  'ready-lines': {
    argument: 'NAME',
    doc: 'once ready, print the log lines of kafka or redpanda that other programs wait for',
  },
} as const satisfies OptionTable

/** The most nodes of a cluster on one machine. */
export const MAX_NODES = 99

export const composeOption = {
  argument: 'FILE',
  doc: 'start the brokers and registries of this Compose file, without Docker; repeatable',
} as const

/** Throws `UsageError` if --compose comes with one of these options, whose job the file does. */
export function refuseBesideCompose(parsed: ParsedOptions, names: readonly string[]): void {
  const refused = names.find((name) => parsed.has(name) && parsed.has('compose'))
  if (refused === undefined) return
  throw new UsageError(
    `--${refused} cannot be combined with --compose, which takes the nodes, their addresses and their logins from the file`,
  )
}

export const runOptions = {
  ...serveOptions,
  compose: composeOption,
  nodes: {
    short: 'n',
    argument: 'N',
    doc: 'number of nodes; with --port P they listen on P, P+1 and so on (default: 1)',
  },
  env: {
    short: 'e',
    argument: 'NAME',
    doc: 'give PROGRAM the address in this variable too; repeatable',
  },
} as const satisfies OptionTable

export type ServeOptionName = keyof typeof serveOptions

export interface ServeOptions {
  readonly host: string | undefined
  readonly port: number | undefined
  readonly dataDir: string | undefined
  readonly memory: boolean
  readonly tls: boolean
  readonly tlsCertificateFile: string | undefined
  readonly users: readonly UserPassword[]
  /** Nodes of the cluster to join. */
  readonly join: readonly string[]
  readonly voter: boolean
  readonly configFiles: readonly string[]
  readonly set: readonly string[]
  /** Like `set`, but unknown keys are allowed. */
  readonly overrides: readonly string[]
  readonly topics: readonly TopicToCreate[]
  readonly initFile: string | undefined
  /** The names after --with, not yet checked. */
  readonly services: readonly string[]
  readonly logLevel: LogLevel | undefined
  readonly logFormat: LogFormat | undefined
  readonly adminPort: number | undefined
  readonly readyFile: string | undefined
  readonly readyLines: keyof typeof READY_LINES | undefined
}

/** Splits the values of --with at the commas. */
export function serviceNames(values: readonly string[]): string[] {
  const names = values.flatMap((value) => value.split(',')).map((name) => name.trim())
  if (names.includes('')) throw new UsageError('--with must be NAME or NAME,NAME,…')
  return [...new Set(names)]
}

export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'silent'] as const
export const LOG_FORMATS = ['pretty', 'json'] as const
/** Log lines that test containers of many languages wait for. `%` stands for the node id. */
export const READY_LINES = {
  kafka: [
    '[BrokerLifecycleManager id=%] The broker has been unfenced. Transitioning from RECOVERY to RUNNING. (kafka.server.BrokerLifecycleManager)',
    '[KafkaRaftServer nodeId=%] Kafka Server started (kafka.server.KafkaRaftServer)',
    '[KafkaServer id=%] started (kafka.server.KafkaServer)',
    // Rust's Testcontainers waits for this line from the ZooKeeper that it starts too.
    'Creating new log file: not needed (org.apache.zookeeper.server.persistence.FileTxnLog)',
  ],
  redpanda: ['Started Kafka API server', 'Successfully started Redpanda!'],
} as const
/**
 * The log line that Rust's Testcontainers waits for after it has begun to change
 * `advertised.listeners`. It is printed only when the change applies, or clients would get the old
 * port.
 */
export const ADVERTISED_LINE =
  'advertised.listeners has changed. Checking need to trigger auto leader balancing (kafka.controller.KafkaController)'
export type LogLevel = (typeof LOG_LEVELS)[number]
export type LogFormat = (typeof LOG_FORMATS)[number]
