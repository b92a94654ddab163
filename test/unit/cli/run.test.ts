import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { HOST } from '../../host.ts'
import { built, OttlaProcess } from './process.ts'

const directory = mkdtempSync(join(tmpdir(), 'ottla-run-'))
afterAll(() => rmSync(directory, { recursive: true }))

const UNUSED = 'warning: no client connected'

type Variables = Record<string, string>

function started(argv: readonly string[], variables: Variables): OttlaProcess {
  const child = new OttlaProcess(argv, directory, variables)
  onTestFinished(() => void child.process.kill())
  return child
}

/** Returns the variables that the program got, and the notes of `ottla run`. */
async function run(variables: Variables, ...options: string[]) {
  const program = [process.execPath, '-p', 'JSON.stringify(process.env)']
  const { code, stdout, stderr } = await started(
    ['run', ...options, '--', ...program],
    variables,
  ).end()
  expect(code, stderr).toBe(0)
  const got: Variables = JSON.parse(stdout)
  const [notes = ''] = stderr.split(`ottla: ${UNUSED}`)
  return { got, notes: notes.replaceAll('ottla: ', '').trim().split('\n') }
}

/** Returns what a command of Ottla prints as the program. */
async function asks(variables: Variables, options: string, command: string): Promise<string> {
  const argv = ['run', ...options.split(' '), '--', process.execPath, built, ...command.split(' ')]
  const { code, stdout, stderr } = await started(argv, variables).end()
  expect(code, stderr).toBe(0)
  return stdout
}

