import { brokerKeyFacts, groupKeyFacts, type KeyFacts, topicKeyFacts } from '../config/key-facts.ts'
import { columns, wrapped } from './columns.ts'
import type { Command, HelpTopic } from './command-line.ts'
import { type OptionRow, serveOptions } from './options.ts'
import type { Style } from './style.ts'

/** Returns the output of a command that only prints text. */
export function page(
  command: Extract<Command, { name: 'help' | 'version' | 'config keys' }>,
  style: Style,
  version: string,
): string {
  switch (command.name) {
    case 'version':
      return `${version}\n`
    case 'config keys':
      return configKeys(style, command.pattern)
    case 'help':
      return helpPages[command.topic](style, version)
  }
}

const helpPages: Readonly<Record<HelpTopic, (style: Style, version: string) => string>> = {
  ottla: overviewHelp,
  serve: serveHelp,
  run: runHelp,
  cluster: clusterHelp,
  logs: logsHelp,
  config: configHelp,
}

function overviewHelp(style: Style, version: string): string {
  return lines(
    `${style.bold('Ottla')} ${version}: the Kafka you can npm install`,
    '',
    heading(style, 'Usage'),
    '  ottla [COMMAND] [OPTIONS]',
    '',
    heading(style, 'Commands'),
    columns(style, [
      ['serve', 'run a broker (the default command)'],
      ['run -- PROGRAM', 'run a program, such as a test suite, with its own broker'],
      ['cluster', 'run several nodes on this machine, and simulate failures'],
      ['logs dump|verify|repair', 'show, check and repair the files of a data directory'],
      ['config keys [PATTERN]', 'list and explain the configuration keys'],
      ['', ''],
      ['produce, consume', 'send and print records, with any Kafka cluster'],
      ['console', 'look into a cluster with a browser'],
      ['topic, group, config', 'manage topics, consumer groups and configuration'],
      ['acl, user, quota', 'manage permissions, users and quotas'],
      ['cluster info', 'show the brokers and features of a cluster'],
      ['replay FILE', 'repeat recorded requests and compare the responses'],
      ['import DIRECTORY…', 'copy the data of a stopped Apache Kafka'],
      ['kafka-topics, …', "Kafka's command-line tools, with their options"],
      ['', ''],
      ['help [COMMAND]', 'explain a command'],
      ['version', 'print the version'],
    ]),
    '',
    heading(style, 'Examples'),
    columns(style, [
      ['ottla', 'a durable broker on 127.0.0.1:9092, with its data in ./data'],
      ['ottla serve --memory -p 0', 'a temporary broker on any free port'],
      ['ottla serve -c server.properties', 'a broker with the settings of an existing Kafka'],
      ['ottla run -- npm test', 'a broker for the duration of the tests'],
      ['ottla consume orders --from start', 'print a topic from its start'],
      ['ottla cluster --nodes 3', 'three nodes on 127.0.0.1, ports 9092 to 9094'],
    ]),
    '',
    style.dim('ottla COMMAND --help lists the options of a command.'),
  )
}

function serveHelp(style: Style): string {
  return lines(
    `${style.bold('ottla serve')}: run a broker until SIGTERM or Ctrl-C`,
    '',
    heading(style, 'Usage'),
    '  ottla serve [OPTIONS]',
    '',
    heading(style, 'Options'),
    columns(style, [
      ...Object.entries<OptionRow>(serveOptions).map(([name, row]): [string, string] => [
        flags(name, row),
        row.otherwise === undefined ? row.doc : `${row.doc} (default: ${row.otherwise})`,
      ]),
      ['-h, --help', 'show this help'],
    ]),
    '',
    heading(style, 'Settings'),
    paragraph(
      style,
      'Any key of a Kafka broker can be set in a file, by an environment variable (KAFKA_NUM_PARTITIONS for num.partitions) or with --set. If several of them set a key, the last in this order wins. ottla config keys explains the keys.',
      '  ',
    ),
    '',
    heading(style, 'Examples'),
    columns(style, [
      ['ottla serve --data-dir /var/lib/ottla --host 0.0.0.0', ''],
      ['ottla serve --set num.partitions=12 --set log.retention.hours=24', ''],
      [
        'ottla serve --set ottla.flush.policy=os',
        'acknowledge records before they are on disk, like Kafka',
      ],
    ]),
  )
}

