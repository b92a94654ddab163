import { describe, expect, it, onTestFinished } from 'vitest'
import { describeCluster } from '../../../src/cli/load-config.ts'
import { parseServe } from '../../../src/cli/parse-serve.ts'
import { clientSettings } from '../../../src/client/client-settings.ts'
import { isBrokerKey } from '../../../src/config/keys.ts'
import { OTHER_KAFKA_KEYS } from '../../../src/config/other-kafka-keys.ts'
import { PROTECTIVE_KEYS } from '../../../src/config/protective-keys.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { planSingle } from '../../../src/launch/plan-cluster.ts'
import { tool } from '../cli/tools/tool-run.ts'

const KAFKAS = 'org.apache.kafka.common.security'
const OF_A = 'listener.name.a'

/** Plans `ottla serve` with a file that has the listener A and this line. */
function plan(line: string, variables: Record<string, string> = {}) {
  const flags = parseServe(['--memory', '-c', 'file'])
  const text = `listeners=A://127.0.0.1:0\nlistener.security.protocol.map=A:PLAINTEXT\n${line}`
  return planSingle(describeCluster(flags, variables, () => text).spec)
}

it('the table has only keys of Kafka, of Ottla and of the JVM', () => {
  const others = [...PROTECTIVE_KEYS.keys()].filter(
    (key) => !isBrokerKey(key) && !OTHER_KAFKA_KEYS.has(key),
  )
  expect(others).toEqual(['com.sun.net.ssl.checkRevocation'])
})

describe('a start', () => {
  it.each([
    'principal.builder.class',
    `${OF_A}.principal.builder.class`,
    'create.topic.policy.class.name',
    'create.topic.policy.class',
    'alter.config.policy.class.name',
    'client.quota.callback.class',
    `${OF_A}.plain.sasl.server.callback.handler.class`,
    `${OF_A}.oauthbearer.sasl.oauthbearer.jwt.validator.class`,
    'ssl.engine.factory.class',
    'ssl.trustmanager.algorithm',
    'security.providers',
    'quota.producer.default',
  ])('is refused for %s, unless it is empty', (key) => {
    expect(() => plan(`${key}=my.Own`)).toThrow(new RegExp(`^file line 3: ${key} .*Remove it$`))
    expect(plan(`${key}=`).nodes).toHaveLength(1)
  })

  it.each([
    ['authorizer.class=a', 'authorizer.class.name'],
    ['Authoriser.Class.Name=a', 'authorizer.class.name'],
    ['listener=SASL_SSL://:1', 'listeners'],
    ['listener.security.protocal.map=A:SSL', 'listener.security.protocol.map'],
    ['ssl.client.authentication=required', 'ssl.client.auth'],
    ['ottla.metrics.listeners=A', 'ottla.metrics.listener'],
    [`${OF_A}.ssl.client.auht=required`, `${OF_A}.ssl.client.auth`],
    [`${OF_A}.plain.ssl.client.auth=required`, `${OF_A}.ssl.client.auth`],
    [`${OF_A}.ottla.audit.log.enable=true`, 'ottla.audit.log.enable'],
    ['listener.name.A.ssl.client.auth=required', 'listener.name.NAME.ssl.client.auth'],
    ['listener.name.b.ssl.client.auth=required', 'listener.name.NAME.ssl.client.auth'],
  ])('is refused for %s', (line, right) => {
    expect(() => plan(line)).toThrow(`would protect nothing. Write ${right}`)
  })

  it.each([
    `principal.builder.class=${KAFKAS}.authenticator.DefaultKafkaPrincipalBuilder`,
    `${OF_A}.plain.sasl.server.callback.handler.class=${KAFKAS}.plain.internals.PlainServerCallbackHandler`,
    `sasl.oauthbearer.jwt.validator.class=${KAFKAS}.oauthbearer.BrokerJwtValidator`,
    'ssl.trustmanager.algorithm=PKIX',
    `${OF_A}.ssl.client.auth=required`,
    `${OF_A}.plain.connections.max.reauth.ms=1000`,
    'listener.name.b.ssl.client.auth=none',
    'listener.name.b.sasl.enabled.mechanisms=PLAIN',
    'listener.security.protocal.map=A:PLAINTEXT,SSL:SSL',
    'sasl.login.callback.handler.class=my.Own',
    'security.protocol=SASL_SSL',
    'ssl.client.path=/a',
    'sasl.oauthbearer.expected.scope=test',
    'zookeeper.ssl.cipher.suites=a',
  ])('goes on with %s', (line) => {
    expect(plan(line).nodes).toHaveLength(1)
  })

  it.each<[string, string, Record<string, string>?]>([
    ['KAFKA_AUTORIZER_CLASS_NAME', 'a'],
    ['KAFKA_CFG_CREATE_TOPIC_POLICY_CLASS_NAME', 'my.Own'],
    ['OTTLA_SECRET_KEYS', 'hush'],
    ['KAFKA_OPTS', '-Xmx1G -Dcom.sun.net.ssl.checkRevocation=true'],
    ['ALLOW_PLAINTEXT_LISTENER', 'no'],
    ['KAFKA_TLS_B_CLIENT_AUTH', 'required', { KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: 'A:SSL' }],
    ['SCHEMA_REGISTRY_AUTHENTICATION_METHOD', 'BASIC', { OTTLA_WITH: 'registry' }],
    ['KAFKA_REST_SSL_CLIENT_AUTHENTICATION', 'REQUIRED', { OTTLA_WITH: 'http' }],
    [
      'CONNECT_REST_EXTENSION_CLASSES',
      'a.BasicAuthSecurityRestExtension',
      { OTTLA_WITH: 'connect' },
    ],
  ])('is refused for the variable %s', (name, value, others = {}) => {
    expect(() => plan('', { [name]: value, ...others })).toThrow(`environment variable ${name}: `)
  })

  it.each([
    { KAFKA_SSL_ENABLED: 'true', KAFKA_SSL_CLIENT_CERT: '/a', ALLOW_PLAINTEXT_LISTENER: 'yes' },
    { SCHEMA_REGISTRY_AUTHENTICATION_METHOD: 'BASIC' },
    { SCHEMA_REGISTRY_AUTHENTICATION_METHOD: 'NONE', OTTLA_WITH: 'registry' },
    {
      SCHEMA_REGISTRY_AUTHENTICATION_METHOD: 'BASIC',
      OTTLA_WITH: 'registry',
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'A:SASL_PLAINTEXT',
    },
  ])('goes on with the variables %o', (variables) => {
    expect(plan('', variables).nodes).toHaveLength(1)
  })

  it('of the library is refused too', async () => {
    const properties = { 'principal.builder.class': 'my.Own' }
    await expect(startBroker({ properties })).rejects.toThrow('Remove it')
  })
})

