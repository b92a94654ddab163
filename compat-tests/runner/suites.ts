// The table of all suites, by tier.
import { join } from 'node:path'
import { dockerCompose } from '../compose-config/toolchain.ts'
import { kafkaConnectPy } from '../connect-api/toolchain.ts'
import { image, olderImage } from '../containers/images.ts'
import { javaOptions } from '../containers/manual.ts'
import {
  containerImage,
  containerJars,
  containerModules,
  recipeJars,
  recipePython,
  tsJestModules,
} from '../containers/toolchain.ts'
import { engineJars, quarkusOptions } from '../engine/jvm-toolchain.ts'
import { engineModules, underEngine } from '../engine/toolchain.ts'
import { eventHubsGo, eventHubsJava, eventHubsPython } from '../event-hubs/toolchain.ts'
import { flinkClassPath } from '../flink/toolchain.ts'
import { nodeSdks, pythonSdk } from '../iot-hub/toolchain.ts'
import { boto3, javaSdkClassPath, kclClassPath, moto } from '../kinesis/toolchain.ts'
import { kubernetes } from '../kubernetes/toolchain.ts'
import { pyarrow, readersPython } from '../lake/toolchain.ts'
import { lastReleaseMain, olderReleaseMain } from '../last-release/checkout.ts'
import { VERSIONS } from '../like/versions.ts'
import { mosquitto, pahoPython } from '../mqtt/toolchain.ts'
import { nodeAppModules } from '../node-apps/toolchain.ts'
import { pubsubGoChecks, pubsubPython } from '../pubsub/toolchain.ts'
import { examplePython, exampleRepository } from '../replace-kafka/toolchain.ts'
import { cellsOf } from '../running-apps/cells.ts'
import { debeziumJars } from '../servers/debezium.ts'
import { weed } from '../servers/seaweed.ts'
import { target } from '../servers/server.ts'
import { kafkaStoreJars } from '../servers/tiered-kafka.ts'
import { springRepository } from '../spring/toolchain.ts'
import { seedOfCommit, seedsOfCommit } from './checkout.ts'
import * as paths from './paths.ts'
import { below, broker, connect, own } from './paths.ts'
import {
  commands,
  FROM_GIT,
  inNamespaces,
  java,
  javaClients,
  javaProgram,
  kafkajsTests,
  kafkaTestsOf,
  npmTest,
  ottla,
  postgres,
  pythonProgram,
  root,
  SHORT_LIVED,
  simulationOf,
  testsOf,
  tool,
  typescript,
  withNpm12,
  withVariables,
  withWords,
} from './programs.ts'
import { type Program, type Row, type Suite, suitesOf } from './suite.ts'
import { TEST_GROUPS } from './test-groups.ts'
import {
  avroJars,
  chromium,
  clientJars,
  cloudEventsSdk,
  compatFolder,
  goProgram,
  helm,
  ip,
  iptables,
  javaChecks,
  kafkaJars,
  kafkaVersion,
  kcat,
  libreOffice,
  oidcProvider,
  pgBouncer,
  platformaticModules,
  prometheus,
  protoc,
  python,
  rustProgram,
  shell,
  streamsJars,
  zooKeeperJars,
} from './toolchains.ts'

type Paths = Row['paths']

/** A suite whose program in TypeScript needs Ottla. */
function script(
  name: string,
  what: string,
  paths: Paths,
  needs: Row['needs'],
  file: string,
  ...words: string[]
): Row {
  return {
    name,
    what,
    paths,
    needs: [ottla, ...(needs ?? [])],
    program: () => typescript(file, ...words),
  }
}

/** The checks of a stock client, on a broker that the runner starts. */
function client(name: string, what: string, paths: Paths, program: () => Program): Row {
  return { name, what, paths, broker: 'plain', program }
}

function onPostgres(
  name: string,
  what: string,
  paths: Paths,
  file: string,
  ...words: string[]
): Row {
  return { ...script(name, what, paths, [postgres], file, ...words), limitMinutes: 20 }
}

const behindPgBouncer = (row: Row): Row => ({ ...row, needs: [...row.needs!, pgBouncer] })

function kinesis(sdk: string, what: string, ...needs: (() => unknown)[]): Row {
  const title = `the Kinesis gateway with ${what}, without users and with them`
  return script(`kinesis-${sdk}`, title, paths.KINESIS, needs, 'kinesis/sdks.ts', sdk)
}

function pubsub(name: string, language: string, program: () => Program): Row {
  const what = `the Pub/Sub gateway with Google's client for ${language}`
  return { name, what, paths: paths.PUBSUB, needs: [ottla], program }
}

function eventHubs(name: string, sdk: string, program: () => Program): Row {
  const what = `Event Hubs over AMQP with ${sdk}`
  return { name: `event-hubs-${name}`, what, paths: paths.EVENT_HUBS, needs: [ottla], program }
}

function eventStore(name: string, what: string, kills: number): Row {
  const needs = [java, javaClients, python]
  const row = script(
    name,
    what,
    paths.KEY_INDEX,
    needs,
    'event-store/event-store.ts',
    `--kills=${kills}`,
  )
  return { ...row, limitMinutes: 20 }
}

function runningApps(name: string, what: string, paths: Paths, part: string): Row {
  return script(
    name,
    what,
    paths,
    [java, () => cellsOf(part)],
    'running-apps/running-apps.ts',
    part,
  )
}

function javaClient(version: string): Row {
  return client(`java-${version}`, `Java clients ${version}`, paths.JAVA, () =>
    javaProgram(`${javaChecks()}:${join(clientJars(version), '*')}`, 'Checks'),
  )
}

const pythonClient = (name: string, what: string) =>
  client(name, what, paths.PYTHON, () => pythonProgram(name))
const goClient = (name: string) =>
  client(name, name, paths.GO, () => ({ command: goProgram(name), parameters: [] }))

function kafkasOwnTests(
  name: string,
  subject: 'requests' | 'tools',
  part: NonNullable<Row['part']>,
): Row {
  const what = `integration tests of Apache Kafka ${kafkaVersion} for its ${subject}`
  return {
    name,
    what,
    paths: paths.KAFKA_TESTS,
    limitMinutes: 30,
    program: () => kafkaTestsOf(subject),
    part,
  }
}

function onImage(name: string, what: string, paths: Paths, program: () => Program): Row {
  return { name, what, paths, runs: 'on fixed ports', needs: [containerImage], program }
}