describe('the variables of the program', () => {
  it('reach it unchanged, and the broker says which it takes', async () => {
    const variables = {
      CLUSTER_ID: 'shop eu',
      KAFKA_CLIENT_PASSWORDS_FILE: '/missing',
      KAFKA_COMPRESSION_TYPE: 'none',
      KAFKA_CONTROLLER_QUORUM_VOTERS: `1@${HOST}:1,2@${HOST}:2`,
      KAFKA_DEFAULT_REPLICATION_FACTOR: '3',
      KAFKA_GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS: '9000',
      KAFKA_GROUP_CONSUMER_SESSION_TIMEOUT_MS: '8000',
      KAFKA_GROUP_ID: 'billing',
      KAFKA_LOG_RETENTION_MS: '7d',
      KAFKA_NODE_ID_COMMAND: 'false',
      KAFKA_NUM_PARTITIONS: '3',
      KAFKA_PORT: `tcp://${HOST}:9092`,
      KAFKA_REQUEST_TIMEOUT_MS: '30s',
    }
    const { got, notes } = await run(variables, '-t', 'orders')
    expect(got).toMatchObject(variables)
    expect(notes.map((note) => note.replace(/: .*/, ''))).toEqual([
      'the broker leaves aside KAFKA_COMPRESSION_TYPE, KAFKA_REQUEST_TIMEOUT_MS',
      'the broker leaves aside KAFKA_CONTROLLER_QUORUM_VOTERS, KAFKA_PORT',
      'the broker leaves aside KAFKA_DEFAULT_REPLICATION_FACTOR',
      'the broker leaves aside KAFKA_CLIENT_PASSWORDS_FILE',
      'the broker leaves aside CLUSTER_ID',
      'the broker leaves aside KAFKA_LOG_RETENTION_MS',
      'the broker leaves aside KAFKA_GROUP_CONSUMER_SESSION_TIMEOUT_MS',
      'the broker takes KAFKA_GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS, KAFKA_NUM_PARTITIONS',
    ])
  })

  it('configure the broker, unless they are settings of clients', async () => {
    const variables = {
      KAFKA_NUM_PARTITIONS: '3',
      KAFKA_MESSAGE_MAX_BYTES: '5000000',
      KAFKA_COMPRESSION_TYPE: 'gzip',
      KAFKA_CFG_COMPRESSION_GZIP_LEVEL: '7',
    }
    const topic = await asks(
      variables,
      '-t orders',
      'kafka-configs --describe --all --topic orders',
    )
    expect(topic).toContain(' max.message.bytes=5000000 ')
    expect(topic).toContain(' compression.type=producer ')
    expect(topic).toContain(' compression.gzip.level=7 ')
  })

  it.each<Variables>([
    { KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://localhost:9092' },
    { KAFKA_CFG_LISTENERS: 'PLAINTEXT://:9092', KAFKA_CFG_SUPER_USERS: 'User:admin' },
    { KAFKA_ADVERTISED_HOST_NAME: 'localhost', KAFKA_PORT: '9092' },
    { KAFKA_OTTLA_DEFAULT_HOST: '0.0.0.0' },
    { KAFKA_LISTENERS: 'SSL://127.0.0.1:0', KAFKA_SSL_KEYSTORE_LOCATION: '/missing' },
  ])('leave the broker on loopback, in plain text: %j', async (variables) => {
    const { got, notes } = await run(variables)
    // A listener on all interfaces would be given as localhost.
    expect(got['KAFKA_BROKERS']).toMatch(/^127\.0\.0\.1:\d+$/)
    expect(notes).toEqual([expect.stringMatching(/^the broker leaves aside /)])
  })

  it('secure a listener only if it asks for that', async () => {
    const login = { KAFKA_SASL_JAAS_CONFIG: 'PlainLoginModule required user_ann="secret";' }
    expect((await run(login, '--user', 'bob:secret')).notes).toEqual([
      'the broker leaves aside KAFKA_SASL_JAAS_CONFIG: a setting of clients',
    ])
    const listener = `SASL_PLAINTEXT://${HOST}:0`
    const mechanism = ['--set', 'sasl.enabled.mechanisms=PLAIN']
    expect((await run(login, ...mechanism, '--set', `listeners=${listener}`)).notes).toEqual([
      'the broker takes KAFKA_SASL_JAAS_CONFIG',
    ])
    const { got, notes } = await run({ ...login, KAFKA_LISTENERS: listener }, ...mechanism)
    expect(notes).toEqual(['the broker takes KAFKA_LISTENERS, KAFKA_SASL_JAAS_CONFIG'])
    expect(got['KAFKA_BROKERS']).toContain(HOST)
  })

  it('are there for the config providers of a file', async () => {
    const provider = 'org.apache.kafka.common.config.provider.EnvVarConfigProvider'
    const text = `config.providers=env\nconfig.providers.env.class=${provider}\nnum.partitions=\${env:KAFKA_SHARDS}\n`
    writeFileSync(join(directory, 'server.properties'), text)
    const topics = await asks({ KAFKA_SHARDS: '4' }, '-c server.properties -t a', 'topic list')
    expect(topics).toMatch(/^a +4 +1$/m)
  })

  it('do not lead it to another cluster without a word', async () => {
    const other = `${HOST}:1`
    const { got, notes } = await run(
      {
        KAFKA_BROKERS: other,
        OTTLA_BROKERS: other,
        SPRING_KAFKA_BOOTSTRAP_SERVERS: other,
        KAFKA_URL: other,
        APP_SCHEMA_REGISTRY_URL: `http://${other}`,
      },
      ...'--with registry -e KAFKA_URL -e APP_SCHEMA_REGISTRY_URL'.split(' '),
      '--keep-env',
      'SPRING_KAFKA_BOOTSTRAP_SERVERS',
    )
    const address = got['BOOTSTRAP_SERVERS']
    expect([got['KAFKA_BROKERS'], got['OTTLA_BROKERS']]).toEqual([address, address])
    expect(notes).toEqual([
      `the program gets ${address} in place of your KAFKA_BROKERS, KAFKA_URL, OTTLA_BROKERS`,
    ])
    expect(got).toMatchObject({
      KAFKA_URL: address,
      APP_SCHEMA_REGISTRY_URL: got['SCHEMA_REGISTRY_URL'],
      SPRING_KAFKA_BOOTSTRAP_SERVERS: other,
    })
  })

  it.each([
    ['', 'KAFKA_URL', /--env KAFKA_URL .*--keep-env KAFKA_URL/],
    ['', 'SCHEMA_REGISTRY_URL', /--with registry --env SCHEMA_REGISTRY_URL .*--keep-env/],
    ['-e SCHEMA_REGISTRY_URL', 'SCHEMA_REGISTRY_URL', /needs --with registry/],
    ['--keep-env KAFKA_BROKERS', 'KAFKA_BROKERS', /cannot keep KAFKA_BROKERS/],
  ])('keep it from starting with "%s" if %s leads elsewhere', async (options, name, advice) => {
    const argv = ['run', ...options.split(' ').filter(Boolean), '--', process.execPath, '-p', '1']
    const { code, stdout, stderr } = await started(argv, { [name]: `ann:hush@${HOST}:1` }).end()
    expect([code, stdout, stderr]).toEqual([1, '', expect.stringMatching(advice)])
    expect(stderr).not.toContain('hush')
  })

  it.each([
    [['--set', 'num.partitions=x'], {}, /^ottla: --set: num\.partitions=x [^\n]+\n$/],
    [[], { OTTLA_FLUSH_POLICY: 'x' }, /^ottla: environment variable OTTLA_FLUSH_POLICY: [^\n]+\n$/],
  ])('do not hide a mistake in %j %j', async (options, own, message) => {
    const variables = { ...own, KAFKA_LOG_RETENTION_HOURS: '1' }
    const { code, stderr } = await started(['run', ...options, '--', 'true'], variables).end()
    expect([code, stderr]).toEqual([1, expect.stringMatching(message)])
  })

  it('do not reach the nodes of ottla cluster', async () => {
    const argv = ['cluster', '--nodes', '1', '--host', HOST, '--base-port', '0', '--memory']
    const cluster = started(argv, { CLUSTER_ID: 'shop eu', KAFKA_COMPRESSION_TYPE: 'none' })
    await cluster.prints(/ready after/)
    cluster.process.kill()
    expect((await cluster.end()).code).toBe(0)
  })
})

describe('--nodes', () => {
  it('gives topics three replicas, with the variables for the broker', async () => {
    const variables = { KAFKA_NUM_PARTITIONS: '2', KAFKA_NODE_ID: '1' }
    expect(await asks(variables, '--nodes 3 -t orders', 'topic list')).toMatch(/^orders +2 +3$/m)
  })

  it('listens on consecutive ports, but on a free one where another program has its port', async () => {
    const network = new NodeNetwork({ logger: quietLogger })
    const other = await network.listen(HOST, 0, (socket) => socket.destroy())
    onTestFinished(() => other.close())
    const port = other.port - 2
    const { got, notes } = await run(
      {},
      ...['--nodes', '3', '--host', HOST, '--port', `${port}`],
      ...['--set', `ottla.schema.registry.port=${port - 1}`],
      ...['--set', `ottla.metrics.port=${port - 4}`],
    )
    const [first, second, third] = got['KAFKA_BROKERS'].split(',')
    expect([first, second]).toEqual([`${HOST}:${port}`, `${HOST}:${port + 1}`])
    expect(got['SCHEMA_REGISTRY_URLS'].split(',')[0]).toBe(`http://${HOST}:${port - 1}`)
    expect(notes).toEqual([
      expect.stringMatching(`^warning: node 2 listens on ${third.split(':')[1]}: .*${other.port}`),
    ])
  })

  it('spreads the declared topics, and has their replicas in sync', async () => {
    const described = await asks({}, '--nodes 4 -t orders:8', 'topic describe orders')
    const rows = [...described.matchAll(/^ +\d +(\d) +\d, \d, \d +\d, \d, \d /gm)]
    expect(rows.map(([, leader]) => leader).sort()).toEqual([...'00112233'])
  })
})

describe('what --like has refused', () => {
  const ended = (options: string, code: number) => {
    const script = `
      const { Kafka } = require('node:module').createRequire(${JSON.stringify(built)})('kafkajs')
      const brokers = process.env.KAFKA_BROKERS.split(',')
      const kafka = new Kafka({ clientId: 'billing', brokers, logLevel: 0 })
      const configEntries = [{ name: 'segment.bytes', value: '100' }]
      Promise.allSettled([
        kafka.consumer({ groupId: 'billing' }).subscribe({ topic: 'refunds' }),
        kafka.admin().createTopics({ topics: [{ topic: 'small', configEntries }] }),
      ]).then(() => process.exit(${code}))`
    // Node warns of a negative timeout in kafkajs.
    const program = [process.execPath, '--no-warnings', '-e', script]
    return started(['run', ...options.split(' '), '--', ...program], {}).end()
  }

  it.each(['', ' --nodes 3'])('is listed after a failure%s', async (nodes) => {
    const { code, stderr } = await ended(`--like kafka-4.4${nodes}`, 3)
    expect(code).toBe(3)
    expect(stderr.split('\n')).toEqual([
      '--like kafka-4.4 has refused these requests:',
      '  The release does not take this setting.',
      expect.stringMatching(/billing: CreateTopics for topic small got INVALID_CONFIG: segment/),
      '  A topic created on demand is unknown at first.',
      expect.stringMatching(/billing: Metadata for topic refunds got .*; add --topic refunds$/),
      '',
    ])
  })

  it('is not listed after a success', async () => {
    expect(await ended('--like kafka-4.4', 0)).toMatchObject({ code: 0, stderr: '' })
  })
})

describe('a program that has not connected', () => {
  const ran = (options: string, script: string) =>
    started(['run', ...options.split(' '), '--', process.execPath, '-e', script], {}).end()

  it('is told so, although nodes and services have connected and it has probed the port', async () => {
    const script = `
      console.log(process.env.TEST_KAFKA)
      const [host, port] = process.env.TEST_KAFKA.split(',')[0].split(':')
      const probe = require('node:net').connect(port, host, () => probe.destroy())
      process.exitCode = 7`
    const { code, stdout, stderr } = await ran('--nodes 3 --with connect --env TEST_KAFKA', script)
    expect(stdout).toMatch(/^(127\.0\.0\.1:\d+[,\n]){3}$/)
    expect([code, stderr]).toEqual([7, expect.stringContaining(`${UNUSED} to ${stdout.trim()}`)])
    expect(stderr).toMatch(/--port 9092.+TEST_KAFKA, add --env NAME/s)
  })

  it('is not one that has used a broker or only a service', async () => {
    const listed = await started(['run', '--', process.execPath, built, 'topic', 'list'], {}).end()
    expect([listed.code, listed.stderr]).toEqual([0, expect.not.stringContaining(UNUSED)])
    const script = 'fetch(process.env.SCHEMA_REGISTRY_URL + "/subjects")'
    expect(await ran('--with registry', script)).toMatchObject({ code: 0, stderr: '' })
  })
})

it('refuses a value after --env without repeating it', async () => {
  const { code, stderr } = await started(['run', '--env', 'PASSWORD=s3cret', '--', 'x'], {}).end()
  expect([code, stderr]).toEqual([1, expect.stringMatching(/^ottla: --env must be the name/)])
  expect(stderr).not.toContain('s3cret')
})
