import { describe, expect, it, onTestFinished } from 'vitest'
import { accessLines } from '../../../src/cli/local-cluster/status-page.ts'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import {
  checkAccessRule,
  checkPort,
  listenerOf,
  openPortAlone,
  whoMayUse,
} from '../../../src/launch/access-rule.ts'
import { SERVICES } from '../../../src/launch/table.ts'
import { OttlaProcess } from '../cli/process.ts'

const ACLS = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
const ANONYMOUS = { 'ottla.gateways.allow.anonymous': 'true' }
const NONE = { 'ottla.schema.registry.listener': 'none', 'ottla.admin.listener': 'none' }
const WITHOUT_KEYS = ['registry', 'console', 'http', 'sql', 'connect', 'admin']
const PORTS = [...SERVICES, { name: 'admin', listenerKey: 'ottla.admin.listener' } as const]

describe.each(PORTS)('the $name port', (port) => {
  const { name, listenerKey } = port
  const outcome = (listeners: string, more = {}) => {
    const own = 'portKey' in port ? { [port.portKey]: '1' } : {}
    const config = BrokerConfig.of({ listeners, ...own, ...more })
    try {
      const open = name === 'admin' ? checkPort(config, name) : checkAccessRule(config)
      return open.map((each) => `warns of ${each.port}`).join() || 'starts'
    } catch (error) {
      return String(error)
    }
  }
  const warns = `warns of ${name}`
  const refused = expect.stringContaining(`would open ${name} to other machines`)
  const withoutLogin = WITHOUT_KEYS.includes(name) ? warns : refused

  it.each(['PLAINTEXT://:9092', 'PLAINTEXT://10.0.0.1:9092', 'SSL://[::]:9092'])(
    'is open on %s, unless its clients send keys that nobody checks',
    (listeners) => {
      expect(outcome(listeners)).toEqual(withoutLogin)
      expect(outcome(listeners, ANONYMOUS)).toBe(warns)
    },
  )

  it('starts on loopback', () => {
    expect(outcome('PLAINTEXT://localhost:9092')).toBe('starts')
  })

  it.each([
    ['SASL_PLAINTEXT://:9092', {}],
    ['SASL_PLAINTEXT://localhost:9092', {}],
    ['PLAINTEXT://:9092', ACLS],
  ])('has the security of %s', (listeners, more) => {
    expect(outcome(listeners, more)).toBe('starts')
    expect(listenerOf(BrokerConfig.of({ listeners, ...more }), name)).toBeDefined()
  })

  it('is open beside a login only if its key says so', () => {
    const listeners = 'PLAINTEXT://:9094,SASL_SSL://localhost:9092'
    const ofNodes = { 'inter.broker.listener.name': 'SASL_SSL' }
    const chosen = (listener: string) => outcome(listeners, { ...ofNodes, [listenerKey]: listener })
    expect(outcome(listeners, { ...ofNodes, ...ANONYMOUS })).toContain(
      `Set ${listenerKey}=SASL_SSL, or ${listenerKey}=PLAINTEXT to leave it open`,
    )
    expect([chosen('sasl_ssl'), chosen('plaintext')]).toEqual(['starts', withoutLogin])
    const mayHaveNone = name === 'registry' || name === 'admin'
    expect(chosen('none')).toMatch(mayHaveNone ? warns : 'is not a listener for clients')
  })
})

it.each(['PLAINTEXT', 'SASL_PLAINTEXT'])(
  'the registry and the admin port do not follow open clients from %s on loopback',
  (first) => {
    const listeners = `${first}://127.0.0.1:1,SSL://192.0.2.1:2`
    const config = BrokerConfig.of({ listeners, 'inter.broker.listener.name': first })
    for (const port of ['registry', 'admin'] as const)
      expect(listenerOf(config, port)?.host).toBe('127.0.0.1')
  },
)

it('ACLs of subjects are refused beside a registry that would bypass them', () => {
  const registry = { 'ottla.schema.registry.port': '1', 'ottla.schema.registry.listener': 'none' }
  const config = BrokerConfig.of({
    ...registry,
    ...ACLS,
    'ottla.schema.registry.acls.enable': 'true',
  })
  expect(() => checkAccessRule(config)).toThrow('would bypass')
})

it.each([
  ['SASL_SSL://localhost:1', {}, 'SASL_PLAINTEXT'],
  ['SSL://localhost:1', {}, 'PLAINTEXT'],
  ['SASL_SSL://:1', {}, 'SASL_SSL'],
  ['SSL://localhost:1', { 'ssl.client.auth': 'required' }, 'SSL'],
  ['SSL://localhost:1', { 'ottla.schema.registry.listener': 'ssl' }, 'SSL'],
])('beside a generated certificate, the registry of %s with %j has %s', (listeners, more, has) => {
  const config = BrokerConfig.of({ listeners, 'ottla.loopback.https.enable': 'false', ...more })
  expect(listenerOf(config, 'registry')?.securityProtocol).toBe(has)
})