function onKubernetes(
  name: string,
  what: string,
  paths: Paths,
  file: string,
  ...more: (() => unknown)[]
): Row {
  const needs = [ottla, root, helm, ip, iptables, ...more, () => kubernetes('kubectl')]
  return {
    name,
    what,
    paths,
    runs: 'alone',
    needs,
    program: () => inNamespaces(typescript(`kubernetes/${file}`)),
  }
}

/** The slow and system tests of a group in `test-groups.ts`. */
function tests(name: string, paths: Paths, variables?: () => Program['environment']): Row {
  const files = TEST_GROUPS[name]!.map((start) => `test/${start}*`).join(', ')
  return {
    name,
    what: `the slow and system tests in ${files} that no other suite has`,
    paths,
    runs: 'on fixed ports',
    program: () => withVariables(variables?.())(testsOf(name)),
  }
}

function simulation(name: string, what: string, paths: Paths, options: string): Row {
  return {
    name: `sim-${name}`,
    what: `the simulation of ${what}`,
    paths,
    program: () => simulationOf(options),
  }
}

/** Runs the program of another suite with a change. */
function variant(
  name: string,
  of: Row,
  what: string,
  paths: Paths,
  ...changes: ((program: Program) => Program)[]
): Row {
  const program = () => changes.reduce((each, change) => change(each), of.program())
  return { ...of, name, what: `of the suite ${of.name}: ${what}`, paths, program }
}

const ofCommit = () => ({ OTTLA_TEST_SEED: String(seedOfCommit()) })

const KAFKAJS: Row = {
  name: 'kafkajs',
  what: 'kafkajs 2.2.4, the main suite',
  paths: [
    ...paths.KAFKAJS,
    ...below('src', 'base/', 'broker/', 'config/', 'env/', 'cli/commands/'),
    ...own('runner/', 'servers/'),
  ],
  program: kafkajsTests,
}
const CODECS = script(
  'codecs',
  'real data in every codec, through compaction',
  paths.CODECS,
  [kcat, tool('apt-cache')],
  'codecs/codecs.ts',
)
const RUNTIMES: Row = {
  name: 'runtimes',
  what: 'the packed package with each installer, runtime and test runner',
  paths: paths.RUNTIMES,
  limitMinutes: 25,
  needs: [ottla],
  program: () => typescript('runtimes/runtimes.ts'),
}
const OPTIONS = tests('tests-options', paths.OPTIONS)

const WITH_NPM = withWords('^npm: (.* in Node|Jest with node|the README|Vitest with \\w+ and node)')
const REQUEST_TESTS = ['JoinGroup', 'SyncGroup', 'OffsetCommit', 'TxnOffsetCommit'].map(
  (name) => `kafka.server.${name}RequestTest`,
)
const TOOL_TESTS = [
  'DeleteRecordsCommand',
  'LogDirsCommand',
  'consumer.group.DeleteConsumerGroups',
].map((name) => `org.apache.kafka.tools.${name}Test`)

