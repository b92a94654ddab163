import { createHmac } from 'node:crypto'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { decodeControlResponse, ErrorCode, encodeControlRequest } from '#protocol'
import { startTestBroker, type TestBroker } from '../start-broker.ts'
import { batchOf, oneRecord } from './batches.ts'
import { fuzzLogins } from './fuzz-logins.ts'
import { HostileClient } from './hostile-client.ts'

let broker: TestBroker
const clients: HostileClient[] = []

beforeAll(async () => {
  const plain = '127.0.0.1:0'
  broker = await startTestBroker({
    listeners: `NODES://${plain},CLIENTS://${plain}`,
    'listener.security.protocol.map': 'NODES:PLAINTEXT,CLIENTS:SASL_PLAINTEXT',
    'inter.broker.listener.name': 'NODES',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,OAUTHBEARER',
    'sasl.oauthbearer.jwks.endpoint.url': 'http://127.0.0.1:1/keys',
    'sasl.oauthbearer.expected.audience': 'kafka',
    'sasl.oauthbearer.expected.issuer': 'login',
    'ottla.sasl.users': 'ann:secret,root:secret',
    'connection.failed.authentication.delay.ms': '20',
    'sasl.server.max.receive.size': '1000',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:root;User:ANONYMOUS',
  })
  const nodes = await connect(0)
  const topic = { name: 'hidden', numPartitions: 1, replicationFactor: 1 }
  await nodes.send('CreateTopics', 5, { topics: [{ ...topic, assignments: [], configs: [] }] })
})
afterEach(() => {
  for (const client of clients.splice(0)) client.destroy()
})
afterAll(() => broker.close())

async function connect(listener = 1): Promise<HostileClient> {
  const client = await HostileClient.connect(broker.ports[listener]!)
  clients.push(client)
  return client
}

async function begin(mechanism: string): Promise<HostileClient> {
  const client = await connect()
  await client.send('SaslHandshake', 1, { mechanism })
  return client
}

async function as(user: string): Promise<HostileClient> {
  const client = await begin('PLAIN')
  const authBytes = Buffer.from(`\0${user}\0secret`)
  expect(await client.send('SaslAuthenticate', 2, { authBytes })).toMatchObject({ errorCode: 0 })
  return client
}

const control = (clusterId: string) => ({
  message: encodeControlRequest({ quorumState: {} }, clusterId, 7),
})

describe('before authentication', () => {
  test('a frame above the small limit closes the connection before it is received', async () => {
    const client = await connect()
    await client.mustClose(Buffer.from([0, 0, 4, 0, 0, 36]))
  })

  test('a control message closes the connection, even after authentication', async () => {
    const client = await connect()
    await client.mustClose(client.frame('OttlaControl', 0, control('')))
    const ann = await as('ann')
    await ann.mustClose(ann.frame('OttlaControl', 0, control('')))
  })

  test('damaged logins with any mechanism, in any order, never succeed', async () => {
    const { refused, closed } = await fuzzLogins(broker.ports[1]!, 300, 5)
    expect(refused).toBeGreaterThan(0)
    expect(closed).toBeGreaterThan(0)
  })

  test('SCRAM answers unknown users like known ones, and always the same', async () => {
    const firstResponse = async (user: string) => {
      const client = await begin('SCRAM-SHA-256')
      const authBytes = Buffer.from(`n,,n=${user},r=abcdef`)
      const { errorCode, authBytes: response } = await client.send('SaslAuthenticate', 2, {
        authBytes,
      })
      expect(errorCode).toBe(0)
      return response.toString().replace(/^r=[^,]+/, '')
    }
    const before = await firstResponse('nobody')
    expect(before.length).toBe((await firstResponse('ann')).length)
    const salt = Buffer.from('salt')
    const zoe = { name: 'zoe', mechanism: 1, iterations: 4096, salt, saltedPassword: salt }
    const nodes = await connect(0)
    await nodes.send('AlterUserScramCredentials', 0, { deletions: [], upsertions: [zoe] })
    expect(await firstResponse('zoe')).toContain(salt.toString('base64'))
    expect(await firstResponse('nobody')).toBe(before)
  })

  test('unsigned tokens, and those signed with a public key, are refused', async () => {
    const encoded = (part: object) => Buffer.from(JSON.stringify(part)).toString('base64url')
    const claims = encoded({ sub: 'root', exp: Math.floor(Date.now() / 1000) + 3600 })
    const unsigned = `${encoded({ alg: 'none' })}.${claims}.`
    const symmetric = `${encoded({ alg: 'HS256' })}.${claims}`
    const signature = createHmac('sha256', 'public key').update(symmetric).digest('base64url')
    for (const token of [unsigned, `${symmetric}.${signature}`, 'x'.repeat(900)]) {
      const client = await begin('OAUTHBEARER')
      const authBytes = Buffer.from(`n,,\u0001auth=Bearer ${token}\u0001\u0001`)
      const { authBytes: refusal } = await client.send('SaslAuthenticate', 2, { authBytes })
      expect(refusal.toString()).toContain('invalid_token')
    }
  })
})

