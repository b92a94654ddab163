import { readFileSync } from 'node:fs'
import { Kafka, logLevel, type SASLOptions } from 'kafkajs'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { type AlterUserScramCredentialsRequestDraft, ErrorCode } from '#protocol'
import { apis } from '../../../../src/broker/api/table.ts'
import { ControllableClock } from '../../../../src/env/controllable/clock.ts'
import type { Disk } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { saltedPassword } from '../../../../src/security/sasl/scram.ts'
import { BrokerClient } from '../../../broker-client.ts'
import { apiNames } from '../../../golden/every-codec.ts'
import { RawClient, requestFrame, responseIn } from '../../../raw-client.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { tool } from '../../cli/tools/tool-run.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'
import { waitedMs } from '../../waited-ms.ts'

const SECRETS = ['ann-secret', 'admin-secret', 'scram-secret', 'wrong-secret']
const cleanUp: (() => unknown)[] = []
let log: LogLine[] = []
let clock: ControllableClock

beforeEach(() => {
  log = []
  clock = new ControllableClock(new NodeClock())
})

afterEach(async () => {
  for (const step of cleanUp.splice(0).reverse()) await step()
  const printed = JSON.stringify(log)
  for (const secret of SECRETS) expect(printed).not.toContain(secret)
})

async function start(keys: Record<string, string> = {}, disk?: Disk): Promise<TestBroker> {
  const broker = await startTestBroker(
    {
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="ann-secret";',
      'ottla.sasl.users': 'admin:admin-secret',
      ...keys,
    },
    recordingLogger(log),
    clock,
    disk,
  )
  cleanUp.push(() => broker.close())
  return broker
}

function kafka({ port }: TestBroker, sasl: SASLOptions): Kafka {
  return new Kafka({
    brokers: [`127.0.0.1:${port}`],
    sasl,
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
    retry: { retries: 0 },
  })
}

async function topicsOf(client: Kafka): Promise<string[]> {
  const admin = client.admin()
  await admin.connect()
  try {
    return await admin.listTopics()
  } finally {
    await admin.disconnect()
  }
}

async function rawClient({ port }: TestBroker): Promise<RawClient> {
  const client = await RawClient.connect(port)
  cleanUp.push(() => client.destroy())
  return client
}

function handshake(version: number, mechanism: string): Buffer {
  return requestFrame('SaslHandshake', version, 1, { mechanism })
}

function token(text: string): Buffer {
  return requestFrame('SaslAuthenticate', 2, 2, { authBytes: Buffer.from(text) })
}

const metadata = requestFrame('Metadata', 9, 3, { topics: [] })

const handshakeResponse = (frame: Buffer) => responseIn('SaslHandshake', 1, frame)
const tokenResponse = (frame: Buffer) => responseIn('SaslAuthenticate', 2, frame)

const PLAIN_TOKEN = '\0ann\0ann-secret'

describe('kafkajs', () => {
  test.each<SASLOptions>([
    { mechanism: 'plain', username: 'ann', password: 'ann-secret' },
    { mechanism: 'plain', username: 'admin', password: 'admin-secret' },
    { mechanism: 'scram-sha-256', username: 'admin', password: 'admin-secret' },
    { mechanism: 'scram-sha-512', username: 'admin', password: 'admin-secret' },
  ])('$mechanism of $username', async (sasl) => {
    expect(await topicsOf(kafka(await start(), sasl))).toEqual([])
  })

  test.each<SASLOptions>([
    { mechanism: 'plain', username: 'ann', password: 'wrong-secret' },
    { mechanism: 'plain', username: 'nobody', password: 'ann-secret' },
    { mechanism: 'scram-sha-512', username: 'admin', password: 'wrong-secret' },
    { mechanism: 'scram-sha-512', username: 'ann', password: 'ann-secret' },
  ])('$mechanism of $username with wrong credentials is refused', async (sasl) => {
    const listing = topicsOf(kafka(await start(), sasl))
    await expect(listing).rejects.toThrow(/[Aa]uthentication|password|credentials/)
  })
})

