import { exec } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { COMMANDS, isKafkaCommand } from '../../../../src/cli/command-table.ts'
import { loadNoun } from '../../../../src/cli/tools/run-tool.ts'
import { BrokerClient } from '../../../broker-client.ts'
import { connected } from '../../../connected.ts'
import { HostileClient } from '../../../hostile/hostile-client.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { all, ShareClient } from '../../broker/share/share-client.ts'
import { type ToolInput, tool } from './tool-run.ts'

const main = fileURLToPath(new URL('../../../../dist/main.js', import.meta.url))

let broker: TestBroker

beforeAll(async () => {
  broker = await startTestBroker({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'group.initial.rebalance.delay.ms': '0',
    'group.streams.initial.rebalance.delay.ms': '0',
    'offsets.topic.num.partitions': '1',
  })
})
afterAll(() => broker.close())

const ottla = (line: string, given: ToolInput = {}) => {
  const variables = { KAFKA_BROKERS: `127.0.0.1:${broker.port}`, ...given.variables }
  return tool(line.split(' '), { ...given, variables })
}
const told = async (line: string, given?: ToolInput) => {
  const { code, stdout, stderr } = await ottla(line, given)
  expect([code, stderr], line).toEqual([0, ''])
  return stdout
}

describe('ottla topic', () => {
  it('creates, lists, alters, describes, trims and deletes topics', async () => {
    expect(await told('topic create orders -p 2 -c retention.ms=9000')).toBe('created orders\n')
    expect(await told('topic list')).toBe(
      'NAME    PARTITIONS  REPLICAS\norders           2         1\n',
    )
    expect((await ottla('topic create orders')).stderr).toBe(
      "ottla: Topic 'orders' already exists.\n",
    )
    await told('topic alter orders -p 3 --delete-config retention.ms -c cleanup.policy=compact')
    const [described] = JSON.parse(await told('topic describe orders -o json'))
    expect(described).toMatchObject({
      topic: { partitions: 3, replicas: 1, 'cleanup.policy': 'compact' },
      partitions: [{ partition: 0, leader: 1, endOffset: 0 }, {}, {}],
    })
    await told('topic alter orders --delete-config cleanup.policy')
    await told('produce orders -p 1 -v x')
    expect(await told('topic trim orders --partition 1')).toMatch(/^ +1 +1$/m)
    expect(await ottla('topic trim orders --partition 9')).toMatchObject({
      code: 1,
      stderr: 'ottla: orders has no partition 9\n',
    })
    expect(await told('topic delete orders')).toBe('deleted orders\n')
    expect(await told('topic list')).toBe('no topics\n')
  })
})

