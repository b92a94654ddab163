// Two tenants, ann and bob, each with the rights for its prefix. Both also have rights on `_schemas`.
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createAcls } from '../../../../src/client/acls.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import {
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../../../src/security/acls/acl.ts'
import { tool } from '../../cli/tools/tool-run.ts'
import { callAt, startGuardedGateway, type TestGateway } from '../../gateways/gateway.ts'

const properties = { 'ottla.schema.registry.acls.enable': true }
const schemaWith = (name: string) => ({
  schema: JSON.stringify({ type: 'record', name: 'R', fields: [{ name, type: 'int' }] }),
})
const [OWN, SECRET] = [schemaWith('price'), schemaWith('salary')]
let gateway: TestGateway
let guid: string

function call(url: string, line: string, body?: unknown, user = 'ann', headers = {}) {
  const [method, path] = line.split(' ')
  return callAt(url, method, path, { user, body, headers })
}
const registry = (line: string, body?: unknown, user?: string) =>
  call(gateway.broker.schemaRegistryUrl, line, body, user)

beforeAll(async () => {
  gateway = await startGuardedGateway({
    schemaRegistry: true,
    console: true,
    sql: true,
    properties,
  })
  const { broker, client } = gateway
  const all = { host: '*', operation: Operation.ALL, permissionType: Permission.ALLOW }
  const topics = { resourceType: ResourceType.TOPIC, patternType: PatternType.PREFIXED }
  for (const user of ['ann', 'bob']) {
    const names = [`${user}.`, `:.${user}:`, '_schemas']
    await createAcls(
      client,
      names.map((resourceName) => ({ ...all, ...topics, principal: `User:${user}`, resourceName })),
    )
  }
  guid = (await registry('POST /subjects/bob.pay-value/versions', SECRET, 'bob')).json.guid
  await registry('POST /subjects/bob.same-value/versions', OWN, 'bob')
  await registry('POST /subjects/:.bob:ann.hidden/versions', SECRET, 'bob')
  await registry('PUT /config/ann.alias', { alias: 'bob.pay-value' }, 'admin')
  expect((await registry('POST /subjects/ann.orders-value/versions', OWN)).json.id).toBe(2)
  await broker.produce('ann.orders', [Buffer.from([0, 0, 0, 0, 2, 14])])
  await broker.produce('ann.forged', [Buffer.from([0, 0, 0, 0, 1, 14])])
})
afterAll(() => gateway.close())

const references = [{ name: 'R', subject: 'bob.pay-value', version: 1 }]
it.each([
  ...['bob.pay-value', ':.:bob.pay-value', 'ann.alias'].flatMap((subject) => [
    [`GET /subjects/${subject}/versions`],
    [`GET /subjects/${subject}/versions/1/schema`],
    [`POST /subjects/${subject}`, SECRET],
    [`POST /subjects/${subject}/versions`, OWN],
    [`POST /compatibility/subjects/${subject}/versions?verbose=true`, OWN],
    [`DELETE /subjects/${subject}`],
    [`DELETE /subjects/${subject}/versions/1?permanent=true`],
    [`PUT /config/${subject}`, { compatibility: 'NONE' }],
  ]),
  ...['', '/schema', '/subjects', '/versions'].map((rest) => [`GET /schemas/ids/1${rest}`]),
  ['GET /schemas/guids/GUID'],
  ['GET /subjects/ann.hidden/versions/1'],
  ['POST /subjects/ann.hidden', SECRET],
  ['DELETE /contexts/bob/subjects/ann.hidden'],
  ['PUT /config/ann.other', { alias: 'bob.pay-value' }],
  ['POST /subjects/ann.other/versions', { schema: '["null","R"]', references }],
  ['PUT /config', { compatibility: 'NONE' }],
  ['PUT /mode/:.__GLOBAL:', { mode: 'READONLY' }],
  ['PUT /mode/ann.other', { mode: 'IMPORT' }],
])('the registry refuses %s', async (line, body = undefined) => {
  const { status, json } = await registry(line.replace('GUID', guid), body)
  expect([status, json.error_code]).toEqual([403, 40301])
})

it('a tenant uses and lists its own subjects, and an administrator all', async () => {
  expect((await registry('GET /schemas/ids/2')).json).toEqual(OWN)
  for (const path of ['subjects', 'schemas', 'schemas/ids/2/versions']) {
    expect((await registry(`GET /${path}`)).text.match(/\w+\.\w+/g)).toEqual(['ann.orders'])
  }
  expect((await registry('GET /contexts')).json).toEqual(['.'])
  expect((await registry('GET /config')).status).toBe(200)
  expect((await registry('GET /subjects', undefined, 'admin')).json).toHaveLength(4)
  await registry('POST /subjects/ann.brief/versions', OWN)
  expect((await registry('DELETE /subjects/ann.brief')).json).toEqual([1])
})

it('the HTTP gateway encodes only with its own, and keeps it from the topic of schemas', async () => {
  const native = (subject: string) =>
    call(gateway.url, `POST /v1/topics/ann.orders/records?schema=${subject}`, { price: 7 })
  const proxy = (given: object) =>
    call(
      gateway.url,
      'POST /topics/ann.orders',
      { ...given, records: [{ value: { price: 7 } }] },
      'ann',
      { 'content-type': 'application/vnd.kafka.avro.v2+json' },
    )
  const allowed = [
    native('ann.orders-value'),
    proxy({ value_schema_id: 2 }),
    proxy({ value_schema: OWN.schema }),
  ]
  for (const { status, text } of await Promise.all(allowed)) expect(status, text).toBeLessThan(300)
  const raw = call(gateway.url, 'GET /topics/_schemas')
  const refused = [native('bob.pay-value'), native('ann.alias'), proxy({ value_schema_id: 1 }), raw]
  for (const { status, text } of await Promise.all(refused)) expect(status, text).toBe(403)
})

it('the console shows and applies only its own', async () => {
  const page = (path: string) => call(gateway.broker.consoleUrl, `GET /api/${path}`)
  expect((await page('schemas')).json).toMatchObject([{ subject: 'ann.orders-value' }])
  expect((await page('schemas/bob.pay-value')).status).toBe(403)
  expect((await page('topics/ann.orders/records')).text).toContain('price')
  expect(await page('topics/ann.forged/records')).toMatchObject({
    status: 200,
    text: expect.not.stringContaining('salary'),
  })
})

it('SQL applies only its own', async () => {
  const ask = (topic: string, user?: string) =>
    call(gateway.broker.sqlUrl, 'POST /sql', { sql: `SELECT * FROM "${topic}"` }, user)
  expect((await ask('ann.orders')).text).toContain('price')
  expect((await ask('ann.forged')).text).toContain('may read no subject')
  expect((await ask('ann.forged', 'admin')).text).toContain('salary')
})

it.each(['consume --from start --exit --decode', 'topic analyze'])(
  'ottla %s fails if it cannot decode',
  async (command) => {
    const login = ['mechanism=PLAIN', 'username=ann', 'password=ann-secret']
    const { code, stderr } = await tool([
      ...`${command} ann.orders -b ${gateway.broker.brokers}`.split(' '),
      ...['-Xsecurity.protocol=SASL_PLAINTEXT', ...login.map((pair) => `-Xsasl.${pair}`)],
    ])
    expect(code).toBe(1)
    expect(stderr).toMatch(/the schemas cannot be read: .*AUTHORIZATION/)
  },
)

it('the key is refused where no ACL would apply', async () => {
  await expect(startBroker({ properties })).rejects.toThrow('set authorizer.class.name')
})