describe('invalid sequences', () => {
  test('a request before authentication closes the connection without an answer', async () => {
    const client = await rawClient(await start())
    client.send(metadata)
    await client.closing()
    expect(client.frames).toEqual([])
    expect(log.map(({ fields }) => fields['reason'])).toContain('request before authentication')
  })

  test('so does a token before a handshake', async () => {
    const client = await rawClient(await start())
    client.send(token(PLAIN_TOKEN))
    await client.closing()
    expect(client.frames).toEqual([])
  })

  test('a token after the login gets ILLEGAL_SASL_STATE, and the session goes on', async () => {
    const client = await rawClient(await start())
    const login = token(PLAIN_TOKEN)
    client.send(Buffer.concat([handshake(1, 'PLAIN'), login, login, metadata]))
    await client.responses(4)
    expect(tokenResponse(client.frames[2]!).errorCode).toBe(ErrorCode.ILLEGAL_SASL_STATE)
    expect(responseIn('Metadata', 9, client.frames[3]!).brokers).toHaveLength(1)
  })

  test('any other request after the handshake gets ILLEGAL_SASL_STATE, and the connection closes', async () => {
    const broker = await start({ 'ottla.client.telemetry.enable': 'true' })
    const withoutError = new Set<string>()
    for (const name of apiNames.filter((each) => !/^(Ottla|SaslAuthenticate)/.test(each))) {
      const file = new URL(`../../../golden/wire/${name}.json`, import.meta.url)
      const samples: { version: number; request: string }[] = JSON.parse(readFileSync(file, 'utf8'))
      for (const { version, request } of new Map(samples.map((s) => [s.version, s])).values()) {
        if (version < apis[name]!.versions[0]) continue
        const client = await rawClient(broker)
        const frame = Buffer.from(`00000000${request}`, 'hex')
        frame.writeInt32BE(frame.length - 4)
        client.send(Buffer.concat([handshake(1, 'PLAIN'), frame, token(PLAIN_TOKEN)]))
        await client.closing()
        expect(client.frames, `${name} v${version}`).toHaveLength(2)
        const response = JSON.stringify(responseIn(name, version, client.frames[1]!))
        if (!response.includes(`rrorCode":${ErrorCode.ILLEGAL_SASL_STATE}`)) withoutError.add(name)
      }
    }
    // Their older versions have errors only for items, and a request for all items names none.
    expect([...withoutError].sort()).toEqual(['DescribeLogDirs', 'Metadata'])
  })

  test('that error is given for each partition, and not at all with acks=0', async () => {
    const broker = await start()
    const answersTo = async (acks: number) => {
      const client = await rawClient(broker)
      const topicData = [{ name: 'orders', partitionData: [{ index: 3, records: null }] }]
      const produce = requestFrame('Produce', 9, 2, { acks, timeoutMs: 1, topicData })
      client.send(Buffer.concat([handshake(1, 'PLAIN'), produce]))
      await client.closing()
      return client.frames.slice(1).flatMap((frame) => responseIn('Produce', 9, frame).responses)
    }
    const partitionResponses = [{ index: 3, errorCode: ErrorCode.ILLEGAL_SASL_STATE }]
    expect(await answersTo(1)).toMatchObject([{ name: 'orders', partitionResponses }])
    expect(await answersTo(0)).toEqual([])
  })

  test('an unknown mechanism returns the list of enabled ones, and the connection closes', async () => {
    const client = await rawClient(await start())
    client.send(handshake(1, 'GSSAPI'))
    await client.closing()
    const { errorCode, mechanisms } = handshakeResponse(client.frames[0]!)
    expect(errorCode).toBe(ErrorCode.UNSUPPORTED_SASL_MECHANISM)
    expect(mechanisms).toEqual(['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'])
  })

  test('a wrong password is refused after the delay, then the connection closes', async () => {
    const broker = await start({ 'connection.failed.authentication.delay.ms': '300' })
    const client = await rawClient(broker)
    client.send(handshake(1, 'PLAIN'))
    await client.responses(1)
    const logIn = () => {
      client.send(Buffer.concat([token('\0ann\0wrong-secret'), metadata]))
      return client.closing()
    }
    expect(await waitedMs(clock, logIn)).toBeGreaterThanOrEqual(300)
    expect(client.frames).toHaveLength(2)
    expect(tokenResponse(client.frames[1]!).errorCode).toBe(ErrorCode.SASL_AUTHENTICATION_FAILED)
  })

  test('raw tokens are accepted after SaslHandshake v0 (before KIP-152)', async () => {
    const client = await rawClient(await start())
    client.send(handshake(0, 'PLAIN'))
    await client.responses(1)
    const bytes = Buffer.from(PLAIN_TOKEN)
    const length = Buffer.alloc(4)
    length.writeInt32BE(bytes.length)
    client.send(Buffer.concat([length, bytes, metadata]))
    await client.responses(3)
    expect(client.frames[1]).toHaveLength(0)
    expect(client.frames[2]!.readInt32BE(0)).toBe(3)
  })

  test('large frames require authentication', async () => {
    const broker = await start({ 'sasl.server.max.receive.size': '1000' })
    const client = await rawClient(broker)
    client.send(handshake(1, 'PLAIN'))
    client.send(token(PLAIN_TOKEN))
    await client.responses(2)
    const topics = Array.from({ length: 100 }, (_, index) => ({ name: `missing-topic-${index}` }))
    const big = requestFrame('Metadata', 9, 3, { topics, allowAutoTopicCreation: false })
    client.send(big)
    await client.responses(3)
    const stranger = await rawClient(broker)
    stranger.send(big)
    await stranger.closing()
  })

  test('a client that does not authenticate in time is closed, whatever else it sends', async () => {
    const broker = await start({ 'ottla.connection.handshake.timeout.ms': '100' })
    const client = await rawClient(broker)
    client.send(handshake(1, 'PLAIN'))
    await client.closing()
    expect(log.map(({ fields }) => fields['reason'])).toContain('no authentication in time')
  })
})