function runHelp(style: Style): string {
  return lines(
    `${style.bold('ottla run')}: run a program with its own broker`,
    '',
    heading(style, 'Usage'),
    '  ottla run [OPTIONS] -- PROGRAM [ARGUMENTS]',
    '',
    paragraph(
      style,
      'Starts a broker in memory on any free port, without log output, and runs PROGRAM. When PROGRAM ends, the broker stops, and ottla exits with the exit code of PROGRAM. These environment variables tell PROGRAM how to connect:',
    ),
    '',
    columns(style, [
      ['KAFKA_BROKERS', 'HOST:PORT'],
      ['BOOTSTRAP_SERVERS', 'the same'],
      ['KAFKA_BOOTSTRAP_SERVERS', 'the same'],
      ['OTTLA_ADMIN_URL', 'http://HOST:PORT, with --admin-port'],
      ['SCHEMA_REGISTRY_URL', 'http://HOST:PORT, with --set ottla.schema.registry.port=0'],
    ]),
    '',
    heading(style, 'Options'),
    '  The options of ottla serve, before the two dashes.',
    '',
    heading(style, 'Examples'),
    columns(style, [
      ['ottla run -- npm test', ''],
      ['ottla run -t orders:3 -t payments -- pytest -q', 'with two topics'],
      ['ottla run --log-level info -- ./integration.sh', "with the broker's log"],
    ]),
  )
}

function clusterHelp(style: Style): string {
  return lines(
    `${style.bold('ottla cluster')}: run several nodes on this machine`,
    '',
    heading(style, 'Usage'),
    '  ottla cluster [OPTIONS]',
    '  ottla cluster status [--data-dir DIR] [-o json]',
    '  ottla cluster kill|pause|resume|restart|isolate|heal NODE [--data-dir DIR]',
    '',
    paragraph(
      style,
      'The nodes are numbered from 0. Each one is a separate process, and both broker and controller. Topics get three replicas, two of which must be in sync, or fewer in a smaller cluster. Ctrl-C stops all nodes. Each node writes its log to its directory.',
    ),
    '',
    paragraph(
      style,
      'status says whether the cluster is healthy, degraded or unavailable, and why. It exits with 1 if it is unavailable: it has no controller, or a partition has no leader.',
    ),
    '',
    heading(style, 'Options'),
    columns(style, [
      ['-n, --nodes N', 'number of nodes (default: 3)'],
      [
        '--base-port PORT',
        'node i listens on PORT + i, and its controller 10000 above; 0 for free ports (default: 9092)',
      ],
      ['--host HOST', 'address to listen on (default: 127.0.0.1)'],
      ['--data-dir DIR', 'directory with a subdirectory for each node (default: ./cluster-data)'],
      [
        '--memory',
        'keep all data in memory; a node loses it when it restarts. If most nodes were down at once, restart all of them',
      ],
      [
        '--in-process',
        'run all nodes in one process: needs less memory, but nodes cannot be paused, and a crash ends all of them',
      ],
      ['--rack A,B,C', 'racks, assigned to the nodes in turn'],
      ['--set KEY=VALUE', 'set any broker key on all nodes; repeatable'],
      ['--with NAME,…', serveOptions.with.doc],
    ]),
    '',
    heading(style, 'Actions, from another terminal'),
    columns(style, [
      ['kill NODE', 'end the process at once, like a crash (SIGKILL)'],
      ['pause NODE, resume NODE', 'suspend and continue the process (SIGSTOP, SIGCONT)'],
      ['restart NODE', 'stop the node cleanly if it is running, and start it'],
      [
        'isolate NODE, heal NODE',
        'disconnect the node from clients and other nodes, and reconnect it',
      ],
    ]),
  )
}