/** All of these pass on the code of each release. */
const release: readonly Row[] = [
  KAFKAJS,
  {
    name: 'kcat',
    what: 'kcat on librdkafka 2.0.2',
    paths: [...paths.CLIENT, ...own('kcat/')],
    needs: [kcat, tool('apt-cache')],
    program: () => typescript('kcat/kcat.ts'),
  },
  javaClient('4.4.0'),
  javaClient('3.9.1'),
  javaClient('3.0.2'),
  pythonClient('confluent', 'confluent-kafka on the newest librdkafka'),
  pythonClient('aiokafka', 'aiokafka'),
  pythonClient('kafka-python', 'kafka-python'),
  goClient('franz-go'),
  goClient('sarama'),
  client(
    'confluent-rust',
    "Confluent's client in Rust (minutes to build)",
    [...paths.CLIENT, ...own('rust/')],
    () => ({ command: rustProgram(), parameters: [] }),
  ),
  client(
    'confluent-javascript',
    '@confluentinc/kafka-javascript',
    [...paths.CLIENT, ...own('confluent-javascript/', 'node-apps/toolchain.ts')],
    () => ({
      ...typescript('confluent-javascript/checks.mjs'),
      environment: { CLIENT_MODULES: nodeAppModules() },
    }),
  ),
  client(
    'platformatic',
    '@platformatic/kafka 2',
    [...paths.CLIENT, ...own('platformatic/')],
    () => ({
      command: process.execPath,
      parameters: [join(compatFolder, 'platformatic/checks.mjs')],
      environment: { CLIENT_MODULES: platformaticModules() },
    }),
  ),
  client(
    'share',
    'share groups of the Java client 4.4.0',
    [...broker('share/', 'group/share/', 'api/'), ...own('java/ShareChecks.java')],
    () => ({
      ...javaProgram(`${javaChecks()}:${join(javaClients(), '*')}`, 'ShareChecks'),
      environment: target() === 'ottla' ? { BROKER_IS_OTTLA: '1' } : {},
    }),
  ),
  client(
    'streams-groups',
    `Kafka Streams ${kafkaVersion} with group.protocol=streams`,
    [...broker('group/streams/', 'api/'), ...own('java/StreamsChecks.java')],
    () =>
      javaProgram(
        `${join(streamsJars(), '*')}:${join(kafkaJars(), '*')}`,
        join(compatFolder, 'java/StreamsChecks.java'),
      ),
  ),
  kafkasOwnTests('kafka-tests', 'requests', {
    what: 'joins and commits',
    seconds: 50,
    narrow: withWords(...REQUEST_TESTS),
  }),
  kafkasOwnTests('kafka-tests-tools', 'tools', {
    what: 'three commands',
    seconds: 50,
    narrow: withWords(...TOOL_TESTS),
  }),
  {
    ...script(
      'like',
      'the facts and answers of Kafka 4.4, 4.0, 3.9 and 3.6 beside those of --like',
      paths.LIKE,
      [java, () => Object.values(VERSIONS).map((version) => kafkaJars(version))],
      'like/like.ts',
    ),
    limitMinutes: 30,
    part: {
      what: 'Kafka 4.4 with three seeds',
      seconds: 55,
      narrow: withVariables({ OTTLA_TEST_RELEASE: 'kafka-4.4', OTTLA_TEST_RUNS: '3' }),
    },
  },
  CODECS,
  {
    name: 'oauth',
    what: 'the page on OAuth, with a real identity provider and stock clients',
    paths: [
      ...below(
        'src',
        'security/sasl/',
        'client/oauth/',
        'client/broker-connection',
        'mirror/source',
      ),
      'docs/operating/oauth.md',
      ...own('oauth/'),
    ],
    needs: [java, tool('openssl'), python, kafkaJars, oidcProvider],
    program: () => typescript('oauth/oauth.ts'),
    runs: 'on fixed ports',
  },
  {
    name: 'security',
    what: 'stock clients over TLS and SASL',
    paths: ['src/security/', ...broker('server/', 'api/authorization/'), ...own('security/')],
    needs: [java, tool('keytool'), tool('openssl'), kcat, python, kafkaJars],
    program: () => typescript('security/security.ts'),
  },
  {
    name: 'console',
    what: 'Java console tools',
    paths: [...broker('api/'), ...own('java/console.ts', 'java/java-tool.ts', 'java/Tools.java')],
    needs: [java, kafkaJars],
    program: () => typescript('java/console.ts'),
  },
  {
    name: 'tools',
    what: "our command line beside Kafka's",
    paths: ['src/cli/tools/kafka/', ...own('java/same-output.ts', 'java/java-tool.ts')],
    needs: [java, kafkaJars],
    program: () => typescript('java/same-output.ts'),
  },
  {
    name: 'compose-scripts',
    what: 'the setup scripts of Compose files, compared with bash',
    paths: ['src/cli/compose/', ...own('compose-scripts/')],
    needs: [ottla],
    program: () => typescript('compose-scripts/compose-scripts.ts'),
  },
  script(
    'shells',
    'completion in bash, zsh and fish',
    ['src/cli/tools/completion/', 'src/cli/command-table.ts', ...own('shells/')],
    [() => shell('zsh'), () => shell('fish')],
    'shells/shells.ts',
  ),

  {
    name: 'cluster',
    what: 'Kafka tools on three nodes, and clients while they are killed',
    paths: [...paths.REPLICATION, 'src/cli/tools/moves/', ...own('cluster/')],
    needs: [java, kafkaJars],
    program: () => typescript('cluster/cluster.ts'),
    runs: 'on fixed ports',
  },
  {
    name: 'separation',
    what: 'three nodes that cannot hear each other (root, iptables)',
    paths: [...paths.REPLICATION, ...own('cluster/')],
    needs: [java, iptables, kafkaJars],
    program: () => typescript('cluster/separation.ts'),
    runs: 'on fixed ports',
  },
  {
    name: 'disks',
    what: 'three nodes whose volumes run full or fail (root, a C compiler)',
    paths: [...broker('log/', 'replica/', 'quorum/'), ...own('cluster/')],
    needs: [java, tool('cc'), kafkaJars],
    program: () => typescript('cluster/disks.ts'),
    runs: 'on fixed ports',
  },
  {
    name: 'transactions',
    what: 'transactions and a live consumer on three nodes that are killed',
    paths: [...paths.TRANSACTIONS, ...paths.REPLICATION, ...own('cluster/')],
    needs: [java, javaClients],
    program: () => typescript('cluster/transactions.ts'),
  },
  {
    name: 'streams',
    what: 'Kafka Streams, exactly once, on three nodes that are killed',
    paths: [...paths.TRANSACTIONS, ...paths.GROUPS, ...own('cluster/')],
    needs: [java, streamsJars],
    program: () => typescript('cluster/streams.ts'),
  },
  {
    name: 'busy',
    what: 'librdkafka on three nodes, through pauses, starved processors and network cuts',
    paths: [...paths.REPLICATION, ...paths.GROUPS, ...paths.TRANSACTIONS, ...own('busy/')],
    needs: [java, kafkaJars, python],
    program: () => typescript('busy/busy.ts'),
    runs: 'alone',
  },
  {
    name: 'rolling',
    what: 'a producer and two consumers of each stock client through a rolling restart',
    paths: [...paths.REPLICATION, ...paths.GROUPS, ...own('rolling/', 'chaos/', 'go/chaos/')],
    needs: [
      java,
      javaClients,
      streamsJars,
      python,
      platformaticModules,
      () => goProgram('chaos-consumers', 'go/chaos/consumers'),
      () => goProgram('chaos-producers', 'go/chaos/producers'),
      () => rustProgram('rust', 'producers'),
    ],
    program: () => typescript('rolling/rolling.ts'),
    runs: 'alone',
  },
  eventStore('event-store', 'conditional appends of stock clients while leaders are killed', 2),
  {
    name: 'topic-checks',
    what: 'schema validation and back-pressure with Java, librdkafka and kafkajs',
    paths: ['src/services/schemas/validation/', ...broker('replica/'), ...own('topic-checks/')],
    needs: [ottla, java, javaClients, python],
    program: () => typescript('topic-checks/topic-checks.ts'),
  },
  {
    name: 'import',
    what: 'clients of an Apache Kafka that is replaced by Ottla with its data',
    paths: ['src/cli/import/', ...broker('log/recovery/', 'log/segments/'), ...own('import/')],
    needs: [ottla, java, kafkaJars],
    program: () => typescript('import/import.ts'),
  },
  {
    name: 'mirror',
    what: 'a Java group and its producers that move from Apache Kafka over a mirror, under load',
    paths: paths.MIRROR,
    needs: [ottla, java, kcat, kafkaJars, javaClients, kafkaStoreJars],
    program: () => typescript('mirror/mirror.ts'),
  },
  {
    name: 'mirror-cluster',
    what: 'the cut-over from three brokers of Apache Kafka, while one of them is killed',
    paths: [...paths.MIRROR, 'src/client/'],
    needs: [ottla, java, kcat, kafkaJars, javaClients],
    program: () => typescript('mirror/cut-over.ts'),
  },
  {
    name: 'tiered',
    what: "tiered storage in SeaweedFS: Kafka's answers, and leaders that die during uploads",
    paths: [...paths.BUCKET, ...own('tiered/')],
    needs: [ottla, java, kafkaJars, javaClients, kafkaStoreJars, weed],
    program: () => typescript('tiered/tiered.ts'),
  },
  {
    name: 'restore',
    what: 'three nodes that lose all disks, and are restored from SeaweedFS under running clients',
    paths: [
      ...paths.BUCKET,
      ...broker('backup/'),
      'src/cli/restore/',
      ...own('restore/'),
      'docs/operating/deleted-topic.md',
    ],
    needs: [ottla, java, kcat, javaClients, weed],
    program: () => typescript('restore/restore.ts'),
  },
  {
    name: 'operations',
    what: 'the Helm chart, the alerts and the dashboard',
    paths: [
      ...below('deploy', 'helm/', 'prometheus/', 'grafana/'),
      ...broker('metrics/'),
      'src/launch/',
      ...below('src/services', 'jobs/', 'connect/runtime/', 'sql/query-data.ts', 'webhooks/'),
      ...own('operations/'),
    ],
    needs: [ottla, helm, prometheus],
    program: () => typescript('operations/operations.ts'),
  },
  {
    name: 'alerts',
    what: 'no alert for a healthy pipeline, and the alert and the remedy of each harm',
    paths: [
      ...paths.NOTICES,
      'deploy/helm/ottla/files/rules.yaml',
      'src/mirror/',
      ...own('operations/prometheus.ts'),
    ],
    needs: [ottla, prometheus, postgres],
    program: () => typescript('alerts/alerts.ts'),
  },
  {
    name: 'alerts-nodes',
    what: 'each alert on nodes, from nodes that have its fault',
    paths: [
      ...broker('metrics/'),
      'src/launch/',
      'deploy/helm/ottla/files/rules.yaml',
      ...own('alerts/node-', 'alerts/faults.cjs', 'operations/prometheus.ts'),
    ],
    needs: [ottla, prometheus],
    program: () => typescript('alerts/node-alerts.ts'),
  },
  {
    name: 'exporter',
    what: "the manual's scrapes for the dashboards of kafka_exporter",
    paths: [
      ...broker('metrics/'),
      'docs/operating/dashboards.md',
      ...own('exporter/', 'operations/prometheus.ts'),
    ],
    needs: [ottla, prometheus],
    program: () => typescript('exporter/exporter.ts'),
  },
  onPostgres(
    'remedies',
    'each remedy, pasted twice beside bystanders',
    paths.NOTICES,
    'alerts/remedies.ts',
  ),

  {
    name: 'chaos',
    what: 'right programs of stock clients, and the examples, under --chaos with several seeds',
    paths: [...paths.CHAOS, ...own('chaos/', 'go/chaos/')],
    limitMinutes: 20,
    needs: [
      ottla,
      java,
      javaClients,
      python,
      platformaticModules,
      () => goProgram('chaos', 'go/chaos'),
    ],
    program: () => typescript('chaos/chaos.ts'),
  },
  {
    name: 'redelivery',
    what: 'consumers of stock clients that catch no error, under redelivery and member-join',
    paths: [...paths.CHAOS, ...own('chaos/', 'go/chaos/', 'rust/')],
    needs: [
      java,
      streamsJars,
      python,
      platformaticModules,
      () => goProgram('chaos-consumers', 'go/chaos/consumers'),
      () => rustProgram('rust', 'consumers'),
    ],
    program: () => typescript('chaos/redelivery.ts'),
    // Its 16 clusters share one thread, which needs a processor of its own.
    runs: 'alone',
  },
  {
    name: 'bugs',
    what: 'applications with classic bugs, and their mended twins, under --chaos and --check',
    paths: [...paths.CHAOS, ...own('bugs/')],
    limitMinutes: 40,
    needs: [ottla, tool('javac'), javaClients, python],
    program: () => typescript('bugs/bugs.ts'),
  },
  variant('runtimes-part', RUNTIMES, 'npm and Node', paths.RUNTIMES, WITH_NPM),
  script(
    'node-apps',
    'docs/testing.md with NestJS and three clients, in Vitest and Jest',
    ['src/embed/', 'examples/nestjs/', 'docs/clients.md', ...own('node-apps/')],
    [nodeAppModules, platformaticModules],
    'node-apps/node-apps.ts',
  ),
  script(
    'node-recipes',
    'the waits and their twins with three clients, in Vitest and Jest',
    ['src/embed/', 'docs/testing.md', ...own('node-apps/')],
    [nodeAppModules, platformaticModules],
    'node-apps/recipes.ts',
  ),
  runningApps(
    'running-apps',
    'shuffled tests in pytest and Go on services that keep running',
    [
      'src/embed/',
      ...below('examples', 'pytest/', 'go-test/'),
      ...own('running-apps/', 'go/billing/'),
    ],
    'defaults',
  ),
  {
    name: 'manual',
    what: 'the programs of docs/clients.md in Python, Java and Go',
    paths: ['docs/clients.md', ...own('manual/')],
    needs: [ottla, python, javaClients, () => goProgram('franz-go')],
    program: () => typescript('manual/clients.ts'),
  },
  {
    name: 'orders',
    what: 'examples/orders with the packed package',
    paths: ['examples/orders/', 'src/embed/', 'src/launch/', ...own('orders/')],
    needs: [ottla],
    program: () => typescript('orders/orders.ts'),
  },
  {
    name: 'replace-kafka',
    what: 'suites in Node, Python and Java with the packed package, on one node and on three',
    paths: ['examples/replace-kafka/', 'src/cli/commands/', ...own('replace-kafka/')],
    needs: [examplePython, exampleRepository],
    program: () => typescript('replace-kafka/replace-kafka.ts'),
  },
  {
    name: 'without-docker',
    what: 'the recipes for Testcontainers in Java, Python, Go and Node, under ottla run',
    paths: [
      'docs/guides/container-recipes.md',
      'src/embed/admin/admin-brokers.ts',
      ...own('containers/without-docker.ts', 'containers/recipes/'),
    ],
    needs: [
      ottla,
      containerJars,
      containerModules,
      recipeJars,
      recipePython,
      tsJestModules,
      () => goProgram('containers', 'containers/go'),
    ],
    program: () => typescript('containers/without-docker.ts'),
  },
  {
    name: 'engine',
    what: 'Testcontainers for Node, Python and Go, under ottla run --testcontainers',
    paths: [
      ...paths.ENGINE,
      ...own('engine/engine.ts', 'engine/images.ts', 'engine/node-modules.ts'),
      ...own('containers/go/', 'containers/stock_modules.py'),
    ],
    needs: [ottla, engineModules],
    program: () =>
      typescript('engine/engine.ts', python(), goProgram('containers', 'containers/go')),
  },
  {
    name: 'engine-jvm',
    what: 'Testcontainers for Java and Spring Boot, under ottla run --testcontainers',
    paths: [...paths.ENGINE, ...own('engine/jvm', 'engine/java/', 'java/engine-pom.xml')],
    needs: [ottla, engineJars],
    program: () => typescript('engine/jvm.ts'),
  },
  {
    name: 'engine-quarkus',
    what: 'the Dev Services of Quarkus for Kafka, under ottla run --testcontainers',
    paths: [...paths.ENGINE, ...own('engine/jvm', 'engine/quarkus/')],
    needs: [ottla, quarkusOptions],
    program: () => typescript('engine/jvm.ts', 'quarkus'),
  },
  {
    name: 'engine-rust',
    what: 'Testcontainers for Rust, under ottla run --testcontainers (minutes to build)',
    paths: [...paths.ENGINE, ...own('containers/rust')],
    needs: [ottla],
    program: () =>
      underEngine(
        typescript('containers/rust-modules.ts', rustProgram('containers/rust', 'containers')),
      ),
  },
  {
    name: 'spring',
    what: 'examples/spring and the Maven module of the packed package, on Spring Boot 3 and 4',
    paths: paths.SPRING,
    needs: [ottla, springRepository],
    program: () => typescript('spring/spring.ts'),
    part: { what: "the guide's Maven build", seconds: 85, narrow: withWords('--part') },
  },
  {
    name: 'ledger',
    what: 'examples/ledger with the packed package',
    paths: ['examples/ledger/', ...broker('log/keys/'), 'src/gateways/http/', ...own('ledger/')],
    needs: [ottla],
    program: () => typescript('ledger/ledger.ts'),
  },
  {
    name: 'fraud',
    what: 'examples/fraud with the packed package',
    paths: ['examples/fraud/', 'src/services/sql/', 'src/services/webhooks/', ...own('fraud/')],
    needs: [ottla],
    program: () => typescript('fraud/fraud.ts'),
  },
  {
    name: 'sensors',
    what: 'examples/sensors with the packed package',
    paths: ['examples/sensors/', 'src/gateways/mqtt/', ...own('sensors/')],
    needs: [ottla],
    program: () => typescript('sensors/sensors.ts'),
  },
  onPostgres(
    'pipeline',
    "the guide's pipeline, and a year of its life",
    paths.YEAR,
    'pipeline/pipeline.ts',
    '2',
  ),
  onPostgres(
    'pipeline-snapshots',
    'snapshots that delete stale rows, and the remedies of the source',
    paths.YEAR,
    'pipeline/snapshots.ts',
  ),
  behindPgBouncer(
    onPostgres(
      'poolers',
      'the source and the sink in each mode of PgBouncer',
      [...paths.PIPELINE, ...own('pipeline/', 'servers/pgbouncer.ts')],
      'pipeline/poolers.ts',
    ),
  ),
  behindPgBouncer(
    onPostgres(
      'outages',
      'outside servers that fail or go back in time',
      [
        ...paths.POSTGRES,
        ...connect('converters/registry/'),
        ...below('src', 'mirror/', 'client/oauth/', 'env/node/stores/', 'services/push/'),
        ...own('outages/'),
      ],
      'outages/outages.ts',
    ),
  ),
  onPostgres(
    'promotions',
    'standbys that are promoted under pgbench',
    [...paths.POSTGRES, ...own('pipeline/')],
    'pipeline/promotions.ts',
  ),
  onPostgres(
    'cdc',
    'examples/cdc with the packed package',
    ['examples/cdc/', 'src/services/connect/', ...own('cdc/')],
    'cdc/cdc.ts',
  ),
  tests('tests-older-nodes', paths.OLDER_NODES, () => ({
    OTTLA_FORMER_MAIN: lastReleaseMain(),
    OTTLA_OLDER_MAIN: olderReleaseMain(),
  })),
  script(
    'release-kafkajs',
    "the suite of kafkajs of the last release, against today's package",
    [...paths.CLIENT, ...paths.RELEASE],
    [lastReleaseMain],
    'last-release/last-release.ts',
    'kafkajs',
  ),
  script(
    'release-examples',
    "the examples of the last release, against today's package",
    [...below('src', 'cli/', 'embed/', 'gateways/', 'services/'), ...paths.RELEASE],
    [lastReleaseMain, examplePython, exampleRepository, postgres],
    'last-release/last-release.ts',
    'examples',
  ),
  {
    ...onImage(
      'containers',
      'the container image, compose files, OttlaContainer',
      [...paths.IMAGE, 'docs/containers.md'],
      () => ({
        ...typescript('containers/containers.ts'),
        environment: { ZOOKEEPER_JARS: zooKeeperJars() },
      }),
    ),
    part: {
      what: 'codecs, OttlaContainer, init files and the secured Compose file',
      seconds: 150,
      narrow: withWords('--part'),
    },
  },
  onImage('containers-node', 'the image under Testcontainers for Node', paths.IMAGE, () => ({
    ...typescript('containers/stock-modules.ts'),
    environment: { CLIENT_MODULES: containerModules() },
  })),
  onImage(
    'containers-java',
    'the image under Testcontainers for Java',
    [...paths.IMAGE, 'docs/containers.md'],
    () => ({
      command: java(),
      parameters: [...javaOptions(), '-cp', containerJars(), 'StockModules', image, olderImage],
    }),
  ),
  onImage('containers-python', 'the image under Testcontainers for Python', paths.IMAGE, () => ({
    command: python(),
    parameters: [
      '-W',
      'ignore',
      join(compatFolder, 'containers/stock_modules.py'),
      image,
      olderImage,
    ],
  })),
  onImage('containers-go', 'the image under Testcontainers for Go', paths.IMAGE, () => ({
    command: goProgram('containers', 'containers/go'),
    parameters: [image],
  })),
  {
    name: 'containers-rust',
    what: 'the image under Testcontainers for Rust (minutes to build)',
    paths: paths.IMAGE,
    needs: [containerImage],
    program: () =>
      typescript('containers/rust-modules.ts', rustProgram('containers/rust', 'containers'), image),
    runs: 'on fixed ports',
  },

  {
    name: 'browser',
    what: 'the web console in Chromium',
    paths: ['src/services/console/', 'src/services/analysis/', ...own('browser/')],
    needs: [chromium],
    program: () => typescript('browser/browser.ts'),
  },
  {
    name: 'browser-records',
    what: "the console's list of records, while its topic is written and created again",
    paths: ['src/services/console/', ...own('browser/')],
    needs: [chromium],
    program: () => typescript('browser/records.ts'),
  },
  {
    name: 'browser-jobs',
    what: "the console's forms, queries, webhooks over HTTPS, and redrives",
    paths: ['src/services/console/', 'src/services/webhooks/', ...own('browser/')],
    needs: [chromium],
    program: () => typescript('browser/jobs.ts'),
  },
  {
    name: 'browser-figures',
    what: "the console's charts, previews and hidden lists, and names such as ..",
    paths: ['src/services/console/', 'src/services/analysis/', ...own('browser/')],
    needs: [chromium],
    program: () => typescript('browser/figures.ts'),
  },
  {
    name: 'browser-logins',
    what: 'the console over TLS, with a password and with a client certificate',
    paths: ['src/services/console/', 'src/http/', ...own('browser/')],
    needs: [chromium, tool('openssl')],
    program: () => typescript('browser/logins.ts'),
  },
  {
    name: 'browser-cluster',
    what: 'the console of ottla cluster, whose nodes are killed and restarted',
    paths: ['src/services/console/', ...connect('runtime/'), ...own('browser/')],
    needs: [chromium],
    program: () => typescript('browser/on-a-cluster.ts'),
  },
  {
    name: 'browser-kafka',
    what: 'the console and a sink on Apache Kafka',
    paths: ['src/services/console/', ...connect('runtime/'), ...own('browser/')],
    needs: [chromium, java, kafkaJars],
    program: () => typescript('browser/on-kafka.ts'),
  },
  {
    name: 'browser-readers',
    what: "Confluent's deserializers on the console's copies, and LibreOffice on its export",
    paths: ['src/services/console/', 'src/services/schemas/formats/', ...own('browser/')],
    needs: [chromium, python, libreOffice],
    program: () => typescript('browser/readers.ts'),
  },
  {
    name: 'schema-registry',
    what: 'the serializers of confluent-kafka',
    paths: ['src/services/registry/', 'src/services/schemas/', ...own('python/schema')],
    broker: 'with a Schema Registry',
    needs: [ottla],
    program: () => pythonProgram('schema-registry'),
  },
  {
    name: 'avro',
    what: "the Schema Registry's verdicts beside those of Avro for Java",
    paths: ['src/services/schemas/formats/avro', ...own('avro/')],
    needs: [ottla, java, avroJars],
    program: () => typescript('avro/avro.ts'),
  },
  {
    name: 'compose-config',
    what: 'what --compose reads from a project, beside docker-compose config',
    paths: ['src/cli/compose/', ...own('compose-config/')],
    needs: [ottla, dockerCompose],
    program: () => typescript('compose-config/compose-config.ts'),
  },
  {
    name: 'protoc',
    what: "the Schema Registry's descriptors beside those of protoc",
    paths: ['src/services/schemas/formats/proto', ...own('protoc/')],
    needs: [ottla, protoc],
    program: () => typescript('protoc/protoc.ts'),
  },
  script(
    'flink',
    "continuous queries beside Flink's, also while nodes are killed",
    paths.QUERIES,
    [flinkClassPath],
    'flink/flink.ts',
  ),
  {
    name: 'connect-client',
    what: 'kafka-connect-py manages a connector of ottla connect',
    paths: [...connect('rest/'), ...own('connect-api/', 'python/connect')],
    needs: [ottla, kafkaConnectPy],
    program: () => typescript('connect-api/stock-client.ts'),
  },
  {
    name: 'connect-answers',
    what: "the REST API beside Kafka Connect's, and ottla connector against that",
    paths: [...connect('rest/', 'validation/', 'plugins/'), ...own('connect-api/')],
    needs: [ottla, tool('javac'), kafkaJars],
    program: () => typescript('connect-api/same-answers.ts'),
  },
  onPostgres(
    'connect-in-a-cluster',
    'connectors in nodes that are killed, hang, and lose their majority for a minute',
    [...paths.WORKERS, ...own('connect-runtime/')],
    'connect-runtime/in-a-cluster.ts',
    '--outage=60',
  ),
  {
    name: 'redrive-on-kafka',
    what: 'ottla redrive on Apache Kafka, which is killed and goes on',
    paths: ['src/services/console/redrive', 'src/client/', ...own('operations/redrive')],
    needs: [ottla, java, kafkaJars],
    program: () => typescript('operations/redrive-on-kafka.ts'),
  },
  {
    name: 'connect-on-kafka',
    what: 'workers of ottla connect on Apache Kafka, which hang and are killed',
    paths: [...paths.WORKERS, 'src/client/', ...own('connect-runtime/')],
    needs: [ottla, java, kafkaJars, postgres],
    program: () => typescript('connect-runtime/on-kafka.ts'),
  },
  onPostgres(
    'postgres-source',
    'the source on PostgreSQL, interrupted everywhere, and its errors',
    [...paths.POSTGRES, ...own('postgres-source/')],
    'postgres-source/source.ts',
  ),
  {
    name: 'debezium',
    what: "the source's records beside Debezium's, byte for byte, and a worker that is killed",
    paths: [...paths.POSTGRES, ...own('postgres-source/', 'servers/debezium.ts')],
    needs: [ottla, java, kafkaJars, debeziumJars, postgres],
    program: () => typescript('postgres-source/debezium.ts'),
  },
  onPostgres(
    'postgres-sink',
    'the sink on PostgreSQL, batch by batch',
    paths.PIPELINE,
    'postgres-sink/sink.ts',
  ),
  onPostgres(
    'pgbench',
    'a database copied under load, while workers, broker and connections are killed',
    [...paths.PIPELINE, ...paths.WORKERS],
    'postgres-sink/pgbench.ts',
  ),
  {
    name: 'lake',
    what: 'Parquet and JSON Lines in SeaweedFS while workers die; converters beside those of Java',
    paths: [...connect('files/', 'converters/'), ...own('lake/')],
    needs: [ottla, java, kafkaJars, debeziumJars, python, pyarrow, weed],
    program: () => typescript('lake/lake.ts'),
  },
  {
    name: 'lake-readers',
    what: 'pyspark, pyarrow and DuckDB read whole folders of Parquet files, as the guide says',
    paths: [...connect('files/'), 'docs/guides/lake-sink.md', ...own('lake/')],
    needs: [ottla, java, readersPython],
    program: () => typescript('lake/whole-folders.ts'),
  },
  {
    name: 'transforms',
    what: 'transforms and predicates beside those of Kafka and Debezium',
    paths: [...connect('transforms/', 'data/'), ...own('transforms/')],
    needs: [ottla, java, kafkaJars, debeziumJars],
    program: () => typescript('transforms/transforms.ts'),
  },
  {
    name: 'transform-pipelines',
    what: "transforms and Protobuf between PostgreSQL, files and Confluent's deserializer",
    paths: [...connect('transforms/', 'converters/'), ...own('transforms/')],
    needs: [ottla, postgres, python, protoc],
    program: () => typescript('transforms/pipelines.ts'),
  },

  {
    name: 'http',
    what: 'the HTTP gateway with curl and Chromium, and the driver map',
    paths: ['src/gateways/http/', 'src/http/', 'examples/driver-map/', ...own('http/')],
    needs: [ottla, tool('curl'), chromium, cloudEventsSdk],
    program: () => typescript('http/http.ts'),
  },
  kinesis('js', 'the AWS SDK for JavaScript'),
  kinesis('boto3', 'boto3', boto3),
  kinesis('java', 'the AWS SDK for Java', javaSdkClassPath),
  {
    name: 'kcl',
    what: 'the Kinesis Client Library, with fan-out and polling, through a split and a merge',
    paths: paths.KINESIS,
    needs: [ottla, kclClassPath, moto],
    program: () => typescript('kinesis/kcl.ts'),
  },
  {
    ...pubsub('pubsub-node', 'Node and curl', () => typescript('pubsub/node-checks.ts')),
    needs: [ottla, tool('curl')],
  },
  pubsub('pubsub-python', 'Python', () =>
    typescript('pubsub/sdks.ts', pubsubPython(), join(compatFolder, 'pubsub/python_checks.py')),
  ),
  pubsub('pubsub-go', 'Go', () => typescript('pubsub/sdks.ts', pubsubGoChecks())),
  {
    name: 'event-hubs',
    what: 'the guide to Event Hubs with the Java client and confluent-kafka',
    paths: [...paths.EVENT_HUBS, 'docs/guides/event-hubs.md'],
    needs: [ottla, tool('javac'), javaClients, python],
    program: () => typescript('event-hubs/clients.ts'),
  },
  eventHubs('processors', 'two event processors, while a node of three is killed', () =>
    typescript('event-hubs/processors.ts'),
  ),
  eventHubs('python', "Azure's SDK for Python, and Qpid Proton", () =>
    typescript('event-hubs/sdks.ts', ...eventHubsPython()),
  ),
  eventHubs('java', "Azure's SDK for Java", () =>
    typescript('event-hubs/sdks.ts', 'java', ...SHORT_LIVED, ...eventHubsJava()),
  ),
  eventHubs('go', "Azure's SDK for Go", () => typescript('event-hubs/sdks.ts', eventHubsGo())),
  {
    name: 'mqtt',
    what: "MQTT.js, paho-mqtt and mosquitto's clients, also against mosquitto",
    paths: ['src/gateways/mqtt/', ...own('mqtt/')],
    needs: [ottla, mosquitto, pahoPython],
    program: () => typescript('mqtt/mqtt.ts'),
  },
  {
    name: 'iot-hub',
    what: 'the SDKs of Azure IoT Hub for Node.js and Python, also across kill -9',
    paths: ['src/gateways/mqtt/', ...own('iot-hub/')],
    needs: [ottla, nodeSdks, pythonSdk],
    program: () => typescript('iot-hub/iot-hub.ts'),
  },

  tests('tests-enumeration', paths.CRASHES, ofCommit),
  tests('tests-sim', paths.SIMULATED),
  tests('tests-sim-breakages', paths.SIMULATED),
  tests('tests-sim-cluster', paths.CRASHES),
  tests('tests-sim-bad-disk', paths.CRASHES),
  tests('tests-sim-services', [...paths.SERVICES, ...paths.GATEWAYS, 'test/sim/']),
  tests('tests-log', paths.LOG),
  tests('tests-replication', [...paths.LOG, ...paths.REPLICATION]),
  tests('tests-broker', ['protocol/', ...below('src', 'broker/', 'security/', 'wire/')]),
  tests('tests-storage', [...paths.LOG, ...paths.BUCKET, ...broker('backup/', 'replica/')]),
  tests('tests-damage', [
    ...paths.LOG,
    ...paths.BUCKET,
    ...broker('backup/', 'replica/', 'quorum/'),
  ]),
  tests('tests-operator', [...paths.REPLICATION, 'src/cli/', 'docs/operating/']),
  tests('tests-procedures', [
    ...paths.LOG,
    ...paths.BUCKET,
    ...paths.REPLICATION,
    'src/cli/',
    'docs/operating/',
  ]),
  tests('tests-secured', paths.SECURED),
  tests('tests-hostile', [
    ...paths.CLIENT,
    ...paths.SERVICES,
    ...paths.GATEWAYS,
    'src/security/',
    'src/embed/admin/',
  ]),
  tests('tests-cli', [...below('src', 'cli/', 'config/', 'embed/', 'launch/'), ...paths.PACKAGE]),
  tests('tests-import-restore', [...paths.LOG, ...broker('backup/')]),
  tests('tests-tools', below('src', 'cli/tools/', 'cli/restore/', 'client/')),
  tests('tests-embed', ['src/embed/', 'src/launch/', ...paths.PACKAGE]),
  tests('tests-look-alikes', [
    'src/embed/',
    'src/mirror/',
    'src/client/',
    'src/broker/clock-comparison.ts',
  ]),
  tests('tests-docs', [
    'README.md',
    'docs/',
    'examples/',
    'src/cli/',
    'src/embed/',
    ...paths.PACKAGE,
  ]),
  tests('tests-mirror', ['src/mirror/', ...broker('mirror/'), 'src/client/']),
  tests('tests-services', paths.SERVICES),
  tests('tests-console', paths.SERVICES),
  tests('tests-year', [...paths.SERVICES, ...paths.GATEWAYS]),
  tests('tests-connect', [...paths.WORKERS, 'src/services/connect/']),
  tests('tests-sql', below('src/services', 'sql/', 'tables/', 'jobs/', 'state/')),
  tests('tests-gateways', [...paths.GATEWAYS, ...below('src/services', 'push/', 'webhooks/')]),
  tests('tests-protocols', paths.GATEWAYS),
  tests('tests-kinesis', ['src/gateways/kinesis/']),
  tests('tests-pubsub', ['src/gateways/pubsub/', 'src/services/push/']),
  tests('tests-mqtt', ['src/gateways/mqtt/']),
  tests('tests-others', [
    'protocol/',
    ...below('src', 'base/', 'client/', 'config/', 'env/', 'http/'),
    ...below('src', 'launch/', 'records/', 'security/'),
  ]),
  variant(
    'tests-options-part',
    OPTIONS,
    'ottla serve and startBroker',
    paths.OPTIONS,
    withWords('-t', '^(ottla serve|startBroker) takes|^has a probe'),
  ),
  {
    name: 'sockets',
    what: 'the contract of sockets, with 100 random runs',
    paths: ['src/env/node/net/', 'test/unit/env/socket-contract.test.ts'],
    program: () =>
      withVariables({ ...ofCommit(), OTTLA_TEST_RUNS: '100' })(
        npmTest('test:any', 'socket-contract'),
      ),
  },
  simulation('broker', 'one broker', paths.SIMULATED, '--seeds 8 --duration 6000'),
  simulation('cluster', 'a cluster', paths.SIMULATED, '--cluster --seeds 8 --duration 6000'),
  simulation(
    'power-cuts',
    'power cuts',
    paths.CRASHES,
    '--cluster --crashes --seeds 3 --duration 4000',
  ),
  simulation(
    'damage',
    'damage',
    paths.CRASHES,
    '--cluster --damage --tiered --seeds 2 --duration 6000',
  ),
  simulation(
    'blackouts',
    'a bad disk in a power cut',
    paths.CRASHES,
    '--cluster --blackouts --seeds 8 --duration 2000',
  ),
  simulation('restores', 'old copies and late nodes', paths.CRASHES, '--restores --seeds 12'),
  simulation(
    'services',
    'services',
    [...paths.SERVICES, ...paths.GATEWAYS, 'test/sim/'],
    '--services --seeds 5',
  ),
  simulation(
    'appends',
    'conditional appends',
    paths.CRASHES,
    '--cluster --counters --crashes --upkeep --seeds 2 --duration 4000',
  ),
  {
    name: 'disk-kill',
    what: 'kill -9 on real files',
    paths: paths.REAL_FILES,
    program: () => commands('real files', 'node test/disk/run.ts kill --seconds 30'),
  },
  {
    name: 'disk-full',
    what: 'a volume that fills up (needs root)',
    paths: paths.REAL_FILES,
    program: () => commands('a small volume', 'node test/disk/run.ts full'),
  },
  {
    name: 'small-container',
    what: 'loads on a node with 256 MiB',
    paths: [
      ...broker('server/', 'replica/fetch/'),
      ...below('src/config', 'memory-account.ts', 'memory-budgets.ts', 'node-memory.ts'),
      ...below('src/env/node/memory', 'heap-use.ts', 'memory-watch.ts'),
    ],
    runs: 'alone',
    program: () => commands('a watched process', 'node bench/small-container.ts --short'),
  },
  {
    name: 'from-git',
    what: 'the package, installed from a git URL',
    paths: [...paths.PACKAGE, ...own('install')],
    program: () => commands('npm', FROM_GIT),
  },
]

