import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { createAcls } from '../../src/client/acls.ts'
import { type EmbeddedBroker, startBroker, startCluster } from '../../src/embed/index.ts'
import { Operation, PatternType, Permission, ResourceType } from '../../src/security/acls/acl.ts'
import { selfSigned } from '../../src/security/self-signed.ts'
import { clusterClient } from '../cluster-client.ts'
import { OttlaProcess } from '../unit/cli/process.ts'
import { tool } from '../unit/cli/tools/tool-run.ts'

const folder = mkdtempSync(join(tmpdir(), 'ottla-connect-api-'))
afterAll(() => rmSync(folder, { recursive: true }))

const SINK = {
  'connector.class': 'S3SinkConnector',
  topics: 'orders',
  'store.url': pathToFileURL(join(folder, 'lake')).href,
  'format.class': 'io.confluent.connect.s3.format.json.JsonFormat',
  'flush.size': '1',
  'value.converter': 'StringConverter',
}
const LARGE_ROUTERS = Object.fromEntries([
  ['transforms', 'a,b,c'],
  ...['a', 'b', 'c'].flatMap((alias) => [
    [`transforms.${alias}.type`, 'RegexRouter'],
    [`transforms.${alias}.regex`, 'x{1000}'.repeat(8)],
    [`transforms.${alias}.replacement`, 'y'],
  ]),
])
const WITH_SECRET = { ...SINK, 'aws.access.key.id': 'id', 'aws.secret.access.key': 'hunter2' }

function callerOf(url: string | undefined, user = '') {
  return async (method: string, path: string, json?: unknown, more: object = {}) => {
    const headers = { authorization: `Basic ${btoa(`${user}:secret`)}`, ...more }
    const body = typeof json === 'string' ? json : (JSON.stringify(json) ?? null)
    const response = await fetch(url + path, { method, headers, body })
    const text = await response.text()
    return { status: response.status, text, json: text === '' ? undefined : JSON.parse(text) }
  }
}

function saved(name: string, content: string | Buffer): string {
  writeFileSync(join(folder, name), content)
  return join(folder, name)
}

