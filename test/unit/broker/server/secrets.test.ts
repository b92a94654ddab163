import { Kafka, logLevel } from 'kafkajs'
import { pino } from 'pino'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { selfSigned } from '../../../../src/security/self-signed.ts'
import { HostileClient } from '../../../hostile/hostile-client.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'

const made = selfSigned(['127.0.0.1'], Date.now())
const secrets = ['ann-s3cret', 'jaas-s3cret', 'wr0ng-one', 'st0re-secret', 'scram-s3cret']
let printed: string[]
let broker: TestBroker

beforeEach(async () => {
  printed = []
  const logger = pino({ level: 'trace' }, { write: (line: string) => printed.push(line) })
  const jaas = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
  broker = await startTestBroker(
    {
      listeners: 'SASL_SSL://127.0.0.1:0,PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
      'ottla.sasl.users': 'ann:ann-s3cret,root:ann-s3cret',
      'listener.name.sasl_ssl.plain.sasl.jaas.config': `${jaas} user_joe="jaas-s3cret";`,
      'ssl.keystore.key': made.privateKey,
      'ssl.keystore.certificate.chain': made.certificate,
      'ssl.keystore.password': 'st0re-secret',
      'ottla.audit.log.enable': 'true',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:root;User:ANONYMOUS',
    },
    logger,
  )
})
afterEach(() => broker.close())

function clientOf(username: string, password: string, mechanism: 'plain' | 'scram-sha-256') {
  return new Kafka({
    brokers: [`127.0.0.1:${broker.port}`],
    ssl: { ca: made.certificate },
    sasl: { mechanism, username, password } as never,
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
    retry: { retries: 0 },
  }).admin()
}

const audited = () =>
  printed.map((line) => JSON.parse(line)).filter((line: { name?: string }) => line.name === 'audit')

test('changes and refusals are logged, but never secrets', async () => {
  for (const [username, password, mechanism] of [
    ['root', 'ann-s3cret', 'plain'],
    ['joe', 'jaas-s3cret', 'plain'],
    ['ann', 'ann-s3cret', 'scram-sha-256'],
  ] as const) {
    const admin = clientOf(username, password, mechanism)
    await admin.connect()
    const topics = [{ topic: `of-${username}` }]
    const creation = admin.createTopics({ topics, timeout: 30_000 })
    if (username === 'root') await creation
    else await expect(creation).rejects.toThrow()
    await admin.disconnect()
  }
  await expect(clientOf('ann', 'wr0ng-one', 'plain').connect()).rejects.toThrow()
  await expect(clientOf('ann', 'wr0ng-one', 'scram-sha-256').connect()).rejects.toThrow()

  const raw = await HostileClient.connect(broker.ports[1]!)
  const responses = [
    await raw.send('AlterUserScramCredentials', 0, {
      deletions: [],
      upsertions: [
        {
          name: 'zoe',
          mechanism: 1,
          iterations: 4096,
          salt: Buffer.from('salt'),
          saltedPassword: Buffer.from('scram-s3cret'.padEnd(32, '.')),
        },
      ],
    }),
    await raw.send('IncrementalAlterConfigs', 1, {
      resources: [
        {
          resourceType: 4,
          resourceName: '1',
          configs: [
            {
              name: 'listener.name.sasl_ssl.ssl.key.password',
              configOperation: 0,
              value: 'st0re-secret',
            },
          ],
        },
      ],
      validateOnly: false,
    }),
    await raw.send('DescribeConfigs', 4, {
      resources: [{ resourceType: 4, resourceName: '1', configurationKeys: null }],
      includeSynonyms: true,
      includeDocumentation: true,
    }),
    await raw.send('DescribeUserScramCredentials', 0, { users: null }),
  ]
  raw.destroy()

  const everything = `${printed.join('\n')}\n${JSON.stringify(responses)}`
  expect(everything).toContain('ssl.keystore.password')
  for (const secret of [...secrets, made.privateKey.slice(100, 140)]) {
    expect(everything).not.toContain(secret)
    expect(everything).not.toContain(Buffer.from(secret).toString('base64').slice(0, -2))
  }
  expect(audited()).toMatchObject([
    { api: 'CreateTopics', principal: 'User:root', what: ['of-root'], msg: 'changed' },
    { api: 'CreateTopics', principal: 'User:joe', errors: ['TOPIC_AUTHORIZATION_FAILED'] },
    { api: 'CreateTopics', principal: 'User:ann', msg: 'refused' },
    { api: 'SaslAuthenticate', errors: ['SASL_AUTHENTICATION_FAILED'], msg: 'refused' },
    { api: 'AlterUserScramCredentials', what: ['zoe'] },
    { api: 'IncrementalAlterConfigs', what: ['4:1 listener.name.sasl_ssl.ssl.key.password'] },
  ])
})