describe('reauthentication (KIP-368)', () => {
  async function authenticated(broker: TestBroker): Promise<RawClient> {
    const client = await rawClient(broker)
    client.send(handshake(1, 'PLAIN'))
    client.send(token(PLAIN_TOKEN))
    await client.responses(2)
    return client
  }

  test('the next request after the session has expired closes the connection', async () => {
    const client = await authenticated(await start({ 'connections.max.reauth.ms': '1' }))
    expect(tokenResponse(client.frames[1]!)).toMatchObject({
      errorMessage: '',
      sessionLifetimeMs: 1,
    })
    await new Promise((resolve) => setTimeout(resolve, 5))
    client.send(requestFrame('ApiVersions', 0, 3, {}))
    await client.closing()
    expect(log.map(({ fields }) => fields['reason'])).toContain('session expired')
  })

  test('a mechanism of a listener may have its own limit', async () => {
    const key = 'listener.name.sasl_plaintext.plain.connections.max.reauth.ms'
    const client = await authenticated(await start({ [key]: '5000' }))
    expect(tokenResponse(client.frames[1]!)).toMatchObject({ sessionLifetimeMs: 5000 })
  })

  test('a large request on an expired session is logged as that', async () => {
    const broker = await start({ 'connections.max.reauth.ms': '100' })
    clock.freeze()
    const client = await authenticated(broker)
    const topic = {
      name: 't',
      numPartitions: 1,
      replicationFactor: 1,
      assignments: [],
      configs: [],
    }
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }]
    const poll = { maxWaitMs: 500, minBytes: 1, topics: [{ topic: 't', partitions }] }
    client.send(
      Buffer.concat([
        requestFrame('CreateTopics', 7, 3, { topics: [topic], timeoutMs: 10_000 }),
        requestFrame('Fetch', 12, 4, poll),
      ]),
    )
    await client.responses(3)
    // This response leaves after the end of the session, which lowers the limit on frames.
    await clock.advance(500)
    await client.responses(4)
    client.send(Buffer.from([0, 0x10, 0, 0]))
    await client.closing()
    expect(log.flatMap(({ fields }) => fields['reason'] ?? [])).toEqual(['session expired'])
  })

  test('the same user with the same mechanism succeeds', async () => {
    const client = await authenticated(await start({ 'connections.max.reauth.ms': '100000' }))
    client.send(Buffer.concat([handshake(1, 'PLAIN'), token(PLAIN_TOKEN), metadata]))
    await client.responses(5)
    expect(client.frames).toHaveLength(5)
  })

  test('another user is refused', async () => {
    const client = await authenticated(await start({ 'connections.max.reauth.ms': '100000' }))
    client.send(Buffer.concat([handshake(1, 'PLAIN'), token('\0admin\0admin-secret')]))
    await client.closing()
    expect(tokenResponse(client.frames[3]!).errorCode).toBe(ErrorCode.SASL_AUTHENTICATION_FAILED)
  })

  test('no other request is served between handshake and token', async () => {
    const client = await authenticated(await start())
    client.send(Buffer.concat([handshake(1, 'PLAIN'), metadata]))
    await client.closing()
    expect(responseIn('Metadata', 9, client.frames[3]!).brokers).toEqual([])
  })
})

