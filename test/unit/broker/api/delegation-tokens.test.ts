import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '#protocol'
import { HostileClient } from '../../../hostile/hostile-client.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'

let broker: TestBroker
const clients: HostileClient[] = []

beforeAll(async () => {
  broker = await startTestBroker({
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms': 'PLAIN',
    'ottla.sasl.users': 'ann:secret,bob:secret,zoe:secret,root:secret',
    'delegation.token.secret.key': 'key',
    'delegation.token.max.lifetime.ms': '60000',
    'delegation.token.expiry.time.ms': '10000',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:root',
  })
})
afterAll(async () => {
  for (const client of clients) client.destroy()
  await broker.close()
})

async function as(name: string): Promise<HostileClient> {
  const client = await HostileClient.connect(broker.port)
  clients.push(client)
  await client.send('SaslHandshake', 1, { mechanism: 'PLAIN' })
  const authBytes = Buffer.from(`\0${name}\0secret`)
  const { errorCode } = await client.send('SaslAuthenticate', 2, { authBytes })
  expect(errorCode).toBe(ErrorCode.NONE)
  return client
}

const bobRenews = {
  renewers: [{ principalType: 'User', principalName: 'bob' }],
  maxLifetimeMs: -1,
  ownerPrincipalType: null,
  ownerPrincipalName: null,
}

test('only owners and renewers can see and change a token', async () => {
  const [ann, bob, zoe] = [await as('ann'), await as('bob'), await as('zoe')]
  const token = await ann.send('CreateDelegationToken', 3, bobRenews)
  expect(token).toMatchObject({ errorCode: 0, principalName: 'ann' })
  expect(token.expiryTimestampMs - token.issueTimestampMs).toBe(10_000)
  expect(token.maxTimestampMs - token.issueTimestampMs).toBe(60_000)
  const { hmac } = token
  const seen = async (client: HostileClient) => {
    const { tokens } = await client.send('DescribeDelegationToken', 3, { owners: null })
    return tokens.map(({ tokenId }) => tokenId)
  }
  expect(await seen(ann)).toEqual([token.tokenId])
  expect(await seen(bob)).toEqual([token.tokenId])
  expect(await seen(zoe)).toEqual([])
  const byDefault = await bob.send('RenewDelegationToken', 2, { hmac, renewPeriodMs: 0 })
  expect(byDefault.expiryTimestampMs).toBeGreaterThanOrEqual(token.expiryTimestampMs)
  const renewed = await bob.send('RenewDelegationToken', 2, { hmac, renewPeriodMs: 10 ** 9 })
  expect(renewed).toMatchObject({ errorCode: 0, expiryTimestampMs: token.maxTimestampMs })
  const end = { hmac, expiryTimePeriodMs: -1 }
  expect(await zoe.send('ExpireDelegationToken', 2, end)).toMatchObject({
    errorCode: ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH,
  })
  expect(await ann.send('ExpireDelegationToken', 2, end)).toMatchObject({ errorCode: 0 })
  expect(await ann.send('ExpireDelegationToken', 2, end)).toMatchObject({
    errorCode: ErrorCode.DELEGATION_TOKEN_NOT_FOUND,
  })
})

test('a token for another owner requires permission, and authentication in any case', async () => {
  const forBob = { ...bobRenews, ownerPrincipalType: 'User', ownerPrincipalName: 'bob' }
  expect(await (await as('ann')).send('CreateDelegationToken', 3, forBob)).toMatchObject({
    errorCode: ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED,
  })
  expect(await (await as('root')).send('CreateDelegationToken', 3, forBob)).toMatchObject({
    errorCode: 0,
    principalName: 'bob',
    tokenRequesterPrincipalName: 'root',
  })
  const stranger = await HostileClient.connect(broker.ports[1]!)
  clients.push(stranger)
  expect(await stranger.send('CreateDelegationToken', 3, bobRenews)).toMatchObject({
    errorCode: ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED,
  })
  const group = [{ principalType: 'Group', principalName: 'all' }]
  const wrong = { ...bobRenews, renewers: group }
  expect(await (await as('ann')).send('CreateDelegationToken', 3, wrong)).toMatchObject({
    errorCode: ErrorCode.INVALID_PRINCIPAL_TYPE,
  })
})

test('the tokens of a user end with its last password', async () => {
  const root = await as('root')
  const secret = { iterations: 4096, salt: Buffer.from('salt'), saltedPassword: Buffer.alloc(32) }
  const alter = (deleted: number[], set: number[]) =>
    root.send('AlterUserScramCredentials', 0, {
      deletions: deleted.map((mechanism) => ({ name: 'cat', mechanism })),
      upsertions: set.map((mechanism) => ({ name: 'cat', mechanism, ...secret })),
    })
  const owners = ['cat', 'dan'].map((principalName) => ({ principalType: 'User', principalName }))
  const withTokens = async () => {
    const { tokens } = await root.send('DescribeDelegationToken', 3, { owners })
    return tokens.map(({ principalName }) => principalName).sort()
  }
  await alter([], [1, 2])
  for (const { principalName: ownerPrincipalName } of owners) {
    const request = { ...bobRenews, ownerPrincipalType: 'User', ownerPrincipalName }
    await root.send('CreateDelegationToken', 3, request)
  }
  await alter([1], [])
  await alter([2], [1])
  expect(await withTokens()).toEqual(['cat', 'dan'])
  await alter([1], [])
  expect(await withTokens()).toEqual(['dan'])
})