/** These look for new faults with many seeds or cases: at night, and after work on their subject. */
const search: readonly Row[] = [
  {
    name: 'flink-seeds',
    what: 'the suite flink with more seeds and kills',
    paths: paths.QUERIES,
    limitMinutes: 40,
    needs: [ottla, flinkClassPath],
    program: () =>
      typescript('flink/flink.ts', `--seeds=${seedsOfCommit(3)}`, '--kills=9', '--thorough'),
  },
  {
    name: 'pgbench-seeds',
    what: 'the suite pgbench in each format, with more seeds and faults',
    paths: [...paths.PIPELINE, ...paths.WORKERS],
    limitMinutes: 40,
    needs: [ottla, postgres],
    program: () =>
      typescript('postgres-sink/pgbench.ts', `--seeds=${seedsOfCommit(6)}`, '--faults=12'),
  },
  onPostgres(
    'postgres-random',
    'random tables of every type, and random ALTER TABLE, through the source and the sink',
    paths.PIPELINE,
    'postgres-sink/random-seeds.ts',
    '3',
    '62',
  ),
  eventStore('event-store-long', 'the suite event-store with more kills', 12),
  onPostgres(
    'pipeline-expiring',
    'the suite pipeline without compacted topics',
    paths.YEAR,
    'pipeline/pipeline.ts',
    '1',
  ),
  behindPgBouncer(
    onPostgres(
      'pipeline-pooled',
      'the year behind PgBouncer, with promoted standbys',
      [...paths.YEAR, ...own('servers/pgbouncer.ts', 'servers/standby.ts')],
      'pipeline/pipeline.ts',
      '--pooled',
      '2',
    ),
  ),
  tests('tests-secured-years', paths.SECURED, () => ({ OTTLA_FORMER_MAIN: lastReleaseMain() })),
  OPTIONS,
  runningApps(
    'running-apps-table',
    'running services that seek, assign, throw or run in parallel',
    ['src/embed/consumers/', 'src/embed/waits/', ...own('running-apps/', 'go/billing/')],
    'table',
  ),
  runningApps(
    'running-apps-spark',
    'the tests of running-apps on a streaming query of Spark',
    ['src/embed/consumers/', 'src/embed/waits/', ...own('running-apps/', 'java/spark-pom.xml')],
    'spark',
  ),
]