describe('the Connect service of a broker with users', () => {
  let broker: EmbeddedBroker
  const as = (user: string) => callerOf(broker.connectUrl, user)

  beforeAll(async () => {
    broker = await startBroker({
      connect: true,
      console: true,
      users: ['admin', 'ann', 'bob', 'eve'].map((username) => ({ username, password: 'secret' })),
      topics: ['orders'],
      properties: {
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'super.users': 'User:admin',
      },
    })
    const login = { 'sasl.username': 'admin', 'sasl.password': 'secret' }
    const admin = await clusterClient(broker.bootstrapServers, {
      login: { 'security.protocol': 'SASL_PLAINTEXT', ...login },
    })
    const allow = (user: string, operation: Operation, type: ResourceType, name: string) => ({
      ...{ resourceType: type, resourceName: name, patternType: PatternType.LITERAL },
      ...{ principal: `User:${user}`, host: '*', operation, permissionType: Permission.ALLOW },
    })
    await createAcls(admin, [
      allow('ann', Operation.READ, ResourceType.TOPIC, 'orders'),
      allow('ann', Operation.READ, ResourceType.GROUP, 'connect-lake'),
      allow('ann', Operation.ALTER_CONFIGS, ResourceType.CLUSTER, 'kafka-cluster'),
      allow('bob', Operation.DESCRIBE_CONFIGS, ResourceType.CLUSTER, 'kafka-cluster'),
    ])
    admin.close()
    const connector = { name: 'lake', config: WITH_SECRET, initial_state: 'STOPPED' }
    expect(await as('ann')('POST', '/connectors', connector)).toMatchObject({ status: 201 })
  })
  afterAll(() => broker.close())

  it('serves only its users, and no page of another site', async () => {
    expect((await as('nobody')('GET', '/connectors')).json).toMatchObject({ error_code: 401 })
    expect((await as('nobody')('GET', '/health')).json).toMatchObject({ status: 'healthy' })
    const origin = { origin: 'https://example.com' }
    expect((await as('ann')('DELETE', '/connectors/lake', undefined, origin)).status).toBe(403)
    const rebound = new Promise((resolve) => {
      const headers = { host: 'example.com' }
      request(`${broker.connectUrl}/health`, { headers }, (it) =>
        resolve(it.resume().statusCode),
      ).end()
    })
    expect(await rebound).toBe(421)
    const other = await as('eve')('PUT', '/connectors/other/config', SINK)
    expect(other.json).toEqual({
      error_code: 403,
      message: expect.stringContaining('needs ALTER_CONFIGS on the cluster'),
    })
  })

  it('shows a config only to those who may change it', async () => {
    const parts = ['', '/config', '/tasks', '/offsets', '/status', '/topics']
    const paths = [...parts.map((part) => `/connectors/lake${part}`), '/connectors?expand=info']
    const seenBy = async (user: string) => {
      const answers = await Promise.all(paths.map((path) => as(user)('GET', path)))
      return answers.map(({ status, text }) => (text.includes('hunter2') ? 'secret' : status))
    }
    const all = ['secret', 'secret', 200, 200, 200, 200, 'secret']
    expect([await seenBy('ann'), await seenBy('admin')]).toEqual([all, all])
    expect(await seenBy('bob')).toEqual([403, 403, 403, 403, 200, 200, 200])
    expect(await seenBy('eve')).toEqual([404, 404, 404, 404, 404, 200, 200])
    for (const [method, path, json] of [
      ['PATCH', '/connectors/lake/config', {}],
      ['PUT', '/connectors/lake/config', SINK],
      ['PUT', '/connectors/lake/resume'],
      ['DELETE', '/connectors/lake'],
      ['PUT', '/admin/loggers/root', { level: 'DEBUG' }],
    ] as const) {
      expect([path, (await as('bob')(method, path, json)).status]).toEqual([path, 403])
    }
  })

  it('shows the console no config', async () => {
    const page = (user: string) => callerOf(broker.consoleUrl, user)('GET', '/api/connectors')
    const { json, text } = await page('ann')
    expect(json).toMatchObject([{ status: { name: 'lake', connector: { state: 'STOPPED' } } }])
    expect(text).not.toContain('hunter2')
    expect((await page('eve')).json).toEqual([])
  })

  it.each<[string, string, unknown, number, RegExp]>([
    ['POST', '/connectors', '{"name": ', 400, /line 1, column 10/],
    ['POST', '/connectors', { name: 'a', ...SINK }, 400, /must be \{"name"/],
    ['POST', '/connectors', { name: 'a', config: SINK, initial_state: 1 }, 400, /one of RUNNING/],
    ['POST', '/connectors', { name: 'a\nb', config: SINK }, 400, /no control character/],
    ['POST', '/connectors', { name: ' lake ', config: SINK }, 409, /lake already exists/],
    ['POST', '/connectors', ' '.repeat(2 ** 20 + 1), 413, /at most/],
    ['PUT', '/connectors/a/config', { name: 'a', config: SINK }, 400, /config itself/],
    ['PUT', '/connectors/a/config', { ...SINK, name: 'b' }, 400, /doesn't match/],
    ['PUT', '/connectors/a/config', { ...SINK, topics: null }, 400, /Null value.*topics/],
    ['PATCH', '/connectors/lake/config', { 'flush.size': null }, 400, /Missing .*flush.size/],
    ['PATCH', '/connectors/lake/offsets', { offsets: [{ partition: {} }] }, 400, /Each of/],
    ['GET', '/connectors/lak', undefined, 404, /^Connector lak not found; did you mean lake/],
    ['POST', '/connectors/lake/tasks/0/restart', undefined, 404, /^Unknown task: lake-0/],
    ['PUT', '/connectors/routed/config', { ...SINK, ...LARGE_ROUTERS }, 400, /characters together/],
    ['PUT', '/connector-plugins/JdbcSink/config/validate', SINK, 400, /does not match/],
  ])('refuses %s %s, case %#', async (method, path, json, status, message) => {
    const expected = { error_code: status, message: expect.stringMatching(message) }
    expect((await as('admin')(method, path, json)).json).toEqual(expected)
  })
})

it('answers on each node what was changed on another', async () => {
  await using cluster = await startCluster({ brokers: 2, connect: true })
  const [one, other] = cluster.nodes.map((node) => callerOf(node.connectUrl))
  await one?.('POST', '/connectors', { name: 'a/b', config: SINK, initial_state: 'paused' })
  for (const [size, [writer, reader]] of [
    [other, one],
    [one, other],
    [other, one],
  ].entries()) {
    await writer?.('PATCH', '/connectors/a%2Fb/config', { 'flush.size': size + 2 })
    const config = (await reader?.('GET', '/connectors/a%2Fb/config'))?.json
    expect(config).toEqual({ ...SINK, name: 'a/b', 'flush.size': `${size + 2}` })
  }
})

describe('ottla connect', () => {
  it.each([
    ['--host 0.0.0.0', /could read the passwords.*\n {2}--users FILE/],
    ['--set value.converter=Json', /did you mean ottla.connect.value.converter\?/],
    [`--users ${saved('users', 'ann=secret\nbob\n')}`, /users line 2 is not NAME=PASSWORD/],
    [`--users ${saved('quoted', 'ann="secret"')}`, /line 1 has quotes/],
  ])('refuses the options of case %# before it connects', async (line, message) => {
    const gone = await startBroker()
    await gone.close()
    const words = ['connect', '--port=0', '-b', gone.bootstrapServers, ...line.split(' ')]
    const { code, stderr } = await tool(words)
    expect([code, stderr]).toEqual([2, expect.stringMatching(message)])
  })

  it('lets in only the certificates that it trusts', async () => {
    await using broker = await startBroker()
    const pemOf = (name: string) => {
      const { privateKey, certificate } = selfSigned([name], Date.now())
      return [saved(`${name}.pem`, privateKey + certificate), saved(`${name}.crt`, certificate)]
    }
    const [[own, ownCertificate], [ann, annCertificate], [eve]] = [
      pemOf('127.0.0.1'),
      pemOf('ann'),
      pemOf('eve'),
    ]
    const keys = [`keystore.location=${own}`, `truststore.location=${annCertificate}`]
    const tls = [...keys, 'client.auth=required'].map((key) => `--set=ssl.${key}`)
    const variables = { OTTLA_BROKERS: broker.bootstrapServers }
    const worker = new OttlaProcess(['connect', '--port=0', '--tls', ...tls], folder, variables)
    onTestFinished(() => void worker.process.kill('SIGKILL'))
    const [, url = ''] = await worker.prints(/: (https:\/\/127\.0\.0\.1:\d+)\n/)
    const list = (...properties: string[]) => {
      const words = ['connector', 'list', '--service', url]
      return tool([...words, ...properties.flatMap((it) => ['-X', it])], { variables })
    }
    const trust = ['security.protocol=SSL', `ssl.truststore.location=${ownCertificate}`]
    expect((await list()).stderr).toMatch(/certificate.*\n +whom to trust/)
    expect((await list(...trust)).code).toBe(1)
    expect((await list(...trust, `ssl.keystore.location=${eve}`)).code).toBe(1)
    expect((await list(...trust, `ssl.keystore.location=${ann}`)).code).toBe(0)
  })

  it('applies its files, and ottla connector manages them', async () => {
    await using broker = await startBroker({ topics: ['orders'], connect: true })
    await broker.produce('orders', [{ value: 'one' }, { value: 'two' }])
    const variables = { OTTLA_BROKERS: broker.bootstrapServers, SIZE: '1' }
    const users = `--users=${saved('logins', 'ann = a:b \r\n')}`
    const start = (...files: string[]) => {
      const worker = new OttlaProcess(['connect', '--port=0', users, ...files], folder, variables)
      onTestFinished(() => void worker.process.kill('SIGKILL'))
      return worker
    }
    const lines = Object.entries({ ...SINK, 'flush.size': `\${env:SIZE}` }).map((it) =>
      it.join('='),
    )
    saved('lake.properties', Buffer.from(`\ufeff${lines.join('\r\n')}`, 'utf16le'))
    saved('wrong.json', JSON.stringify({ ...SINK, topic: 'orders' }))
    expect(await start('lake.properties', 'wrong.json').end()).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^ottla: wrong.json is not valid:\n {2}topic .*mean topics/),
    })

    const worker = start('lake.properties')
    const [, url = ''] = await worker.prints(/: (http:\/\/127\.0\.0\.1:\d+)\n/)
    await worker.prints(/lake.properties: created lake\n.* lake is running\n/s)
    const connector = async (line: string, input = '', login = 'ann:a:b') => {
      const words = ['connector', ...line.split(' '), '--service', url, '--login', login]
      const { stdout, stderr } = await tool(words, { input, variables })
      return stdout + stderr
    }
    expect(await connector('list', '', 'ann:a')).toMatch(/needs a valid login/)
    expect(await connector('plugins S3SinkConnector')).toMatch(
      /^behavior.on.null.values +fail +.*\. One of: fail, ignore, write\.$/m,
    )
    await expect.poll(() => connector('offsets lake')).toMatch(/kafka_topic=orders +kafka_offset=2/)
    await expect.poll(() => connector('list')).toMatch(/^lake +sink +running +\S+ +2 +0 /m)
    expect(await connector('snapshot lake')).toMatch(/lake is not a source/)
    expect(await connector('offsets lake --reset')).toMatch(/ottla connector stop lake/)
    expect(await connector('stop lake')).toBe('stopped lake\n')
    const offsets = (await connector('offsets lake -o json')).replace('offset": 2', 'offset": 1')
    expect(await connector('offsets lake --set -', offsets)).toBe('changed the offsets of lake\n')
    expect(await connector('update lake value.converter=JsonConverter')).toMatch(/it is stopped/)
    await connector('resume lake')
    await worker.prints(/lake has failed: .*JSON/)
    expect(await connector('describe lake')).toMatch(/state +failed\n.*cause .*JSON.*\{env:SIZE\}/s)
    expect(await connector('create lake -f -', JSON.stringify(SINK))).toMatch(/different connector/)
    const file = saved('lake.json', JSON.stringify(SINK))
    expect(await connector(`validate ${file} connector.class=S3Sink`)).toBe(`${file} is valid\n`)
    worker.process.kill('SIGTERM')
    expect(await worker.end()).toMatchObject({ code: 0, stderr: '' })
    expect(worker.stdout.match(/has failed/g)).toHaveLength(1)
    const inBroker = callerOf(broker.connectUrl)
    await inBroker('POST', '/connectors/lake/restart')
    const { json } = await inBroker('GET', '/connectors?expand=progress')
    expect(json.lake.progress.warnings).toEqual(['it waits for a worker of ottla connect'])

    await start('lake.properties').prints(/lake.properties: updated lake\n.* lake is running\n/s)
  })
})