describe('after authentication', () => {
  test('a client without permissions sees nothing, not even log directories', async () => {
    const ann = await as('ann')
    const metadata = await ann.send('Metadata', 9, { topics: null })
    expect(metadata.topics).toEqual([])
    const directories = await ann.send('DescribeLogDirs', 4, { topics: null })
    expect(directories).toMatchObject({ errorCode: 31, results: [] })
    expect(await ann.send('ListGroups', 4, {})).toMatchObject({ groups: [] })
  })

  test('another client id does not evade the quota of a user', async () => {
    const root = await as('root')
    const entity = [{ entityType: 'user', entityName: 'root' }]
    const ops = [{ key: 'producer_byte_rate', value: 1, remove: false }]
    await root.send('AlterClientQuotas', 1, { entries: [{ entity, ops }], validateOnly: false })
    const produced = async (clientId: string) => {
      const client = await as('root')
      const topicData = [
        { name: 'hidden', partitionData: [{ index: 0, records: batchOf(oneRecord) }] },
      ]
      const frame = client.frame('Produce', 9, { acks: 1, timeoutMs: 1000, topicData }, clientId)
      client.raw.send(frame)
      return (await client.respond('Produce', 9)).throttleTimeMs
    }
    const first = await produced('one')
    expect(first).toBeGreaterThan(1_000)
    expect(await produced('two')).toBeGreaterThan(first)
  })

  test('invalid ACLs are refused', async () => {
    const root = await connect(0)
    const acl = {
      ...{ resourceType: 2, resourceName: 'a', resourcePatternType: 3, principal: 'User:a' },
      ...{ host: '*', operation: 3, permissionType: 3 },
    }
    const odd = [
      { ...acl, resourceType: 1 },
      { ...acl, resourceType: 99 },
      { ...acl, resourcePatternType: 1 },
      { ...acl, principal: 'nobody' },
      { ...acl, operation: 1 },
      { ...acl, permissionType: 1 },
      { ...acl, resourceName: '' },
      { ...acl, host: '' },
    ]
    const { results } = await root.send('CreateAcls', 3, { creations: odd })
    const codes = results.map(({ errorCode }) => errorCode)
    expect(codes).toEqual(odd.map(() => ErrorCode.INVALID_REQUEST))
  })
})

describe('a listener for nodes', () => {
  test('closes the connection on garbage, and refuses another cluster', async () => {
    const garbage = await connect(0)
    await garbage.mustClose(garbage.frame('OttlaControl', 0, { message: Buffer.alloc(100, 0xff) }))
    const stranger = await connect(0)
    const { message } = await stranger.send('OttlaControl', 0, control('another'))
    expect(decodeControlResponse(message).errorCode).toBe(ErrorCode.INCONSISTENT_CLUSTER_ID)
  })
})