describe('ottla produce and consume', () => {
  it.skipIf(process.platform === 'win32')(
    'consume ends when nothing reads its output, even without a record to print',
    async () => {
      await told('topic create silent')
      const address = `127.0.0.1:${broker.port}`
      // The shell waits for both commands.
      await promisify(exec)(`"${process.execPath}" "${main}" consume silent -b ${address} | true`)
    },
  )

  it('tell who uses a terminal what they wait for', async () => {
    await told('topic create typed -p 1')
    expect((await ottla('produce typed one')).stderr).toBe(
      'ottla: cannot read one: there is no such file; to send this text, use --value\n',
    )
    const isTerminal = true
    expect(await ottla('produce typed', { isTerminal, input: 'one\n' })).toMatchObject({
      stdout: 'sent 1 record to typed\n',
      stderr: 'each line is a record; Ctrl-D ends\n',
    })
    const consuming = ottla('consume typed -n 1', {
      isTerminal,
      whenTold: () => void told('produce typed -v two'),
    })
    expect(await consuming).toMatchObject({
      stdout: 'two\n',
      stderr: 'waiting for new records; --from start shows all\n',
    })
    expect(await ottla('consume typed --from start -n 1', { isTerminal })).toMatchObject({
      stdout: 'one\n',
      stderr: '',
    })
  })

  it('preserve lines, keys, headers and JSON', async () => {
    await told('topic create events -p 1')
    expect(await told('produce events', { input: 'one\ntwo\n' })).toBe('sent 2 records to events\n')
    await told('produce events -K : -H from=test', { input: 'a:1\nb:2' })
    const all = 'consume events --from start --exit'
    expect(await told(all)).toBe('one\ntwo\n1\n2\n')
    expect(await told(`${all} --tail 2 -f %t/%p/%o|%k|%v|%h\\n`)).toBe(
      'events/0/2|a|1|from=test\nevents/0/3|b|2|from=test\n',
    )
    const json = await told(`${all} -o json`)
    await told('topic create copy -p 1')
    await told('produce copy -J', { input: json })
    const copied = await told('consume copy --from start --exit -o json')
    expect(copied.replaceAll('"copy"', '"events"')).toBe(json)
  })

  it('preserve invalid UTF-8 and the order of headers in JSON', async () => {
    await told('topic create raw -p 1')
    await told('topic create raw-copy -p 1')
    const producer = await connected(
      new Kafka({ brokers: [`127.0.0.1:${broker.port}`], logLevel: logLevel.NOTHING }).producer(),
    )
    const bytes = Buffer.from([0xff, 0x00, 0x80, 0x0a])
    const headers = { trace: ['a', 'b'], 7: 'seven', raw: bytes }
    const messages = [{ key: bytes, value: bytes, headers }, { value: 'text' }]
    await producer.send({ topic: 'raw', messages })
    const json = await told('consume raw --from start --exit -o json')
    await told('produce raw-copy -J', { input: json })
    const copied = await told('consume raw-copy --from start --exit -o json')
    expect(copied.replaceAll('"raw-copy"', '"raw"')).toBe(json)
    const [binary, text] = json
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    expect(binary).toMatchObject({
      keyBase64: '/wCACg==',
      valueBase64: '/wCACg==',
      headers: { trace: 'b' },
      headerList: [
        { key: '7', value: 'seven' },
        { key: 'trace', value: 'a' },
        { key: 'trace', value: 'b' },
        { key: 'raw', valueBase64: '/wCACg==' },
      ],
    })
    expect(Object.keys(text)).not.toContain('valueBase64')
  })

  it('produce explains which line of JSON is not a record', async () => {
    await told('topic create checked -p 1')
    const refusal = async (input: string) => {
      const { code, stderr } = await ottla('produce checked -J', { input })
      return [code, stderr]
    }
    expect(await refusal('{"value":"good"}\r\n\r\n{"value":"bad"')).toEqual([
      1,
      expect.stringMatching(
        /^ottla: line 3 is not JSON: .+ \(sent 1 record to checked\); to go on after them, add --skip 1\n$/,
      ),
    ])
    expect(await refusal('{"id":7,"value":"x"}')).toEqual([
      1,
      'ottla: line 1 has the unknown field "id"; without --json, the line becomes the value ' +
        '(sent 0 records to checked)\n',
    ])
    for (const field of ['"partition":"0"', '"timestamp":"2026-12-24"', '"headers":["a"]']) {
      expect(await refusal(`{${field}}`)).toEqual([1, expect.stringMatching(/^ottla: line 1 has /)])
    }
    expect(await refusal('{"value":"x","partition":-1}')).toEqual([
      1,
      expect.stringContaining('line 1 names partition -1, but checked has only 1'),
    ])
    await told('produce checked -J', { input: '\n{"value":"last","partition":null}\n\n' })
    expect(await told('consume checked --from start --exit')).toBe('good\nlast\n')
  })

  it('produce sends the lines before an invalid one', async () => {
    await told('topic create early -p 1')
    const input = `${`{"value":"${'x'.repeat(900_000)}"}\n`.repeat(20)}{`
    expect((await ottla('produce early -J', { input })).code).toBe(1)
    expect(await told('kafka-get-offsets --topic early')).toBe('early:0:20\n')
  })

  it('prints Avro as JSON on a terminal or on demand, and else the exact bytes', async () => {
    const key = { keytype: 'SCHEMA', subject: 'name', version: 1, magic: 1 }
    const value = { subject: 'name', version: 1, id: 7, schema: '"string"', deleted: false }
    await told('topic create _schemas names')
    const stored = { key: JSON.stringify(key), value: JSON.stringify(value) }
    await told('produce _schemas -J', { input: JSON.stringify(stored) })
    const anna = '\0\0\0\0\x07\x08Anna'
    const unknown = '\0\0\0\0\0\0\0*'
    await told('produce names', { input: `${anna}\n${unknown}` })
    const consume = 'consume names --from start --exit'
    expect(await told(consume)).toBe(`${anna}\n${unknown}\n`)
    expect(await told(`${consume} --decode`)).toBe(`"Anna"\n${unknown}\n`)
    expect(await told(`${consume} -n 1 -f %v=%v{hex}`, { isTerminal: true })).toBe(
      '"Anna"=000000000708416e6e61',
    )
    expect(await told(consume, { isTerminal: true })).toBe(`"Anna"\n${'\\u0000'.repeat(7)}*\n`)
  })

  it('a group shares the partitions, and its offsets can be changed', async () => {
    await told('topic create work -p 1')
    await told('produce work', { input: '0\n1\n2\n3' })
    expect(await told('consume work --from start -g team -n 3')).toBe('0\n1\n2\n')
    expect(await told('group list')).toMatch(/^team +classic +Empty +1$/m)
    expect(await told('group describe team')).toMatch(/^work +0 +3 +4 +1 /m)
    expect(await told('group seek team --to start')).toMatch(/^work +0 +0$/m)
    expect(await told('group seek team --by 2')).toMatch(/^work +0 +2$/m)
    expect(await told('consume work -g team -n 1')).toBe('2\n')
    expect(await told('group delete team')).toBe('deleted team\n')
  })

  it('seek covers the partitions without an offset, and counts their records', async () => {
    await told('topic create uneven -p 2')
    for (const partition of [0, 1])
      await told(`produce uneven --partition ${partition}`, { input: 'a\nb\nc' })
    await told('group seek partly -t uneven -p 0 --to 2')
    const preview = async (words: string) =>
      JSON.parse(await told(`group seek partly ${words} --dry-run -o json`))
    expect(await preview('--to end')).toMatchObject([{ skips: 1 }, { skips: 3, repeats: 0 }])
    expect(await preview('--by=-1')).toMatchObject([{ skips: 0, repeats: 1 }])
    await told('group seek partly --to end')
    expect(await told('group describe partly')).toMatch(/^uneven +1 +3 +3 +0 /m)
  })

  it('seek moves only the partitions that it is given', async () => {
    await told('topic create left right -p 2')
    for (const partition of [0, 1]) await told(`produce left --partition ${partition} -v x`)
    await told('group seek stuck -t left -t right --to start')
    expect((await ottla('group seek stuck -p 1 --by 1')).stderr).toContain('needs --topic')
    expect((await ottla('group seek stuck -t left -p 1,2 --to end')).stderr).toContain(
      'no partition left-2',
    )
    await told('group seek stuck -t left -p 1 --by 1')
    expect(await told('group describe stuck')).toMatch(/^left +0 +0 .*\nleft +1 +1 /m)
  })

  it('a share group shows who reads, and how many records wait', async () => {
    await told('topic create jobs -p 1')
    const [worker] = await Promise.all(
      ['a', 'b'].map((id) => ShareClient.join(broker.port, id, 'workers', 'jobs')),
    )
    await worker?.fetch()
    await worker?.produce('1', '2', '3')
    await worker?.fetch()
    await worker?.acknowledge([all('accept', 0)])
    expect(await told('group list')).toMatch(/^workers +share +Stable +2$/m)
    expect(await told('group describe workers')).toMatch(/^jobs +0 +1 +3 +2 +\S+, \S+ /m)
  })

  it('a streams group shows the input of its tasks', async () => {
    await told('topic create lines -p 1')
    await told('produce lines -v x')
    const connection = await HostileClient.connect(broker.port)
    const none = { sourceTopicRegex: [], repartitionSinkTopics: [], copartitionGroups: [] }
    const inner = { stateChangelogTopics: [], repartitionSourceTopics: [] }
    const reads = { subtopologyId: '0', sourceTopics: ['lines'] }
    await connection.send('StreamsGroupHeartbeat', 0, {
      ...{ groupId: 'app', memberId: 'm', memberEpoch: 0, endpointInformationEpoch: -1 },
      ...{ rebalanceTimeoutMs: 1_000, processId: 'p', clientTags: [] },
      ...{ activeTasks: [], standbyTasks: [], warmupTasks: [] },
      topology: { epoch: 0, subtopologies: [{ ...reads, ...none, ...inner }] },
    })
    await expect.poll(() => told('group describe app')).toMatch(/^lines +0 +- +1 +- +\S+ /m)
  })

  it('a group is described although the cluster has disabled the newer kinds', async () => {
    await told('topic create letters -p 1')
    await told('produce letters -v a')
    await told('consume letters -g readers --from start -n 1')
    const change = async (command: string, level: string) => {
      const server = ['--bootstrap-server', `127.0.0.1:${broker.port}`]
      const features = ['group.version', 'share.version'].flatMap((name) => [
        '--feature',
        `${name}${level}`,
      ])
      const { code, stderr } = await tool(['kafka-features', command, ...features, ...server])
      expect([code, stderr]).toEqual([0, ''])
    }
    await change('disable', '')
    onTestFinished(() => change('upgrade', '=1'))
    expect(await told('group describe readers')).toMatch(/^letters +0 +1 +1 +0/m)
    const { stderr } = await ottla('group describe nobody')
    expect(stderr).toMatch(/Group nobody not found|no group/)
  })
})

