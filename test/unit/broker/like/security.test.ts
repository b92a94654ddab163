import { createHash, createHmac } from 'node:crypto'
import { saltedPassword } from '../../../../src/security/sasl/scram.ts'
import type { BrokerClient } from '../../../broker-client.ts'
import { errorOf, type Settings, started, testBothWays } from './both-ways.ts'

const SASL = {
  listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
  'ottla.sasl.users': 'ann:secret',
  'connection.failed.authentication.delay.ms': '0',
}

async function logIn(client: BrokerClient) {
  const handshake = await client.send('SaslHandshake', 1, { mechanism: 'PLAIN' })
  if (handshake.errorCode !== 0) return errorOf(handshake)
  return errorOf(
    await client.send('SaslAuthenticate', 2, { authBytes: Buffer.from('\0ann\0secret') }),
  )
}

async function loggedIn(settings: Settings): Promise<BrokerClient> {
  const { client } = await started({ ...SASL, ...settings })
  await logIn(client)
  return client
}

testBothWays({
  'repeated ApiVersions': {
    async observe(like) {
      const { client } = await started({ ...SASL, ...like })
      const ask = (asking: BrokerClient) =>
        asking.send('ApiVersions', 2, {}).then(errorOf, () => 'closed')
      const known = await loggedIn(like)
      return [await ask(client), await ask(client), await ask(known), await ask(known)]
    },
    ottla: ['NONE', 'NONE', 'NONE', 'NONE'],
    kafka: ['NONE', 'closed', 'NONE', 'NONE'],
  },
  'reauthentication at any time': {
    async observe(like) {
      const expiring = await loggedIn({ ...like, 'connections.max.reauth.ms': '60000' })
      return [await logIn(await loggedIn(like)), await logIn(expiring), await logIn(expiring)]
    },
    ottla: ['NONE', 'NONE', 'NONE'],
    kafka: ['ILLEGAL_SASL_STATE', 'NONE', 'ILLEGAL_SASL_STATE'],
  },
  'doubled SCRAM nonce': {
    async observe(like) {
      const { client } = await started({ ...SASL, ...like })
      const step = (text: string) =>
        client.send('SaslAuthenticate', 2, { authBytes: Buffer.from(text) })
      await client.send('SaslHandshake', 1, { mechanism: 'SCRAM-SHA-256' })
      const first = (await step('n,,n=ann,r=abc')).authBytes.toString()
      const [nonce, salt, count] = first.split(',').map((field) => field.slice(2))
      const salted = saltedPassword(
        'SCRAM-SHA-256',
        'secret',
        Buffer.from(salt!, 'base64'),
        Number(count),
      )
      const key = createHmac('sha256', salted).update('Client Key').digest()
      const final = `c=biws,r=abc${nonce}`
      const signature = createHmac('sha256', createHash('sha256').update(key).digest())
        .update(`n=ann,r=abc,${first},${final}`)
        .digest()
      const proof = Buffer.from(key.map((byte, index) => byte ^ signature[index]!))
      return errorOf(await step(`${final},p=${proof.toString('base64')}`))
    },
    ottla: 'NONE',
    kafka: 'SASL_AUTHENTICATION_FAILED',
    keptBy: 'kafka-3.9',
  },
  'both SCRAM credentials': {
    async observe(like) {
      const secret = { iterations: 4_096, salt: Buffer.alloc(8), saltedPassword: Buffer.alloc(32) }
      const upsertions = [1, 2].map((mechanism) => ({ name: 'bob', mechanism, ...secret }))
      const { client } = await started(like)
      const answer = await client.send('AlterUserScramCredentials', 0, {
        deletions: [],
        upsertions,
      })
      return answer.results.map(errorOf)
    },
    ottla: ['NONE'],
    kafka: ['DUPLICATE_RESOURCE'],
  },
  'long token renewal': {
    async observe(like) {
      const client = await loggedIn({ ...like, 'delegation.token.secret.key': 'key' })
      const token = await client.send('CreateDelegationToken', 2, {
        renewers: [],
        maxLifetimeMs: -1,
      })
      const renewal = { hmac: token.hmac, renewPeriodMs: 10 ** 10 }
      const { expiryTimestampMs } = await client.send('RenewDelegationToken', 2, renewal)
      return Math.round((expiryTimestampMs - token.issueTimestampMs) / 86_400_000)
    },
    ottla: 7,
    kafka: 1,
  },
  'batched AddPartitionsToTxn': {
    async observe(like) {
      const authorizer = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'
      const client = await loggedIn({ ...like, 'authorizer.class.name': authorizer })
      return errorOf(await client.send('AddPartitionsToTxn', 4, { transactions: [] }))
    },
    ottla: 'NONE',
    kafka: 'CLUSTER_AUTHORIZATION_FAILED',
  },
})