it('a running broker refuses such changes', async () => {
  const broker = await startBroker()
  onTestFinished(() => broker.close())
  const change = async (setting: string, ...entity: string[]) => {
    const words = [
      '--bootstrap-server',
      broker.bootstrapServers,
      '--entity-type',
      'brokers',
      ...entity,
    ]
    return (await tool(['kafka-configs', ...words, '--alter', '--add-config', setting])).stderr
  }
  const own = ['--entity-name', '1']
  expect(await change('ssl.engine.factory.class=my.Own', ...own)).toContain('Remove it')
  expect(await change('listener.name.b.ssl.client.auth=required', ...own)).toContain('no listener')
  expect(await change('authorizer.class=a', '--entity-default')).toContain('Write authorizer')
  expect(await change('listener.name.plaintext.ssl.client.auth=required', ...own)).toBe('')
})

describe('a client', () => {
  const settingsOf = (properties: Record<string, string>) =>
    clientSettings(
      new Map(Object.entries({ 'bootstrap.servers': '127.0.0.1:1', ...properties })),
      () => Buffer.alloc(0),
      { clientId: '', softwareVersion: '', timeoutMs: 0 },
    )
  const TLS = { 'security.protocol': 'SSL' }

  it('takes the versions and suites of TLS that it is given', async () => {
    const suite = 'TLS_AES_256_GCM_SHA384'
    const given = { ...TLS, 'ssl.enabled.protocols': 'TLSv1.3', 'ssl.cipher.suites': suite }
    expect((await settingsOf(given)).tls).toEqual({ protocols: ['TLSv1.3'], cipherSuites: [suite] })
  })

  it('of a mirror keeps to them', { tags: 'system' }, async () => {
    await using source = await startBroker({
      tls: true,
      topics: ['orders'],
      properties: { 'ssl.enabled.protocols': 'TLSv1.2' },
    })
    await using target = await startBroker()
    const create = (version: string) => {
      const properties = [
        'security.protocol=SSL',
        `ssl.ca.pem=${source.ca}`,
        `ssl.enabled.protocols=${version}`,
      ]
      return tool([
        ...[
          'mirror',
          'create',
          'old',
          '-b',
          target.bootstrapServers,
          '--source',
          source.bootstrapServers,
        ],
        ...['-t', 'orders', ...properties.flatMap((each) => ['--source-property', each])],
      ])
    }
    expect((await create('TLSv1.3')).stderr).toMatch(/version/)
    expect(await create('TLSv1.2')).toMatchObject({ code: 0, stderr: '' })
  })

  it.each([
    [{ ...TLS, 'ssl.crl.location': '/crl' }, 'revoked certificates would be accepted. Remove it'],
    [{ ...TLS, 'ssl.engine.factory.class': 'my.Own' }, 'Remove it'],
    [{ ...TLS, 'ssl.enabled.protocols': 'TLSv1.1' }, 'must name TLSv1.2 or TLSv1.3'],
    [{ security_protocol: 'SASL_SSL' }, 'Write security.protocol'],
  ])('refuses %o', async (properties, reason) => {
    await expect(settingsOf(properties)).rejects.toThrow(reason)
  })
})