test('a listener without SASL returns ILLEGAL_SASL_STATE', async () => {
  const client = await rawClient(await start({ listeners: 'PLAINTEXT://127.0.0.1:0' }))
  client.send(handshake(1, 'PLAIN'))
  await client.responses(1)
  expect(handshakeResponse(client.frames[0]!).errorCode).toBe(ErrorCode.ILLEGAL_SASL_STATE)
})

test.each([
  [{ 'sasl.enabled.mechanisms': 'GSSAPI' }, /GSSAPI \(Kerberos\) is not supported/],
  [
    { 'sasl.jaas.config': 'x', 'listener.name.sasl_plaintext.plain.sasl.jaas.config': 'x y z' },
    /sasl\.jaas\.config/,
  ],
])('%o does not start', async (keys, reason) => {
  await expect(start(keys)).rejects.toThrow(reason)
})

test('mechanisms and PLAIN users can be changed while the broker runs', async () => {
  const broker = await start({ listeners: 'SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://127.0.0.1:0' })
  const config = (...change: string[]) =>
    tool([
      ...['kafka-configs', '--bootstrap-server', `127.0.0.1:${broker.ports[1]}`],
      ...['--alter', '--entity-type', 'brokers', '--entity-name', '1', ...change],
    ])
  const plain = { mechanism: 'plain', username: 'bob', password: 'wrong-secret' } as const
  const scram = { ...plain, mechanism: 'scram-sha-256' } as const
  const prefix = 'listener.name.sasl_plaintext.'
  const users = (text: string) =>
    `${prefix}plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ${text}`
  await expect(topicsOf(kafka(broker, plain))).rejects.toThrow(/authentication/i)
  expect((await config('--add-config', users('user_bob="wrong-secret";'))).code).toBe(0)
  expect(await topicsOf(kafka(broker, plain))).toEqual([])
  const refused = await config('--add-config', users('without end'))
  expect(refused.stderr).toContain('listener SASL_PLAINTEXT: sasl.jaas.config')
  expect(await topicsOf(kafka(broker, plain))).toEqual([])
  await config(
    '--add-config',
    `${users('user_bob="wrong-secret";')},${prefix}sasl.enabled.mechanisms=PLAIN`,
  )
  await expect(topicsOf(kafka(broker, scram))).rejects.toThrow(/mechanism/i)
  await config('--delete-config', `${prefix}plain.sasl.jaas.config`)
  await expect(topicsOf(kafka(broker, plain))).rejects.toThrow(/authentication/i)
})

test('a restart that makes changes invalid keeps the settings from before them', async () => {
  const disk = new MemoryDisk()
  const keys = { listeners: 'SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://127.0.0.1:0' }
  const first = await start({ ...keys, 'ottla.sasl.oauthbearer.unsecured': 'true' }, disk)
  const change = 'listener.name.sasl_plaintext.sasl.enabled.mechanisms=OAUTHBEARER'
  const { code } = await tool([
    ...['kafka-configs', '--bootstrap-server', `127.0.0.1:${first.ports[1]}`],
    ...['--alter', '--broker', '1', '--add-config', change],
  ])
  expect(code).toBe(0)
  await first.close()
  const second = await start(keys, disk)
  const ann = { mechanism: 'plain', username: 'ann', password: 'ann-secret' } as const
  expect(await topicsOf(kafka(second, ann))).toEqual([])
})