describe('ottla config, acl, user, quota, cluster', () => {
  it('warn of a topic that takes no dead letters', async () => {
    const line = 'config set -g workers errors.deadletterqueue.topic.name=dlq.jobs'
    const warned = { code: 0, stderr: expect.stringMatching(/^warning: .* dlq\.jobs /) }
    expect(await ottla(line)).toMatchObject(warned)
    await told('topic create dlq.jobs')
    expect(await ottla(line)).toMatchObject(warned)
    await told('topic alter dlq.jobs -c errors.deadletterqueue.group.enable=true')
    await told(line)
    await told('topic delete dlq.jobs')
    await told('config set -g workers errors.deadletterqueue.topic.name=')
  })

  it('warn too if the user may not look at the topic for dead letters', async () => {
    const open = await startTestBroker({
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
    })
    onTestFinished(() => open.close())
    const there = `-b 127.0.0.1:${open.port}`
    await told(`acl create --allow other -t dlq.hidden ${there}`)
    const line = `config set -g workers errors.deadletterqueue.topic.name=dlq.hidden ${there}`
    expect(await ottla(line)).toMatchObject({ code: 0, stderr: expect.stringMatching(/^warning/) })
  })

  it('say which right a refused user lacks', async () => {
    const strict = await startTestBroker({
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    })
    onTestFinished(() => strict.close())
    const { stderr } = await ottla(`produce orders -v a -b 127.0.0.1:${strict.port}`)
    expect(stderr).toMatch(/TOPIC_AUTHORIZATION_FAILED; no ACL .* to create it/)
  })

  it('set, show and reset values', async () => {
    await told('config set log.retention.ms=5000000')
    expect(await told('config get')).toMatch(/^log\.retention\.ms +5000000 +all brokers$/m)
    await told('config unset log.retention.ms')
    expect(await told('config get')).toMatch(/^nothing was set for all brokers; --broker/)
    expect(await told('config get --broker 1 num.partitions')).toMatch(/^num\.partitions +\d/m)

    await told('acl create --allow shop --operation write -t ord*')
    expect(await told('acl list')).toMatch(/^User:shop +yes +write +topic +ord\* +\*$/m)
    await told('acl delete --allow shop')
    expect(await told('acl list')).toBe('no access control lists\n')

    await told('user create ada', { input: 'secret\n' })
    expect(await told('user list')).toMatch(/^ada +SCRAM-SHA-512 +4096$/m)
    const stderr = expect.stringContaining('open connections of ada go on')
    expect(await ottla('user delete ada')).toMatchObject({ code: 0, stderr })
    expect(await told('user list')).toBe('no users\n')

    await told('quota set -u ada producer_byte_rate=1000')
    expect(await told('quota list')).toMatch(/^user ada +producer_byte_rate +1000$/m)
    await told('quota unset -u ada producer_byte_rate')
    expect(await told('quota list')).toBe('no quotas\n')

    expect(await told('cluster info')).toMatch(/^ 1 +127\.0\.0\.1 +\d+ +- {5}in service$/m)
  })
})