/** These are for a change to a dependency, the bundle, `src/env/node` or the chart. */
const platform: readonly Row[] = [
  RUNTIMES,
  variant(
    'from-git-npm12',
    RUNTIMES,
    'npm 12 from git',
    [...paths.PACKAGE, ...own('runtimes/')],
    withWords('^from git: npm'),
    withNpm12,
  ),
  variant(
    'runtimes-npm12',
    RUNTIMES,
    'npm 12',
    [...paths.RUNTIMES, 'README.md'],
    WITH_NPM,
    withNpm12,
  ),
  {
    name: 'go-vet',
    what: 'the linter on the programs in Go',
    paths: [
      ...own('go/', 'capture/every-version/', 'containers/go/', 'event-hubs/go/', 'pubsub/go/'),
      'bench/clients/fleet/',
      'bench/clients/franz-go/',
      'examples/go-test/',
    ],
    program: () => commands('go vet', '.ci/lint go'),
  },
  onKubernetes(
    'kubernetes',
    'the Helm chart on a real control plane: zones, clients outside, refusals and cluster ids',
    paths.CHART,
    'kubernetes.ts',
  ),
  onKubernetes(
    'kubernetes-upgrade',
    'the chart of the last release is upgraded and rolled back, with cached names',
    [...paths.CHART, 'src/launch/readiness.ts'],
    'upgrade.ts',
    lastReleaseMain,
  ),
]

export const suites: readonly Suite[] = suitesOf({ release, search, platform })
