import { didYouMean } from '../base/nearest.ts'
import { UsageError } from './usage-error.ts'

export interface CommandRow {
  /** The command's name: one word, or two if another program runs it than runs its first word. */
  readonly name: string
  /** `broker` is dist/ottla.js. `client` is dist/tools.js, which starts in a third of the time. */
  readonly program: 'broker' | 'client'
  /** What follows the name in the list of commands. */
  readonly words?: string
  readonly summary: string
  /** Options that stand for the command. What follows them is ignored. */
  readonly flags?: readonly string[]
}

/**
 * Every command, in the order of the help. Dispatch, help, suggestions, dist/main.js, the links in
 * the image and docs/reference/cli.md follow from it.
 *
 * A command is imported when it is called, from the file of its name, which exports `command`:
 *
 *     broker              commands/entries/NAME.ts, a `BrokerCommand`
 *     client              tools/ottla/NAME.ts, a `ClientCommand`
 *     client, kafka-NAME  tools/kafka/NAME.ts, a `KafkaTool`
 *
 * The imports are not in the rows, because each program would then contain the other.
 */
export const COMMANDS: readonly CommandRow[] = [
  { name: 'serve', program: 'broker', summary: 'run a broker until SIGTERM or Ctrl-C' },
  {
    name: 'run',
    program: 'broker',
    words: '-- PROGRAM',
    summary: 'run a program, such as a test suite, with its own broker',
  },
  {
    name: 'cluster',
    program: 'broker',
    summary: 'run several nodes on this machine, and simulate failures',
  },
  { name: 'status', program: 'broker', summary: 'show what runs in this project' },
  { name: 'stop', program: 'broker', summary: 'end what was started with --detach' },
  {
    name: 'logs',
    program: 'broker',
    words: 'dump|verify|repair',
    summary: 'show, check and repair the files of a data directory',
  },
  {
    name: 'config keys',
    program: 'broker',
    words: '[PATTERN]',
    summary: 'list and explain the configuration keys',
  },

  { name: 'produce', program: 'client', words: 'TOPIC [FILE]', summary: 'send records' },
  { name: 'consume', program: 'client', words: 'TOPIC…', summary: 'print records' },
  { name: 'get', program: 'client', words: 'TOPIC KEY', summary: 'print the records of a key' },
  { name: 'sql', program: 'client', words: '[QUERY]', summary: 'query topics with SQL' },
  { name: 'console', program: 'client', summary: 'look into a cluster with a browser' },
  { name: 'topic', program: 'client', summary: 'manage topics' },
  { name: 'group', program: 'client', summary: 'manage groups and offsets, show consumer lag' },
  { name: 'schema', program: 'client', summary: 'register, check and compare schemas' },
  { name: 'config', program: 'client', summary: 'configure topics, brokers and groups' },
  { name: 'acl', program: 'client', summary: 'manage permissions: access control lists (ACLs)' },
  { name: 'user', program: 'client', summary: 'manage users for SCRAM authentication' },
  { name: 'quota', program: 'client', summary: 'limit the throughput and CPU time of clients' },
  { name: 'subscription', program: 'client', summary: 'manage webhooks' },
  { name: 'query', program: 'client', summary: 'manage continuous queries in SQL' },
  {
    name: 'connect',
    program: 'client',
    words: '[FILE…]',
    summary: 'run connectors: change data capture (CDC), Postgres and file sinks',
  },
  { name: 'connector', program: 'client', summary: 'manage connectors, also of Kafka Connect' },
  { name: 'device', program: 'client', summary: 'manage devices of IoT Hub' },
  { name: 'cluster info', program: 'client', summary: 'show brokers, controller and features' },
  { name: 'cluster rebalance', program: 'client', summary: 'spread partitions evenly over nodes' },
  {
    name: 'cluster drain',
    program: 'client',
    words: 'NODE…',
    summary: 'move all replicas off nodes',
  },
  {
    name: 'redrive',
    program: 'client',
    words: 'TOPIC',
    summary: 'send dead letters back to their topics',
  },
  {
    name: 'replay',
    program: 'client',
    words: 'FILE',
    summary: 'repeat recorded requests and compare the responses',
  },
  {
    name: 'import',
    program: 'client',
    words: 'DIRECTORY…',
    summary: 'copy the data of a stopped Apache Kafka',
  },
  {
    name: 'mirror',
    program: 'client',
    summary: 'copy a running Kafka or Ottla, for migration or disaster recovery',
  },
  {
    name: 'restore',
    program: 'client',
    words: 'URL',
    summary: 'disaster recovery: make a cluster from the backup in its bucket',
  },
  {
    name: 'completion',
    program: 'client',
    words: 'SHELL',
    summary: 'complete with Tab in bash, zsh or fish',
  },

  {
    name: 'help',
    program: 'broker',
    words: '[COMMAND|PAGE|WORD…]',
    summary: 'explain a command, print a page of the manual, or search it',
    flags: ['-h', '--help'],
  },
  {
    name: 'version',
    program: 'broker',
    summary: 'print the version',
    flags: ['-v', '-V', '--version'],
  },

  { name: 'kafka-acls', program: 'client', summary: 'list, add and remove access control lists' },
  {
    name: 'kafka-broker-api-versions',
    program: 'client',
    summary: 'list the API versions that each broker supports',
  },
  {
    name: 'kafka-client-metrics',
    program: 'client',
    summary: 'describe and change which clients push which metrics to the brokers',
  },
  {
    name: 'kafka-cluster',
    program: 'client',
    summary: 'show the id or the brokers of a cluster, or unregister a broker',
  },
  {
    name: 'kafka-configs',
    program: 'client',
    summary: 'describe and change configurations, log levels, quotas and SCRAM users',
  },
  { name: 'kafka-console-consumer', program: 'client', summary: 'print the records of topics' },
  {
    name: 'kafka-console-producer',
    program: 'client',
    summary: 'send each line of standard input as a record',
  },
  {
    name: 'kafka-consumer-groups',
    program: 'client',
    summary: 'list, describe and delete consumer groups, and set their offsets',
  },
  {
    name: 'kafka-consumer-perf-test',
    program: 'client',
    summary: 'measure the throughput of a consumer',
  },
  {
    name: 'kafka-delegation-tokens',
    program: 'client',
    summary: 'create, renew, end and describe delegation tokens',
  },
  {
    name: 'kafka-delete-records',
    program: 'client',
    summary: 'delete the records before given offsets',
  },
  { name: 'kafka-dump-log', program: 'broker', summary: 'print segments and their indexes' },
  {
    name: 'kafka-features',
    program: 'client',
    summary: 'describe and change the feature levels of a cluster',
  },
  {
    name: 'kafka-get-offsets',
    program: 'client',
    summary: 'print an offset of each partition, as TOPIC:PARTITION:OFFSET',
  },
  { name: 'kafka-groups', program: 'client', summary: 'list groups of every kind' },
  { name: 'kafka-leader-election', program: 'client', summary: 'elect new leaders for partitions' },
  {
    name: 'kafka-log-dirs',
    program: 'client',
    summary: 'describe the log directories of brokers as JSON',
  },
  {
    name: 'kafka-metadata-quorum',
    program: 'client',
    summary: 'describe the metadata quorum, and give votes to controllers or remove them',
  },
  {
    name: 'kafka-producer-perf-test',
    program: 'client',
    summary: 'measure the throughput and latency of a producer',
  },
  {
    name: 'kafka-reassign-partitions',
    program: 'client',
    summary: 'move partitions between brokers',
  },
  {
    name: 'kafka-server-start',
    program: 'broker',
    summary: 'run a broker with the settings of a properties file',
  },
  {
    name: 'kafka-share-groups',
    program: 'client',
    summary: 'list, describe and delete share groups, and set their offsets',
  },
  {
    name: 'kafka-storage',
    program: 'client',
    summary: 'format or describe log directories, or print a new cluster id',
  },
  { name: 'kafka-streams-groups', program: 'client', summary: 'list and describe streams groups' },
  {
    name: 'kafka-topics',
    program: 'client',
    summary: 'create, delete, describe and change topics',
  },
  {
    name: 'kafka-transactions',
    program: 'client',
    summary: 'show the state of transactions, and end those that hang',
  },
]