describe('times', () => {
  const HOUR_MS = 3_600_000
  const fill = async (topic: string) => {
    await told(`topic create ${topic} -p 2 -c retention.ms=2w`)
    const lines = [72, 5, 3, 0].map((hours, at) =>
      JSON.stringify({
        value: `${hours}h`,
        partition: at % 2,
        timestamp: Date.now() - hours * HOUR_MS,
      }),
    )
    await told(`produce ${topic} -J`, { input: lines.join('\n') })
  }
  const values = async (line: string) => (await told(line)).split('\n').filter(Boolean).sort()

  it('consume takes ages for both ends', async () => {
    await fill('aged')
    expect(await values('consume aged --from 1d --until 10m')).toEqual(['3h', '5h'])
    expect(await values('consume aged --from 3h30m -e')).toEqual(['0h', '3h'])
    expect(await values('consume aged --from 9999w --until 2d')).toEqual(['72h'])
    expect(await values('consume aged --until 4h')).toEqual(['5h', '72h'])
    expect(await values('consume aged --until 1')).toContain('72h')
  })

  it('so do group seek, topic trim and keys in milliseconds', async () => {
    await fill('older')
    expect(await told('config get -t older')).toMatch(/^retention.ms +1209600000 /m)
    await told('group seek late --to 4h -t older')
    expect(await told('group list')).toMatch(/^late +classic +Empty +2$/m)
    await told('topic trim older --before 1d')
    expect(await values('consume older --from start -e')).toEqual(['0h', '3h', '5h'])
    expect((await ottla('topic trim older --before -1')).code).toBe(2)
  })
})

