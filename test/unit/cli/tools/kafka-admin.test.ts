import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { tool } from './tool-run.ts'

let broker: TestBroker
let directory: string

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'ottla-tools-'))
  broker = await startTestBroker({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  })
  await run('kafka-topics --create --topic t --partitions 2')
  await run('kafka-producer-perf-test --topic t --num-records 500 --record-size 10')
})
afterAll(async () => {
  await broker.close()
  rmSync(directory, { recursive: true })
})

async function run(line: string): Promise<string> {
  const words = line.split(' ').map((word) => word.replaceAll('@', `${directory}/`))
  const server = ['--bootstrap-server', `127.0.0.1:${broker.port}`]
  const { code, stdout, stderr } = await tool([...words, ...server])
  expect([code, stderr], line).toEqual([0, ''])
  return stdout
}

function file(name: string, content: object): void {
  writeFileSync(join(directory, name), JSON.stringify(content))
}

interface LogDir {
  readonly logDir: string
  readonly partitions: readonly object[]
}

const partitions = [
  { topic: 't', partition: 0, replicas: [1], offset: 1 },
  { topic: 't', partition: 1, replicas: [1], offset: -1 },
]

describe("Kafka's administration", () => {
  it('kafka-configs: topics, brokers, users', async () => {
    const topic = '--entity-type topics --entity-name t'
    const changes = 'retention.ms=1000,cleanup.policy=[compact,delete]'
    expect(await run(`kafka-configs --alter ${topic} --add-config ${changes}`)).toBe(
      'Completed updating config for topic t.\n',
    )
    expect(await run(`kafka-configs --describe ${topic}`)).toMatch(
      /^Dynamic configs for topic t are:\n {2}cleanup\.policy=compact,delete sensitive=false synonyms=\{DYNAMIC_TOPIC_CONFIG:cleanup\.policy=compact,delete, DEFAULT_CONFIG:/,
    )
    await run(`kafka-configs --alter ${topic} --delete-config retention.ms,cleanup.policy`)
    expect(await run(`kafka-configs --describe ${topic}`)).toBe(
      'Dynamic configs for topic t are:\n',
    )
    const ada = '--entity-type users --entity-name ada'
    await run(
      `kafka-configs --alter ${ada} --add-config SCRAM-SHA-512=[iterations=8192,password=p]`,
    )
    await run(`kafka-configs --alter ${ada} --add-config producer_byte_rate=1024`)
    expect(await run(`kafka-configs --describe ${ada}`)).toBe(
      "Quota configs for user-principal 'ada' are producer_byte_rate=1024.0\n" +
        "SCRAM credential configs for user-principal 'ada' are SCRAM-SHA-512=iterations=8192\n",
    )
    const app = '--entity-type clients --entity-default'
    await run(`kafka-configs --alter ${app} --add-config consumer_byte_rate=10485760`)
    expect(await run('kafka-configs --describe --entity-type clients')).toBe(
      'Quota configs for the default client-id are consumer_byte_rate=1.048576E7\n',
    )
  })

  it('kafka-configs: client metrics', async () => {
    const slow = '--entity-type client-metrics --entity-name slow'
    expect(await run(`kafka-configs --alter ${slow} --add-config interval.ms=1000`)).toBe(
      'Completed updating config for client-metric slow.\n',
    )
    const described = await run('kafka-configs --describe --client-metrics slow')
    expect(described).toBe(
      'Dynamic configs for client-metric slow are:\n' +
        '  interval.ms=1000 sensitive=false synonyms={DYNAMIC_CLIENT_METRICS_CONFIG:interval.ms=1000}\n',
    )
    expect(await run('kafka-configs --describe --entity-type client-metrics')).toBe(described)
    await run('kafka-configs --alter --client-metrics slow --delete-config interval.ms')
    expect(await run('kafka-configs --describe --entity-type client-metrics')).toBe('')
  })

  it.each([
    ['--topic 9', 'topic'],
    ['--broker 9', 'broker'],
    ['--client-metrics 9', 'client-metric'],
    ['--group 9', 'group'],
  ])('kafka-configs: there is no %s', async (entity, kind) => {
    expect(await run(`kafka-configs --describe ${entity}`)).toBe(
      `The ${kind} '9' doesn't exist and doesn't have dynamic config.\n`,
    )
  })

  it('kafka-configs: lists groups without members if they have a configuration', async () => {
    await run('kafka-configs --alter --group empty --add-config consumer.session.timeout.ms=50000')
    expect(await run('kafka-configs --describe --entity-type groups')).toMatch(
      /^Dynamic configs for group empty are:\n {2}consumer\.session\.timeout\.ms=50000 /m,
    )
  })

  it('kafka-configs: log levels, which the test decides here', async () => {
    expect(await run('kafka-configs --describe --broker-logger 1')).toBe(
      'Dynamic configs for broker-logger 1 are:\n  root=OFF sensitive=false synonyms={}\n',
    )
  })

  it.each([
    ['kafka-reassign-partitions --list', 'Error: Cluster authorization failed.\n'],
    [
      'kafka-leader-election --election-type preferred --all-topic-partitions',
      'You are not authorized to elect leaders. That needs the right Alter on the cluster.\n',
    ],
  ])('%s: fails without permission', async (line, message) => {
    const guarded = await startTestBroker({
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    })
    onTestFinished(() => guarded.close())
    const server = ['--bootstrap-server', `127.0.0.1:${guarded.port}`]
    const { code, stdout } = await tool([...line.split(' '), ...server])
    expect([code, stdout]).toEqual([1, message])
  })

  it('kafka-get-offsets', async () => {
    const sum = async (time: string) =>
      (await run(`kafka-get-offsets --topic t --time ${time}`))
        .split('\n')
        .reduce((total, line) => total + Number(line.split(':')[2] ?? 0), 0)
    expect([await sum('latest'), await sum('earliest')]).toEqual([500, 0])
    expect(await run('kafka-get-offsets --topic-partitions t:1- --time -2')).toBe('t:1:0\n')
  })

  it('kafka-reassign-partitions, kafka-leader-election, kafka-log-dirs', async () => {
    file('moves.json', { version: 1, partitions })
    file('topics.json', { version: 1, topics: [{ topic: 't' }] })
    const moves = '--reassignment-json-file @moves.json'
    expect(await run(`kafka-reassign-partitions --execute ${moves}`)).toContain(
      'Successfully started partition reassignments for t-0,t-1\n',
    )
    expect(await run(`kafka-reassign-partitions --verify ${moves}`)).toContain(
      'Reassignment of partition t-1 is completed.\n',
    )
    // There is no broker 2.
    const generate = '--generate --topics-to-move-json-file @topics.json --broker-list 1,2'
    const proposed = [0, 1].map(
      (partition) => `{"topic":"t","partition":${partition},"replicas":[1],"log_dirs":["any"]}`,
    )
    expect(await run(`kafka-reassign-partitions ${generate}`)).toContain(
      `{"version":1,"partitions":[${proposed}]}`,
    )
    expect(await run('kafka-reassign-partitions --list')).toBe(
      'No partition reassignments found.\n',
    )
    const preferred = 'kafka-leader-election --election-type preferred'
    expect(await run(`${preferred} --topic t --partition 0`)).toBe(
      'Valid replica already elected for partitions t-0\n',
    )
    const dirs = (await run('kafka-log-dirs --describe --topic-list t')).split('\n')[2] ?? ''
    expect(JSON.parse(dirs).brokers[0].logDirs[0].partitions).toHaveLength(2)
  })

  it('kafka-reassign-partitions moves replicas to the log directories in the file', async () => {
    const directories = ['/one', '/two']
    const other = await startTestBroker({ 'log.dirs': directories.join() })
    onTestFinished(() => other.close())
    const send = async (line: string) => {
      const server = ['--bootstrap-server', `127.0.0.1:${other.port}`]
      return (await tool([...line.split(' '), ...server])).stdout
    }
    await send('kafka-topics --create --topic t')
    const locate = async () =>
      JSON.parse((await send('kafka-log-dirs --describe --topic-list t')).split('\n')[2] ?? '')
        .brokers[0].logDirs.filter(({ partitions: { length } }: LogDir) => length === 1)
        .map(({ logDir }: LogDir) => logDir)
    const [from] = await locate()
    const to = directories.find((each) => each !== from)
    const move = { topic: 't', partition: 0, replicas: [1], log_dirs: [to] }
    file('directories.json', { version: 1, partitions: [move] })
    const words = `--reassignment-json-file ${join(directory, 'directories.json')}`
    const verify = () => send(`kafka-reassign-partitions --verify ${words}`)
    expect(await verify()).toContain(
      `Partition t-0 on broker 1 is not being moved from log dir ${from} to ${to}.`,
    )
    expect(await send(`kafka-reassign-partitions --execute ${words}`)).toContain(
      `Successfully started moving log directory to ${to} for replica t-0 with broker 1 \n`,
    )
    await expect.poll(verify).toContain('Reassignment of replica t-0-1 completed successfully.')
    expect(await locate()).toEqual([to])

    await send('kafka-producer-perf-test --topic t --num-records 500 --record-size 10000')
    file('directories.json', { version: 1, partitions: [{ ...move, log_dirs: [from] }] })
    const rate = 'replica.alter.log.dirs.io.max.bytes.per.second=1000 '
    expect(
      await send(
        `kafka-reassign-partitions --execute --replica-alter-log-dirs-throttle 1000 ${words}`,
      ),
    ).toContain('The replica-alter-dir throttle limit was set to 1000 B/s\n')
    expect(await verify()).toMatch(/Reassignment of replica t-0-1 is still in progress\.\n\n$/)
    expect(await send('kafka-configs --describe --broker 1')).toContain(rate)
    expect(await send(`kafka-reassign-partitions --cancel ${words}`)).toBe(
      'None of the specified partition reassignments are active.\n' +
        `Successfully started moving log directory to ${to} for replica t-0 with broker 1 \n` +
        'Clearing broker-level throttles on broker 1\nClearing topic-level throttles on topic t\n',
    )
    expect(await send('kafka-configs --describe --broker 1')).not.toContain(rate)
    expect(await verify()).toContain(`is not being moved from log dir ${to} to ${from}.`)
  })

  it('kafka-delete-records', async () => {
    file('offsets.json', { version: 1, partitions: partitions.slice(1) })
    expect(await run('kafka-delete-records --offset-json-file @offsets.json')).toMatch(
      /^Deleting .+\nRecords delete operation completed:\npartition: t-1\tlow_watermark: \d+\n$/,
    )
  })

  it('kafka-delete-records: a missing partition does not affect the others', async () => {
    await run('kafka-topics --create --topic short')
    await run('kafka-producer-perf-test --topic short --num-records 3 --record-size 9')
    const unknown = 'org.apache.kafka.common.errors.UnknownTopicOrPartitionException'
    const wanted = [
      { topic: 'missing', partition: 0, offset: 1 },
      { topic: 'short', partition: 9, offset: 1 },
      { topic: 'short', partition: 0, offset: 2 },
    ]
    file('missing.json', { version: 1, partitions: wanted })
    expect(await run('kafka-delete-records --offset-json-file @missing.json')).toBe(
      'Deleting the records before the given offsets.\nRecords delete operation completed:\n' +
        `partition: missing-0\terror: ${unknown}: there is no topic missing\n` +
        `partition: short-9\terror: ${unknown}: there is no partition short-9\n` +
        'partition: short-0\tlow_watermark: 2\n',
    )
  })

  it('kafka-delete-records deletes nothing without an offset, or with two', async () => {
    await run('kafka-topics --create --topic kept')
    await run('kafka-producer-perf-test --topic kept --num-records 3 --record-size 9')
    const kept = { topic: 'kept', partition: 0 }
    const words = ['--bootstrap-server', `127.0.0.1:${broker.port}`, '--offset-json-file']
    for (const [name, list, reason] of [
      ['none.json', [kept], 'kept-0 has no "offset"'],
      ['two.json', [1, 2].map((offset) => ({ ...kept, offset })), 'contains kept-0 more than once'],
    ] as const) {
      file(name, { version: 1, partitions: list })
      const { code, stderr } = await tool(['kafka-delete-records', ...words, join(directory, name)])
      expect([code, stderr]).toEqual([1, expect.stringContaining(reason)])
    }
    expect(await run('kafka-get-offsets --topic kept --time earliest')).toBe('kept:0:0\n')
  })

  it('what is not a number never stands for broker 0 or partition 0', async () => {
    const call = (...words: string[]) =>
      tool([...words, '--bootstrap-server', `127.0.0.1:${broker.port}`])
    const execute = ['--execute', '--reassignment-json-file', join(directory, 'odd.json')]
    for (const replica of [null, '', false, [], 0.5]) {
      file('odd.json', { partitions: [{ topic: 't', partition: 0, replicas: [replica] }] })
      const { code, stdout, stderr } = await call('kafka-reassign-partitions', ...execute)
      expect([code, stdout + stderr]).toEqual([
        1,
        expect.stringContaining('not the id of a broker'),
      ])
    }
    const create = ['--create', '--topic', 'odd', '--replica-assignment', '1:']
    expect((await call('kafka-topics', ...create)).stderr).toContain('must be like 1:2,2:3')
    expect(await run('kafka-get-offsets --topic t --partitions 1,')).toMatch(/^t:1:\d+\n$/)
  })

  it('kafka-acls', async () => {
    const entry = '\t(principal=User:bob, host=*, operation=READ, permissionType=ALLOW)\n'
    const pattern = 'ResourcePattern(resourceType=TOPIC, name=t, patternType=LITERAL)'
    const bob = '--allow-principal User:bob --operation Read --topic t'
    expect(await run(`kafka-acls --add ${bob}`)).toBe(
      `Adding ACLs for resource \`${pattern}\`: \n ${entry}\n`,
    )
    expect(await run('kafka-acls --list')).toBe(
      `Current ACLs for resource \`${pattern}\`:\n${entry}\n`,
    )
    await run(`kafka-acls --remove --force ${bob}`)
    expect(await run('kafka-acls --list')).toBe('')
  })

  it('kafka-cluster, kafka-features, kafka-groups', async () => {
    expect(await run('kafka-cluster cluster-id')).toMatch(/^Cluster ID: [\w-]{22}\n$/)
    expect(await run('kafka-cluster list-endpoints')).toMatch(/^1 +127\.0\.0\.1 +\d+ +null /m)
    expect(await run('kafka-features describe')).toMatch(/^Feature: metadata\.version +Supp/m)
    expect(await run('kafka-features upgrade --feature group.version=1')).toBe(
      'group.version was upgraded to 1.\n',
    )
    expect(await run('kafka-features upgrade --release-version 4.2 --dry-run')).toBe(
      [
        'eligible.leader.replicas.version can be upgraded to 1.',
        'group.version can be upgraded to 1.',
        'kraft.version can be upgraded to 1.',
        'metadata.version can be upgraded to 29.',
        'share.version can be upgraded to 1.',
        'streams.version can be upgraded to 1.',
        'transaction.version can be upgraded to 2.\n',
      ].join('\n'),
    )
    expect(await run('kafka-groups --list')).toBe(
      'GROUP                TYPE                 PROTOCOL            \n',
    )
  })

  it('kafka-client-metrics', async () => {
    const change = 'kafka-client-metrics --alter --name slow --interval'
    const altered = 'Altered client metrics config for slow.\n'
    expect(await run(`${change} 1000 --metrics a.,b. --match client_id=x`)).toBe(altered)
    const described = (interval: number) =>
      `Client metrics configs for slow are:\n  interval.ms=${interval}\n  match=client_id=x\n  metrics=a.,b.\n`
    expect(await run('kafka-client-metrics --describe --name slow')).toBe(described(1_000))
    expect(await run(`${change}=`)).toBe(altered)
    expect(await run('kafka-client-metrics --describe')).toBe(described(300_000))
    expect(await run('kafka-client-metrics --list')).toBe('slow\n')
    expect(await run('kafka-client-metrics --delete --name slow')).toBe(
      'Deleted client metrics config for slow.\n',
    )
    expect(await run('kafka-client-metrics --list')).toBe('\n')
    expect(await run('kafka-client-metrics --describe --name slow')).toBe(
      "The client metric resource slow doesn't exist and doesn't have dynamic config.\n",
    )
    const created = await run('kafka-client-metrics --alter --generate-name --metrics *')
    const [, name = ''] = /for ([\w-]{22})\.\n$/.exec(created) ?? []
    expect(await run('kafka-client-metrics --list')).toBe(`${name}\n`)
    await run(`kafka-client-metrics --delete --name ${name}`)
  })

  it.each([
    ['--list --describe', 'exactly one of --alter, --delete, --describe and --list.'],
    ['--list --name slow', '--list cannot be used with --name'],
    ['--delete --name slow --interval 1', '--delete cannot be used with --interval'],
    ['--delete', 'needs --name.'],
    ['--alter --interval 1000', 'exactly one of --name and --generate-name'],
    ['--alter --name slow --interval often', '--interval must be a whole number'],
  ])('kafka-client-metrics %s is invalid', async (line, reason) => {
    const { code, stderr } = await tool(['kafka-client-metrics', ...line.split(' ')])
    expect([code, stderr]).toEqual([1, expect.stringContaining(reason)])
  })

  it.each([
    ['kafka-acls --remove --topic t --force', '--principal User:ada'],
    ['kafka-acls --add --allow-principal User:ada --topic t --producer', '--operation Read'],
    [
      'kafka-acls --add --allow-principal User:ada --topic t --producer',
      '--deny-principal User:bob',
    ],
    ['kafka-consumer-groups --delete --group g', '--all-groups'],
    ['kafka-consumer-groups --delete --group g', '--topic t'],
    ['kafka-consumer-groups --describe --group g', '--topic t'],
    [
      'kafka-consumer-groups --reset-offsets --group g --topic t --to-latest --execute',
      '--dry-run',
    ],
    ['kafka-share-groups --delete --group g', '--topic t'],
    ['kafka-topics --alter --topic t --partitions 3', '--config retention.ms=1000'],
    ['kafka-configs --describe --topic t', '--add-config retention.ms=1000'],
    ['kafka-configs --alter --topic t --add-config segment.ms=1000', '--add-config-file /dev/null'],
  ])('%s cannot be used with %s', async (line, more) => {
    const words = `${line} ${more} --bootstrap-server 127.0.0.1:${broker.port}`.split(' ')
    const { code, stdout, stderr } = await tool(words)
    expect([code, stdout]).toEqual([1, ''])
    const [reason] = stderr.split('\n')
    expect(reason).toMatch(/ do not go together\. |^This command needs exactly one of /)
    expect(reason).toContain(more.split(' ')[0])
  })

  it.each([
    ['kafka-topics --delete --topic t --topic u', '--topic takes one value'],
    [
      'kafka-configs --alter --topic t --user ada --add-config retention.ms=1000',
      'topics cannot be named together with others',
    ],
    [
      'kafka-configs --alter --topic t --topic u --add-config retention.ms=1000',
      '--topic takes one value',
    ],
    [
      'kafka-configs --alter --topic t --add-config retention.ms=1000 --add-config segment.ms=1000',
      '--add-config takes one value',
    ],
    [
      'kafka-configs --alter --entity-type topics --entity-name t --entity-name u --add-config retention.ms=1000',
      'needs an --entity-type of its own',
    ],
    [
      'kafka-configs --alter --user ada --entity-type clients --entity-name app --add-config producer_byte_rate=1',
      'but not in both ways',
    ],
    [
      'kafka-configs --alter --user ada --user-defaults --add-config producer_byte_rate=1',
      'Each entity type can be specified only once',
    ],
  ])('%s: the other one is not ignored', async (line, reason) => {
    const server = ['--bootstrap-server', `127.0.0.1:${broker.port}`]
    const { code, stdout, stderr } = await tool([...line.split(' '), ...server])
    expect([code, stdout]).toEqual([1, ''])
    expect(stderr).toContain(reason)
  })

  it.each([
    ['--operation Write --group g', 'of the type GROUP. Choose from READ, '],
    ['--operation Read --topic t --cluster', 'does not apply to resources of the type CLUSTER'],
    ['--idempotent --topic t', 'Add --producer.'],
    ['--producer --group g', 'Name one with --topic.'],
    ['--consumer --topic t', 'Give --topic and --group'],
    ['--consumer --topic t --group g --cluster', 'only with --producer'],
  ])('kafka-acls --add does not accept %s', async (line, reason) => {
    const words = `kafka-acls --add --allow-principal User:ada ${line}`.split(' ')
    const server = ['--bootstrap-server', `127.0.0.1:${broker.port}`]
    const { code, stdout, stderr } = await tool([...words, ...server])
    expect([code, stdout]).toEqual([1, ''])
    expect(stderr).toContain(reason)
  })

  it('kafka-producer-perf-test and kafka-consumer-perf-test accept --print-metrics', async () => {
    await run('kafka-topics --create --topic fast')
    const size = '--topic fast --num-records 100'
    await run(`kafka-producer-perf-test ${size} --record-size 10 --print-metrics`)
    const printed = await run(`kafka-consumer-perf-test ${size} --print-metrics`)
    expect(printed.split('\n')[1]?.split(', ')).toHaveLength(10)
  })
})

const topics = (...args: string[]) =>
  tool(['kafka-topics', '--bootstrap-server', `127.0.0.1:${broker.port}`, ...args])

describe('kafka-topics', () => {
  it('creates, lists, describes, alters and deletes', async () => {
    const created = await topics('--create', '--topic', 'orders', '--partitions', '2')
    expect(created).toEqual({ code: 0, stdout: 'Created topic orders.\n', stderr: '' })
    await topics('--create', '--topic', 'old', '--config', 'retention.ms=5000')
    expect((await topics('--list')).stdout).toContain('old\norders\n')
    await topics('--alter', '--topic', 'orders', '--partitions', '3')
    expect((await topics('--describe', '--topic', 'old,orders')).stdout).toMatch(
      new RegExp(
        [
          '^Topic: old\tTopicId: [\\w-]{22}\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: retention.ms=5000',
          '\tTopic: old\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr: \tLastKnownElr: ',
          'Topic: orders\tTopicId: [\\w-]{22}\tPartitionCount: 3\tReplicationFactor: 1\tConfigs: ',
          ...[0, 1, 2].map(
            (partition) =>
              `\tTopic: orders\tPartition: ${partition}\tLeader: 1\tReplicas: 1\tIsr: 1\tElr: \tLastKnownElr: `,
          ),
          '$',
        ].join('\n'),
      ),
    )
    expect((await topics('--describe', '--topics-with-overrides')).stdout).toMatch(/^Topic: old\t/)
    expect((await topics('--describe', '--under-replicated-partitions')).stdout).toBe('')
    expect(await topics('--delete', '--topic', 'o.*')).toEqual({ code: 0, stdout: '', stderr: '' })
    expect((await topics('--list')).stdout).not.toContain('orders')
  })

  it('accepts --zookeeper from old scripts', async () => {
    const variables = { KAFKA_BROKERS: `127.0.0.1:${broker.port}` }
    const listed = await tool(['kafka-topics', '--zookeeper', 'zk:2181', '--list'], { variables })
    expect([listed.code, listed.stderr]).toEqual([0, ''])
  })

  it("an error is reported with the name of Java's exception", async () => {
    await topics('--create', '--topic', 'twice')
    const { code, stdout, stderr } = await topics('--create', '--topic', 'twice')
    expect(code).toBe(1)
    expect(stdout).toMatch(/^Error while executing topic command : .+\n$/)
    expect(stderr).toMatch(/ ERROR org\.apache\.kafka\.common\.errors\.TopicExistsException: .+\n$/)
    expect((await topics('--create', '--topic', 'twice', '--if-not-exists')).code).toBe(0)
  })

  it('a topic that does not exist', async () => {
    const { code, stdout } = await topics('--describe', '--topic', 'nobody')
    expect([code, stdout]).toEqual([
      1,
      "Error while executing topic command : Topic 'nobody' does not exist as expected\n",
    ])
    expect((await topics('--describe', '--topic', 'nobody', '--if-exists')).code).toBe(0)
  })

  it('an invalid command line prints the options', async () => {
    const { code, stderr } = await topics('--list', '--create')
    expect(code).toBe(1)
    expect(stderr).toMatch(/^This command needs exactly one of --create, /)
    expect(stderr).toMatch(/--replication-factor N/)
  })
})

describe('kafka-broker-api-versions', () => {
  it('lists every API, whether supported or not', async () => {
    const server = `127.0.0.1:${broker.port}`
    const { stdout } = await tool(['kafka-broker-api-versions', '--bootstrap-server', server])
    expect(stdout.split('\n')[0]).toBe(`${server} (id: 1 rack: null isFenced: false) -> (`)
    expect(stdout).toMatch(/^\tProduce\(0\): 0 to \d+ \[usable: \d+\],$/m)
    expect(stdout).toMatch(/^\tShareFetch\(78\): /m)
    expect(stdout).toMatch(/\n\)\n$/)
  })
})