describe('SCRAM credentials (KIP-554)', () => {
  const salt = Buffer.from('some salt')

  function upsertion(name: string, mechanism: number, iterations = 4096) {
    const hash = mechanism === 1 ? 'SCRAM-SHA-256' : 'SCRAM-SHA-512'
    const salted = saltedPassword(hash, 'scram-secret', salt, iterations)
    return { name, mechanism, iterations, salt, saltedPassword: salted }
  }

  async function startWithAdmin() {
    const broker = await start({
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://127.0.0.1:0',
    })
    const client = await BrokerClient.connect(broker.ports[1]!)
    cleanUp.push(() => client.close())
    return {
      broker,
      alter: async (request: AlterUserScramCredentialsRequestDraft) =>
        (await client.send('AlterUserScramCredentials', 0, request)).results,
      describe: async (users: string[] | null) => {
        const request = { users: users?.map((name) => ({ name })) ?? null }
        return (await client.send('DescribeUserScramCredentials', 0, request)).results
      },
    }
  }

  test('a created user can authenticate until it is deleted', async () => {
    const { broker, alter, describe: told } = await startWithAdmin()
    const made = await alter({ deletions: [], upsertions: [upsertion('zoe', 2, 8192)] })
    expect(made.map(({ errorCode }) => errorCode)).toEqual([0])
    const sasl = { mechanism: 'scram-sha-512', username: 'zoe', password: 'scram-secret' } as const
    expect(await topicsOf(kafka(broker, sasl))).toEqual([])
    const [zoe] = await told(null)
    expect(zoe).toMatchObject({
      user: 'zoe',
      credentialInfos: [{ mechanism: 2, iterations: 8192 }],
    })
    await alter({ deletions: [{ name: 'zoe', mechanism: 2 }], upsertions: [] })
    await expect(topicsOf(kafka(broker, sasl))).rejects.toThrow(/credentials/)
    expect(await told(['zoe', 'zed', 'zed'])).toMatchObject([
      { user: 'zoe', errorCode: ErrorCode.RESOURCE_NOT_FOUND },
      { user: 'zed', errorCode: ErrorCode.DUPLICATE_RESOURCE },
    ])
  })

  test('every salt is text, as in Kafka, because kafka-ts 1.5 decodes it as UTF-8', async () => {
    const { broker } = await startWithAdmin()
    const server = ['--bootstrap-server', `127.0.0.1:${broker.ports[1]}`]
    const ada = ['--entity-type', 'users', '--entity-name', 'ada']
    const password = ['--add-config', 'SCRAM-SHA-512=[password=scram-secret]']
    const { code } = await tool(['kafka-configs', ...server, '--alter', ...ada, ...password])
    expect(code).toBe(0)
    for (const user of ['admin', 'ada', 'nobody']) {
      const client = await rawClient(broker)
      client.send(handshake(1, 'SCRAM-SHA-512'))
      client.send(token(`n,,n=${user},r=nonce`))
      await client.responses(2)
      const [, salt = ''] =
        /,s=([^,]+),/.exec(`${tokenResponse(client.frames[1]!).authBytes}`) ?? []
      expect(Buffer.from(salt, 'base64').toString(), user).toMatch(/^[\w-]{24}$/)
    }
  })

  test('invalid credentials are refused for each user separately', async () => {
    const { alter } = await startWithAdmin()
    const results = await alter({
      deletions: [
        { name: 'absent', mechanism: 1 },
        { name: 'replaced', mechanism: 1 },
      ],
      upsertions: [
        upsertion('replaced', 1),
        upsertion('twice', 1),
        upsertion('twice', 1),
        { ...upsertion('few', 1), iterations: 4095 },
        { ...upsertion('many', 1), iterations: 16_385 },
        { ...upsertion('short', 2), saltedPassword: Buffer.alloc(0) },
        { ...upsertion('useless', 2), saltedPassword: Buffer.alloc(18) },
        { ...upsertion('odd', 1), mechanism: 3 },
        { ...upsertion('unsalted', 1), salt: Buffer.alloc(0) },
        upsertion('', 1),
        upsertion('fine', 1),
      ],
    })
    expect(Object.fromEntries(results.map(({ user, errorCode }) => [user, errorCode]))).toEqual({
      absent: ErrorCode.RESOURCE_NOT_FOUND,
      replaced: ErrorCode.RESOURCE_NOT_FOUND,
      twice: ErrorCode.DUPLICATE_RESOURCE,
      few: ErrorCode.UNACCEPTABLE_CREDENTIAL,
      many: ErrorCode.UNACCEPTABLE_CREDENTIAL,
      short: ErrorCode.UNACCEPTABLE_CREDENTIAL,
      useless: ErrorCode.NONE,
      odd: ErrorCode.UNSUPPORTED_SASL_MECHANISM,
      unsalted: ErrorCode.UNACCEPTABLE_CREDENTIAL,
      '': ErrorCode.UNACCEPTABLE_CREDENTIAL,
      fine: ErrorCode.NONE,
    })
  })
})