it('a format prints keys, values and headers in hex and Base64', async () => {
  await told('produce bytes -k k -v é -H a=b -H c=')
  const format = '%k{hex},%s{hex},%v{base64};%h{hex};%h{base64}'
  expect(await told(`consume bytes --from start -e -f ${format}`)).toBe(
    '6b,c3a9,w6k=;a=62,c=;a=Yg==,c=',
  )
})

it('%T is the length of the topic, and users of kcat are told so', async () => {
  await told('produce kcat -v a')
  const { stdout, stderr } = await ottla('consume kcat --from start -e -f %T')
  expect(stdout).toBe('4')
  expect(stderr).toMatch(/^note: %T .* kcat's timestamp, write %d\{ms\}.*\n$/)
  expect(await told('consume kcat --from start -e -f %%T')).toBe('%T')
})

describe('errors', () => {
  it.each([
    ['topic delete nothing', 1, 'there is no topic nothing'],
    ['topic describe nothing', 1, 'there is no topic nothing'],
    ['topic list -b 127.0.0.1:1 -X default.api.timeout.ms=1', 1, 'connection refused'],
    ['topic list -X security.protocol=SSL', 1, 'connections, or its listener has no TLS'],
    ['topic create', 2, 'expected TOPIC…; see ottla topic create --help'],
    ['topic lst', 2, 'unknown command "topic lst"; did you mean list?'],
    ['topic constructor', 2, 'unknown command "topic constructor"'],
    ['config kyes', 2, 'did you mean keys?'],
    ['topic list --outptu json', 2, 'unknown option --outptu'],
    ['topic list -o yaml', 2, '--output must be table or json, not "yaml"'],
    ['group describe nobody', 1, 'Group nobody not found.'],
    ['group seek nobody --to start', 1, 'group nobody has no committed offsets'],
    ['consume orders -p first', 2, '--partition must be numbers such as 0,1, not "first"'],
    ['group seek g --to there', 2, '--to must be start, end, an offset or a time'],
    ['nothing', 2, 'unknown command "nothing"'],
  ])('ottla %s prints one line and exits with code %i', async (line, code, message) => {
    const ended = await ottla(line)
    expect(ended.stderr).toMatch(/^ottla: [^\n]+\n$/)
    expect(ended.stderr).toContain(message)
    expect([ended.code, ended.stdout]).toEqual([code, ''])
  })

  it('help on every command fits a terminal of 80 columns', async () => {
    const rows = COMMANDS.filter(({ program }) => program === 'client')
    const verbs = rows
      .filter((row) => !isKafkaCommand(row))
      .map(async (row) =>
        Object.keys((await loadNoun(row)).commands).map((verb) => `${row.name} ${verb}`.trim()),
      )
    for (const command of [...rows.map(({ name }) => name), ...(await Promise.all(verbs)).flat()]) {
      const { stdout } = await tool([...command.split(' '), '--help'], { width: 80 })
      expect(stdout).toContain(`${command}: `)
      expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([])
    }
  })

  it('an abbreviated --help does not run the command', async () => {
    expect(await told('topic delete nothing --he')).toContain('ottla topic delete TOPIC… [OPTIONS]')
  })

  it('help lists the commands', async () => {
    expect(await told('topic --help')).toContain('ottla topic create TOPIC…')
    expect(await told('help topic create')).toContain('--replication-factor N')
  })
})

it('describes a group whose assignments are not those of consumers', async () => {
  const member = await BrokerClient.connect(broker.port)
  onTestFinished(() => member.close())
  const groupId = 'connect-workers'
  const protocols = [{ name: 'sessioned', metadata: Buffer.alloc(0) }]
  const join = {
    groupId,
    memberId: '',
    sessionTimeoutMs: 30_000,
    protocolType: 'connect',
    protocols,
  }
  await expect
    .poll(() => member.send('FindCoordinator', 0, { key: groupId }))
    .toMatchObject({ errorCode: 0 })
  const { memberId, generationId } = await member.send('JoinGroup', 0, join)
  const assignments = [{ memberId, assignment: Buffer.from('not partitions') }]
  await member.send('SyncGroup', 0, { groupId, memberId, generationId, assignments })
  expect(await told(`group describe ${groupId}`)).toContain('Stable')
})
