import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { startBroker } from '../../../src/embed/index.ts'
import { registryOfVariables, startStandalone } from '../../../src/launch/service-host.ts'
import { selfSigned } from '../../../src/security/self-signed.ts'

function ofVariables(variables: Record<string, string>, anyHost = '127.0.0.1') {
  const all = { KAFKASTORE_BOOTSTRAP_SERVERS: 'PLAINTEXT://127.0.0.1:1', ...variables }
  const named = Object.entries(all).map(([name, value]) => [`SCHEMA_REGISTRY_${name}`, value])
  return registryOfVariables(Object.fromEntries(named), anyHost)
}

async function started(variables: Record<string, string>) {
  const broker = await startBroker()
  onTestFinished(() => broker.close())
  const { options } = await ofVariables({
    KAFKASTORE_BOOTSTRAP_SERVERS: broker.bootstrapServers,
    LISTENERS: 'http://0.0.0.0:0',
    ...variables,
  })
  const running = await startStandalone('registry', {
    ...options,
    failed: (error) => expect.unreachable(String(error)),
  })
  onTestFinished(() => running.close())
  return { broker, url: running.urls.registry ?? '' }
}

describe("the variables of Confluent's registry", () => {
  it('set the level, the topic and whether the mode may change', async () => {
    const { broker, url } = await started({
      SCHEMA_COMPATIBILITY_LEVEL: 'full_transitive',
      KAFKASTORE_TOPIC: 'own-schemas',
      KAFKASTORE_TOPIC_REPLICATION_FACTOR: '3',
      MODE_MUTABILITY: 'false',
    })
    const call = async (method: string, path: string, body?: object) => {
      const headers = { 'content-type': 'application/json' }
      return (await fetch(url + path, { method, headers, body: JSON.stringify(body) })).json()
    }
    expect(await call('GET', '/config')).toMatchObject({ compatibilityLevel: 'FULL_TRANSITIVE' })
    expect(await call('PUT', '/mode', { mode: 'IMPORT' })).toMatchObject({ error_code: 42205 })
    const register = (schema: string) => call('POST', '/subjects/a/versions', { schema })
    expect(await register('"int"')).toMatchObject({ id: 1 })
    expect(await register('"long"')).toMatchObject({ error_code: 409 })
    expect(await broker.records('own-schemas')).not.toEqual([])
  })

  it('give an https listener its key store', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-registry-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const { privateKey, certificate } = selfSigned(['127.0.0.1'], Date.now())
    const store = join(folder, 'store.pem')
    writeFileSync(store, `${privateKey}\n${certificate}`)
    const { url } = await started({ LISTENERS: 'https://:0', SSL_KEYSTORE_LOCATION: store })
    const [response] = await once(get(`${url}/subjects`, { ca: certificate }), 'response')
    expect(response.resume().statusCode).toBe(200)
  })

  it('are named if they are not used', async () => {
    const { unused } = await ofVariables({
      HOST_NAME: 'registry',
      HEAP_OPTS: '-Xmx1G',
      PORT: 'tcp://10.0.0.1:8081',
      LISTENERS: 'http://:1,http://:2',
      LEADER_ELIGIBILITY: 'false',
      KAFKASTORE_SSL_PROTOCOL: 'x',
    })
    expect(unused).toEqual({
      withoutEffect: [
        'SCHEMA_REGISTRY_KAFKASTORE_SSL_PROTOCOL',
        'SCHEMA_REGISTRY_LEADER_ELIGIBILITY',
        'http://:2 in SCHEMA_REGISTRY_LISTENERS',
      ],
      moot: ['SCHEMA_REGISTRY_HEAP_OPTS', 'SCHEMA_REGISTRY_HOST_NAME'],
    })
  })

  it('make it ask for the passwords of a JAAS realm', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-registry-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const [jaas, users] = [join(folder, 'jaas'), join(folder, 'users')]
    writeFileSync(jaas, `R { M required file=${JSON.stringify(users)}; };`)
    writeFileSync(users, 'ann: a,admin\nbob: b,guest')
    const { url } = await started({
      AUTHENTICATION_METHOD: 'BASIC',
      AUTHENTICATION_REALM: 'R',
      AUTHENTICATION_ROLES: 'admin',
      OPTS: `-Djava.security.auth.login.config=${jaas}`,
    })
    const statuses = ['', 'ann:a', 'ann:b', 'bob:b'].map(async (login) => {
      const headers = login === '' ? {} : { authorization: `Basic ${btoa(login)}` }
      return (await fetch(`${url}/subjects`, { headers })).status
    })
    expect(await Promise.all(statuses)).toEqual([401, 200, 401, 401])
  })

  it.each(['LISTENER_NAME_HTTPS_SSL_CLIENT_AUTHENTICATION', 'CLIENT_AUTHENTICATION'])(
    'make it ask for certificates by %s',
    async (name) => {
      const { options } = await ofVariables({ LISTENERS: 'https://:0', [name]: 'REQUIRED' })
      expect(options.settings).toMatchObject([{ key: 'ssl.client.auth', value: 'required' }])
    },
  )

  it.each([
    ['AUTHENTICATION_METHOD', 'BASIC', 'needs SCHEMA_REGISTRY_OPTS=-Djava'],
    ['AUTHENTICATION_METHOD', 'BEARER', 'only BASIC'],
    ['AUTHENTICATION_METHODS', 'BASIC', 'Write authentication.method'],
    [
      'RESOURCE_EXTENSION_CLASS',
      'io.confluent.a.SchemaRegistrySecurityResourceExtension',
      'Remove',
    ],
    ['KAFKASTORE_SSL_PROVIDER', 'BCJSSE', 'Remove it'],
  ])('stop the start at %s=%s', async (name, value, way) => {
    await expect(ofVariables({ [name]: value })).rejects.toThrow(new RegExp(`${name}: .*${way}`))
  })

  it('lend the login for the cluster to other machines only if they say so', async () => {
    const login = {
      KAFKASTORE_SECURITY_PROTOCOL: 'SASL_PLAINTEXT',
      KAFKASTORE_SASL_MECHANISM: 'PLAIN',
      KAFKASTORE_SASL_JAAS_CONFIG: 'PlainLoginModule required username="a" password="b";',
    }
    await expect(ofVariables(login, '0.0.0.0')).rejects.toThrow('METHOD=BASIC, or =NONE')
    for (const variables of [{}, { ...login, AUTHENTICATION_METHOD: 'NONE' }]) {
      expect((await ofVariables(variables, '0.0.0.0')).options.host).toBe('0.0.0.0')
    }
    expect((await ofVariables(login)).options.host).toBe('127.0.0.1')
  })

  it('may name the extensions that guard nothing', async () => {
    const classes = [
      'io.confluent.kafka.schemaregistry.rulehandler.RuleSetResourceExtension',
      'io.confluent.dekregistry.DekRegistryResourceExtension',
    ]
    const { unused } = await ofVariables({ RESOURCE_EXTENSION_CLASS: classes.join() })
    expect(unused.withoutEffect).toEqual(['SCHEMA_REGISTRY_RESOURCE_EXTENSION_CLASS'])
  })
})