function logsHelp(style: Style): string {
  return lines(
    `${style.bold('ottla logs')}: show, check and repair the files of a data directory`,
    '',
    heading(style, 'Usage'),
    '  ottla logs dump [--batches] [--records] [PATH…]',
    '  ottla logs verify [--deep] [PATH…]',
    '  ottla logs repair [--give-up-damaged] [PATH…]',
    '  ottla kafka-dump-log --files FILE,… [--deep-iteration] [--print-data-log] …',
    '',
    paragraph(
      style,
      'PATH is a data directory, a partition directory or a .log file (default: ./data).',
    ),
    '',
    heading(style, 'Commands'),
    columns(style, [
      ['dump', 'show offsets, segments and times, and with --batches or --records their content'],
      ['verify', 'read everything, and report damage and lost records with exit code 1'],
      ['repair', 'rebuild indexes, epochs and snapshots; the broker must be stopped'],
      ['kafka-dump-log', "print the same as Kafka's kafka-dump-log.sh, with the same options"],
    ]),
    '',
    heading(style, 'Options'),
    columns(style, [
      ['--deep', 'also decompress and check all records'],
      ['--give-up-damaged', 'move damaged batches out of the log, to separate files'],
    ]),
    '',
    paragraph(
      style,
      'Readable records are never removed. Consumers get an error at a damaged batch. After a repair with --give-up-damaged, they skip it.',
    ),
  )
}

function configHelp(style: Style): string {
  return lines(
    `${style.bold('ottla config keys')}: list and explain the configuration keys`,
    '',
    heading(style, 'Usage'),
    '  ottla config keys [PATTERN]',
    '',
    paragraph(
      style,
      'Prints the broker, topic and group keys whose names contain PATTERN, with their types and defaults, and whether they can be changed while the broker runs.',
    ),
  )
}

function configKeys(style: Style, pattern: string | undefined): string {
  const sections = [
    keySection(style, 'Broker keys', brokerKeyFacts(), pattern),
    keySection(style, 'Topic keys', topicKeyFacts(), pattern),
    keySection(style, 'Group keys', groupKeyFacts(), pattern),
  ].filter((section) => section !== '')
  return sections.length === 0 ? `no key contains "${pattern}"\n` : sections.join('\n')
}

function keySection(
  style: Style,
  title: string,
  keys: readonly KeyFacts[],
  pattern: string | undefined,
): string {
  const chosen = keys.filter(({ name }) => pattern === undefined || name.includes(pattern))
  if (chosen.length === 0) return ''
  return lines(heading(style, title), ...chosen.map((facts) => keyEntry(style, facts)))
}

function keyEntry(style: Style, facts: KeyFacts): string {
  const { name, type, valid, dynamic, effect, doc } = facts
  const remarks = [
    type,
    ...(valid === '' ? [] : [valid]),
    `default ${facts.default}`,
    ...(dynamic === '' ? [] : ['dynamic']),
    ...(effect === '' ? [] : [effect]),
  ]
  const head = `  ${style.accent(name)} ${style.dim(`(${remarks.join('; ')})`)}`
  return `${head}\n${paragraph(style, doc, '      ')}`
}

function paragraph({ width }: Style, text: string, indent = ''): string {
  return wrapped(text, width - indent.length)
    .map((line) => indent + line)
    .join('\n')
}

function heading(style: Style, text: string): string {
  return style.bold(text)
}

function flags(name: string, { short, argument }: OptionRow): string {
  const long = argument === undefined ? `--${name}` : `--${name} ${argument}`
  return short === undefined ? `    ${long}` : `-${short}, ${long}`
}

function lines(...parts: readonly string[]): string {
  return `${parts.join('\n')}\n`
}
