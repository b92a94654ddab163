import { once } from 'node:events'
import tls from 'node:tls'
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
} from 'vitest'
import { createAcls } from '../../../../src/client/acls.ts'
import { alterScramUser } from '../../../../src/client/users.ts'
import { parseTopicRule } from '../../../../src/config/keys/mqtt.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { OwnTopics } from '../../../../src/gateways/mqtt/access/topic-rules.ts'
import {
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../../../src/security/acls/acl.ts'
import { selfSigned } from '../../../../src/security/self-signed.ts'
import { passwordOf, startGuardedGateway, type TestGateway } from '../gateway.ts'
import { Stage, WITH_MQTT } from './stage.ts'
import { type ConnectOptions, WireClient } from './wire-client.ts'

const as = (username: string): ConnectOptions => ({
  username,
  password: Buffer.from(passwordOf(username)),
})
const willTo = (topic: string) => ({ will: { topic, payload: Buffer.from('bye') } })

describe('with users and ACLs', () => {
  let gateway: TestGateway
  let stage: Stage
  beforeAll(async () => {
    const properties = {
      'connection.failed.authentication.delay.ms': 0,
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,OAUTHBEARER',
      'ottla.sasl.oauthbearer.unsecured': true,
      'ottla.mqtt.routes': 'closed/#=closed,revoked/#=revoked',
      'ottla.mqtt.device.topics': 'devices/%u/#, read news/+',
      'ottla.mqtt.unconfined.users': 'User:nobody; User:ann',
    }
    gateway = await startGuardedGateway({ ...WITH_MQTT, http: false, properties })
    for (const user of ['ann', 'bob']) await gateway.allow(user, 'ALL', 'TOPIC', 'mqtt')
  })
  afterAll(() => gateway.close())
  beforeEach(() => {
    stage = new Stage(gateway.broker, 5)
  })
  afterEach(() => stage.close())

  it('needs the password of a user', async () => {
    const codes = async (options: ConnectOptions) => [
      await (await stage.open(4)).connect(options),
      await (await stage.open(5)).connect(options),
    ]
    expect(await codes({})).toEqual([5, 0x87])
    expect(await codes({ username: 'ann' })).toEqual([5, 0x87])
    expect(await codes({ ...as('ann'), username: 'bob' })).toEqual([4, 0x86])
    expect(await codes(as('ann'))).toEqual([0, 0])
    const set = [{ mechanism: 'SCRAM-SHA-256', password: 'a:b' }] as const
    await alterScramUser(gateway.client, 'cat', { set })
    expect(await codes({ username: 'cat', password: Buffer.from('a:b') })).toEqual([0, 0])
    expect(await codes({ username: 'cat:a', password: Buffer.from('b') })).toEqual([4, 0x86])
    await alterScramUser(gateway.client, '00:1b:44', { set })
    expect(await codes({ username: '00:1b:44', password: Buffer.from('a:b') })).toEqual([0, 0])
  })

  it('takes a token as the password, and the user from the token, until it expires', async () => {
    const loginWith = (exp: number) => {
      const parts = [{ alg: 'none' }, { sub: 'bob', iat: 0, exp }]
      const encoded = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      return { username: 'ann', password: Buffer.from(`${encoded.join('.')}.`) }
    }
    const bob = await stage.client(loginWith(Math.floor(Date.now() / 1_000) + 3_600))
    expect([await bob.publish('devices/bob', ''), await bob.publish('a', '')]).toEqual([0, 0x87])
    expect(await (await stage.open()).connect(loginWith(1))).toBe(0x86)
    const ann = await stage.client(as('ann'))
    await gateway.broker.clock.advance('61m')
    await bob.isDisconnected(0xa0)
    await ann.ping()
  })

  it('applies the ACLs of the Kafka topic to publishing, subscribing and wills', async () => {
    const ann = await stage.client(as('ann'))
    expect([await ann.publish('closed/a', 'no'), await ann.publish(stage.topic(), '')]).toEqual([
      0x87, 0,
    ])
    const filters = [{ topic: 'closed/#' }, { topic: stage.topic('b'), qos: 1 as const }]
    expect(await ann.subscribe(filters)).toEqual([0x87, 1])
    expect(await (await stage.client(as('ann'), 4)).subscribe(filters)).toEqual([0x80, 1])
    expect(await (await stage.open()).connect({ ...as('ann'), ...willTo('closed/a') })).toBe(0x87)
  })

  it('delivers only from topics that the user may read at that moment', async () => {
    await gateway.allow('ann', 'READ', 'TOPIC', 'revoked')
    const [ann, admin] = [await stage.client(as('ann')), await stage.client(as('admin'))]
    await admin.publish(`closed/${stage.name}`, 'retained', { retain: true })
    await ann.subscribe(`+/${stage.name}`)
    await admin.subscribe([{ topic: `+/${stage.name}`, rh: 2 }])
    const passes = async (level: string) => {
      await (await stage.client(as('admin'))).publish(`${level}/${stage.name}`, level)
      await admin.next('publish')
    }
    await passes('closed')
    await passes('revoked')
    expect(await ann.payloads(1)).toEqual(['revoked'])
    await createAcls(gateway.client, [
      {
        principal: 'User:ann',
        host: '*',
        operation: Operation.READ,
        permissionType: Permission.DENY,
        resourceType: ResourceType.TOPIC,
        resourceName: 'revoked',
        patternType: PatternType.LITERAL,
      },
    ])
    await passes('revoked')
    await passes('open')
    expect(await ann.payloads(1)).toEqual(['open'])
  })

  it('needs the group and all topics for a shared subscription', async () => {
    const ann = await stage.client(as('ann'))
    expect(await ann.subscribe('$share/workers/jobs/#')).toEqual([0x87])
    await gateway.allow('ann', 'READ', 'GROUP', 'workers')
    expect(await ann.subscribe('$share/workers/jobs/#')).toEqual([2])
    expect(await ann.subscribe('$share/workers/#')).toEqual([0x87])
  })

  it('confines a device to its own topics', async () => {
    const bob = await stage.client(as('bob'))
    const filters = ['devices/bob/in', 'news/+', 'devices/ann/#', 'devices/+/in', '#', 'news/#']
    expect(await bob.subscribe(filters.map((topic) => ({ topic })))).toEqual([
      0, 0, 0x87, 0x87, 0x87, 0x87,
    ])
    const reasons = []
    for (const topic of ['devices/bob/t', 'devices/ann/t', 'news/a']) {
      reasons.push(await bob.publish(topic, ''))
    }
    expect(reasons).toEqual([0, 0x87, 0x87])
    expect(await (await stage.open()).connect({ ...as('bob'), ...willTo('devices/ann') })).toBe(
      0x87,
    )
    await (await stage.client(as('ann'))).publish('devices/bob/in', 'command')
    expect(await bob.payloads(1)).toEqual(['command'])
  })

  it('gives each user client ids of its own', async () => {
    const ann = await stage.persistent(as('ann'))
    await ann.subscribe(stage.topic())
    const bob = await stage.persistent(as('bob'))
    expect(bob.connack?.sessionPresent).toBe(false)
    await stage.client({ clientId: stage.name, ...as('admin') })
    await ann.ping()
    await ann.leave()
    expect((await stage.persistent(as('ann'))).connack?.sessionPresent).toBe(true)
  })

  it('stops reading a user beyond its quota, also on a new connection', async () => {
    await gateway.limit('bob', 'producer_byte_rate', 10)
    onTestFinished(() => gateway.limit('bob', 'producer_byte_rate', undefined))
    const admin = await stage.client(as('admin'))
    await admin.subscribe('devices/bob/quota')
    const bob = await stage.client(as('bob'))
    const big = bob.publishPacket('devices/bob/quota', 'x'.repeat(100_000))
    await bob.send(big, bob.publishPacket('devices/bob/quota', 'held')).next('puback')
    const again = await stage.client(as('bob'))
    again.send(again.publishPacket('devices/bob/quota', 'held'))
    await (await stage.client(as('ann'))).publish('devices/bob/quota', 'free')
    expect((await admin.payloads(2))[1]).toBe('free')
  })

  it('holds deliveries back beyond a quota, and loses none', async () => {
    await gateway.limit('ann', 'consumer_byte_rate', 1_000)
    onTestFinished(() => gateway.limit('ann', 'consumer_byte_rate', undefined))
    const [ann, admin] = [await stage.watcher(as('ann')), await stage.watcher(as('admin'))]
    const sender = await stage.client(as('admin'))
    // The first exceeds the quota for all of its 11 windows.
    for (const length of [11_050, 1]) await sender.publish(stage.topic(), 'x'.repeat(length))
    await admin.payloads(2)
    await ann.payloads(1)
    await ann.ping()
    await gateway.limit('ann', 'consumer_byte_rate', undefined)
    expect(await ann.payloads(1)).toEqual(['x'])
  })
})

it('takes the user from a client certificate, and nothing without TLS', async () => {
  const device = selfSigned(['sensor-1'], Date.now())
  const broker = await startBroker({
    ...WITH_MQTT,
    tls: true,
    properties: {
      'ssl.client.auth': 'requested',
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.certificates': device.certificate,
      'ssl.principal.mapping.rules': 'RULE:^CN=([^,]*).*$/$1/',
      'ottla.mqtt.device.topics': 'devices/%u/#',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': true,
    },
  })
  onTestFinished(() => broker.close())
  expect(broker.mqttUrl).toMatch(/^mqtts:\/\/127\.0\.0\.1:/)
  const stage = new Stage(broker, 5)
  const reasonsWith = async (identity: object) => {
    const socket = tls.connect({ host: '127.0.0.1', port: stage.port, ca: broker.ca, ...identity })
    await once(socket, 'secureConnect')
    const client = new WireClient(socket, 5)
    await client.connect({ username: 'sensor-1' })
    return [
      await client.publish('devices/sensor-1/t', ''),
      await client.publish('devices/ANONYMOUS/t', ''),
    ]
  }
  expect(await reasonsWith({ key: device.privateKey, cert: device.certificate })).toEqual([0, 0x87])
  expect(await reasonsWith({})).toEqual([0x87, 0x87])
  const plain = await stage.open()
  plain.send(plain.connectPacket({}))
  expect(await plain.rest()).toEqual([])
})

describe('the rule for devices', () => {
  const own = (rule: string, user: string | undefined, clientId = 'c') =>
    new OwnTopics([parseTopicRule(rule)], user, clientId)

  it('has the user and the client id', () => {
    const topics = own('write site/%u/dev-%c/#', 'ann')
    expect([topics.mayWrite('site/ann/dev-c/t'), topics.mayRead('site/ann/dev-c/t')]).toEqual([
      true,
      false,
    ])
    expect(own('%u/%c', '%c', 'x').mayWrite('%c/x')).toBe(true)
  })

  it.each(['+', '#', 'bob/x', '', '$own'])('does not apply to the name "%s"', (name) => {
    for (const topics of [own('%u/#', name), own('%c/#', 'ann', name)]) {
      expect(['bob/x/t', `${name}/t`].filter((each) => topics.mayRead(each))).toEqual([])
    }
  })

  it.each(['a/%u#', 'a/%u-%c'])('refuses %s at the start', async (rule) => {
    const properties = { 'ottla.mqtt.device.topics': `b,${rule}` }
    await expect(startBroker({ mqtt: true, properties })).rejects.toThrow(rule)
  })
})