/** The command that runs if the command line is empty or starts with an option. */
export const DEFAULT_COMMAND = 'serve'
/** The prefix of the names of the programs in Kafka's bin folder. */
export const KAFKA_PREFIX = 'kafka-'

export function isKafkaCommand({ name }: CommandRow): boolean {
  return name.startsWith(KAFKA_PREFIX)
}

/** Returns the name as one word, as files have it. */
export function fileNameOf({ name }: CommandRow): string {
  return name.replace(' ', '-')
}

/** Returns the second words of the commands whose names start with `word`. */
export function verbsInTable(word: string): string[] {
  const rows = COMMANDS.filter(({ name }) => name.startsWith(`${word} `))
  return rows.map(({ name }) => name.slice(word.length + 1))
}

export interface FoundCommand {
  readonly row: CommandRow
  /** The words after the command's name. */
  readonly args: readonly string[]
  readonly isHelp: boolean
}

/** Finds the command in the words after `ottla`. Throws `UsageError`. */
export function findCommand(words: readonly string[]): FoundCommand {
  const [first] = words
  const explained = first === 'help' ? commandAtStart(words.slice(1)) : undefined
  if (explained !== undefined) return { ...explained, isHelp: true }
  if (first !== undefined && !first.startsWith('-')) return { ...named(words), isHelp: false }
  const row = COMMANDS.find(({ flags }) => flags?.includes(first ?? ''))
  const found = row === undefined ? named([DEFAULT_COMMAND, ...words]) : { row, args: [] }
  return { ...found, isHelp: false }
}

function commandAtStart(words: readonly string[]): Omit<FoundCommand, 'isHelp'> | undefined {
  for (const count of [2, 1]) {
    const start = words.slice(0, count).join(' ')
    const row = COMMANDS.find(({ name }) => name === start)
    if (row !== undefined) return { row, args: words.slice(count) }
  }
  return undefined
}

function named(words: readonly string[]): Omit<FoundCommand, 'isHelp'> {
  const found = commandAtStart(words)
  if (found !== undefined) return found
  const [word = ''] = words
  const names = COMMANDS.map(({ name }) => name)
  throw new UsageError(`unknown command "${word}"${didYouMean(word, names, '; see ottla --help')}`)
}