it.each([
  ['PLAINTEXT://localhost:1', {}, 'anybody on this machine'],
  ['PLAINTEXT://:1', {}, 'anybody who reaches it'],
  ['PLAINTEXT://:1', ACLS, 'anybody who reaches it, by ACLs'],
  ['SSL://:1', { 'ssl.client.auth': 'requested' }, 'anybody who reaches it'],
  ['SSL://:1', { 'listener.name.ssl.ssl.client.auth': 'required' }, 'holders of a certificate'],
  ['SASL_SSL://:1', ACLS, 'users, by ACLs'],
])('says who may use a port of %s with %j', (listeners, more, who) => {
  const config = BrokerConfig.of({ listeners, ...more })
  expect(whoMayUse(config, listenerOf(config, 'http'))).toBe(who)
})

it('is told once for all nodes of a local cluster', () => {
  const ports = { 'ottla.http.port': '1', 'ottla.schema.registry.port': '2' }
  const config = BrokerConfig.of({ listeners: 'SASL_PLAINTEXT://localhost:9092', ...ports })
  expect(accessLines([config, config])).toEqual(['for users: clients, registry, http'])
})

it('warns of a service without a broker that other machines reach without a login', () => {
  const check = (host: string, hasLogin: boolean) => openPortAlone('sql', { host, hasLogin })
  expect(check('0.0.0.0', false)).toMatchObject([{ port: 'sql' }])
  expect([...check('0.0.0.0', true), ...check('127.0.0.1', false)]).toEqual([])
})

it('refuses to confine devices without ACLs', () => {
  const devices = { 'ottla.mqtt.port': '1', 'ottla.mqtt.device.topics': 'devices/%u/#' }
  const check = (more = {}) => checkAccessRule(BrokerConfig.of({ ...devices, ...more }))
  expect(check).toThrow(`set authorizer.class.name=${ACLS['authorizer.class.name']}`)
  expect(check(ACLS)).toEqual([])
})

describe('ottla serve with users and ACLs', () => {
  const as = (name: string) => ({ authorization: `Basic ${btoa(`${name}:secret`)}` })
  async function serve(more: object) {
    const keys = { ...ACLS, 'super.users': 'User:admin', ...more }
    const args = ['--user=admin:secret', '--user=ann:secret', '--with=registry', '--admin-port=0']
    const sets = Object.entries(keys).map(([key, value]) => `--set=${key}=${value}`)
    const serving = new OttlaProcess(['serve', '--memory', '-p', '0', ...args, ...sets], '.')
    onTestFinished(async () => {
      serving.process.kill()
      await serving.end()
    })
    const [line] = await serving.prints(/^\{.*"msg":"ready"\}$/m)
    const { admin, schemaRegistry, access } = JSON.parse(line)
    const statuses = (headers = {}) =>
      Promise.all(
        [`${schemaRegistry}/subjects`, `${admin}/v1/test/brokers`, `${admin}/readyz`].map(
          async (url) => (await fetch(url, { headers })).status,
        ),
      )
    return { serving, access, statuses, admin }
  }

  it('leaves the registry and the admin port open if their keys say so', async () => {
    const { serving, access, statuses } = await serve(NONE)
    expect(await statuses()).toEqual([200, 200, 200])
    expect(access).toMatchObject({ admin: 'anybody on this machine' })
    await serving.prints(/ottla\.schema\.registry\.listener.*the registry port is open/)
  })

  it.each([
    [
      {},
      [
        ['refused', 'login', undefined],
        ['refused', 'POST /v1/test/reset', 'User:ann'],
        ['changed', 'POST /v1/test/reset', 'User:admin'],
      ],
    ],
    [NONE, Array(3).fill(['changed', 'POST /v1/test/reset', 'User:ANONYMOUS'])],
  ])('audits changes and refusals of the admin port with %j', async (keys, expected) => {
    const { serving, admin } = await serve({ ...keys, 'ottla.audit.log.enable': true })
    const post = (user: string, path: string, body = {}) => {
      const headers = { 'x-amz-target': 'something harmless', ...as(user) }
      const request = { method: 'POST', headers, body: JSON.stringify(body) }
      return fetch(`${admin}/v1/test/${path}`, request)
    }
    await post('admin', 'groups/none/wait', { timeoutMs: 1 })
    for (const user of ['nobody', 'ann', 'admin']) await post(user, 'reset')
    await post('admin', 'brokers', { properties: { 'log.dir': 'absent' } })
    await serving.prints(/"api":"POST \/v1\/test\/brokers".*HTTP 400/)
    const lines = serving.stdout.split('\n').filter((line) => line.includes('"service":"admin"'))
    const entries = lines.slice(0, -1).map((line) => JSON.parse(line))
    expect(entries.map(({ msg, api, principal }) => [msg, api, principal])).toEqual(expected)
  })

  it('closes them by default, but answers probes', async () => {
    const { access, statuses } = await serve({})
    expect(await statuses()).toEqual([401, 401, 200])
    expect(await statuses(as('ann'))).toEqual([403, 403, 200])
    expect(await statuses(as('admin'))).toEqual([200, 200, 200])
    expect(new Set(Object.values(access))).toEqual(new Set(['users, by ACLs']))
  })
})
