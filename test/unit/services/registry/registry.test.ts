import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { describeConfigs, ResourceType } from '../../../../src/client/configs.ts'
import type { EmbeddedBroker, StartBrokerOptions } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { startStandalone } from '../../../../src/launch/service-host.ts'
import { formatOf } from '../../../../src/services/schemas/formats/formats.ts'
import { SchemaWorkers } from '../../../../src/services/schemas/schema-workers.ts'
import { clusterClient } from '../../../cluster-client.ts'

let broker: EmbeddedBroker

beforeEach(async () => {
  broker = await startBroker({ schemaRegistry: true })
})

afterEach(() => broker.close())

async function restart(options: StartBrokerOptions): Promise<void> {
  await broker.close()
  broker = await startBroker({ schemaRegistry: true, ...options })
}

/** The fields that are checked one by one. */
interface Body {
  readonly id?: number
  readonly error_code?: number
  readonly message?: string
}

async function send(
  method: string,
  path: string,
  content?: object,
  url = broker.schemaRegistryUrl,
) {
  const response = await fetch(`${url}${path}`, {
    method,
    ...(content === undefined ? {} : { body: JSON.stringify(content) }),
  })
  // Whole bodies are compared by the assertions.
  const body = (await response.json()) as Body
  return { status: response.status, body }
}

function register(subject: string, schema: unknown, more: object = {}) {
  const body = { schema: JSON.stringify(schema), ...more }
  return send('POST', `/subjects/${encodeURIComponent(subject)}/versions`, body)
}

const record = (name: string, ...fields: readonly object[]) => ({ type: 'record', name, fields })

describe('schema registry', () => {
  it('gives equal schemas one id, and each subject its own versions', async () => {
    expect(await register('a', 'int')).toMatchObject({ status: 200, body: { id: 1 } })
    const { body } = await register('a', 'long')
    expect(Object.entries(body)[0], 'scripts cut out the id').toEqual(['id', 2])
    expect((await register('b/c', { type: 'long' })).body).toMatchObject({ id: 2 })
    expect((await register('a', 'int')).body).toMatchObject({ id: 1 })
    expect((await send('GET', '/subjects')).body).toEqual(['a', 'b/c'])
    expect((await send('GET', '/subjects/a/versions')).body).toEqual([1, 2])
    const latest = { subject: 'a', version: 2, id: 2, schema: '"long"' }
    expect((await send('GET', '/subjects/a/versions/latest')).body).toMatchObject(latest)
    expect((await send('GET', '/schemas/ids/2')).body).toEqual({ schema: '"long"' })
    expect((await send('GET', '/schemas/ids/2/versions')).body).toEqual([
      { subject: 'a', version: 2 },
      { subject: 'b/c', version: 1 },
    ])
  })

  it('takes Protobuf schemas that differ only in layout and comments for the same', async () => {
    const schemaType = 'PROTOBUF'
    const first = `syntax = "proto3"; // "the
message A { string url = 1 [json_name = "//a /* b"]; }`
    const second = `/* it's "new" */ syntax="proto3";\nmessage A {\n  string url=1[json_name="//a /* b"];\n}\n`
    const put = (subject: string, schema: string, more: object = {}) =>
      send('POST', `/subjects/${subject}/versions`, { schemaType, schema, ...more })
    expect((await put('a', first)).body).toMatchObject({ id: 1, version: 1 })
    expect((await put('a', second)).body).toMatchObject({ id: 1, version: 1 })
    expect((await put('b', second)).body).toMatchObject({ id: 1, version: 1, schema: first })
    expect((await send('POST', '/subjects/a', { schemaType, schema: second })).status).toBe(200)
    expect((await put('a', second.replace('//a', '//c'))).body).toMatchObject({ id: 2, version: 2 })
    await send('PUT', '/mode/c', { mode: 'IMPORT' })
    expect((await put('c', second, { id: 1 })).body).toMatchObject({ id: 1, schema: first })
  })

  it('returns a descriptor to the client that registers it, and text to others', async () => {
    // FileDescriptorProto.message_type with the message M.
    const descriptor = Buffer.from([0x22, 3, 0x0a, 1, 0x4d]).toString('base64')
    const path = '/subjects/a/versions'
    const registering = { schemaType: 'PROTOBUF', schema: descriptor }
    expect((await send('POST', path, registering)).body).toMatchObject({ schema: descriptor })
    const text = expect.stringContaining('message M {')
    expect((await send('POST', `${path}?format=`, registering)).body).toMatchObject({
      schema: text,
    })
    expect((await send('GET', `${path}/1`)).body).toMatchObject({ schema: text })
    // The number -1 becomes `//////`, which begins no comment.
    for (const [at, last] of ['B', 'C'].entries()) {
      const file = formatOf('PROTOBUF').parse(`enum E { A = -1; ${last} = 1; }`, [])
      const { body } = await send('POST', `/subjects/${last}/versions`, {
        ...registering,
        schema: file.serialized,
      })
      expect(body.id).toBe(2 + at)
    }
  })

  it('refuses incompatible schemas, by the level of the subject', async () => {
    await register('a', 'long')
    const refused = await register('a', 'int')
    expect(refused.status).toBe(409)
    expect(refused.body.error_code).toBe(409)
    expect(refused.body.message).toMatch(/TYPE_MISMATCH.*compatibility: BACKWARD/)
    const check = '/compatibility/subjects/a/versions/latest'
    expect((await send('POST', check, { schema: '"int"' })).body).toEqual({ is_compatible: false })
    await send('PUT', '/config/a', { compatibility: 'forward' })
    expect((await send('GET', '/config/a')).body).toEqual({ compatibilityLevel: 'FORWARD' })
    expect((await send('GET', '/config')).body).toEqual({ compatibilityLevel: 'BACKWARD' })
    expect((await register('a', 'int')).status).toBe(200)
  })

  it('compares a schema with each version once, and not on the event loop', async () => {
    await send('PUT', '/config/a', { compatibility: 'BACKWARD_TRANSITIVE' })
    for (const type of ['int', 'long', 'float']) await register('a', type)
    const here = vi.spyOn(formatOf('AVRO'), 'parse')
    const jobs = vi.spyOn(SchemaWorkers.prototype, 'run')
    onTestFinished(() => void vi.restoreAllMocks())
    expect((await register('a', 'double')).status).toBe(200)
    expect(jobs.mock.calls.map(([kind]) => kind)).toEqual([
      'describe',
      'compare',
      'compare',
      'compare',
    ])
    expect(here).not.toHaveBeenCalled()
  })

  it('finds schemas by the ids that records have in their headers', async () => {
    await register('a', record('A'))
    const references = [{ name: 'A', subject: 'a', version: 1 }]
    const { body } = await register('b', { type: 'array', items: 'A' }, { references })
    // MD5 of the text, the name, the subject, and the version in four bytes.
    const guid = '5f40e9bb-2b5e-07bf-68ef-9fee09ed30d2'
    const schema = '{"type":"array","items":"A"}'
    expect(body).toEqual({ id: 2, version: 1, guid, schema, references })
    expect((await send('GET', `/schemas/guids/${guid}`)).body).toEqual({ schema, references })
    expect((await send('GET', `/schemas/guids/${guid}/ids`)).body).toEqual([
      { context: '.', id: 2 },
    ])
    expect((await send('GET', '/schemas/guids/x')).body.error_code).toBe(40403)
  })

  it('has a default context, which clients may name', async () => {
    await register(':.:a', 'int')
    expect((await send('GET', '/subjects?subjectPrefix=:.:a')).body).toEqual(['a'])
    expect((await send('GET', '/config/:.:')).body).toEqual({ compatibilityLevel: 'BACKWARD' })
  })

  it('deletes first softly, then permanently', async () => {
    await register('a', 'int')
    expect((await send('DELETE', '/subjects/a?permanent=true')).body.error_code).toBe(40405)
    expect((await send('DELETE', '/subjects/a')).body).toEqual([1])
    expect((await send('GET', '/subjects/a/versions')).body.error_code).toBe(40401)
    expect((await send('GET', '/subjects?deleted=true')).body).toEqual(['a'])
    expect((await send('GET', '/subjects?deletedOnly=true')).body).toEqual(['a'])
    expect((await send('GET', '/schemas/ids/1')).status).toBe(200)
    expect((await register('a', 'string')).body).toMatchObject({ id: 2 })
    expect((await send('GET', '/subjects/a/versions')).body).toEqual([2])
    expect((await send('GET', '/subjects/a/versions?deletedOnly=true')).body).toEqual([1])
    await send('DELETE', '/subjects/a')
    expect((await send('DELETE', '/subjects/a?permanent=true')).body).toEqual([1, 2])
    expect((await send('GET', '/schemas/ids/1')).body.error_code).toBe(40403)
  })

  it('resolves references, and keeps what is referred to', async () => {
    await register('base', record('x.Base', { name: 'n', type: 'int' }))
    const schema = record('Order', { name: 'base', type: 'x.Base' })
    const references = [{ name: 'x.Base', subject: 'base', version: 1 }]
    expect((await register('order', schema)).body.error_code).toBe(42201)
    expect((await register('order', schema, { references })).status).toBe(200)
    expect((await send('GET', '/subjects/base/versions/1/referencedby')).body).toEqual([2])
    expect((await send('DELETE', '/subjects/base')).body.error_code).toBe(42206)
    const next = record('Order', { name: 'base', type: 'x.Base' }, { name: 'i', type: 'int' })
    expect((await register('order', next, { references })).body.message).toMatch(/MISSING_DEFAULT/)
  })

  it('keeps what deleted schemas refer to, and lets new ones not refer to them', async () => {
    await register('base', record('Base', { name: 'n', type: 'int' }))
    const references = [{ name: 'Base', subject: 'base', version: 1 }]
    await register('order', record('Order', { name: 'b', type: 'Base' }), { references })
    await send('DELETE', '/subjects/order')
    await send('DELETE', '/subjects/base')
    expect((await send('DELETE', '/subjects/base?permanent=true')).body.error_code).toBe(42206)
    const other = await register('other', record('Other', { name: 'b', type: 'Base' }), {
      references,
    })
    expect(other.body.error_code).toBe(42201)
    await send('DELETE', '/subjects/order?permanent=true')
    expect((await send('DELETE', '/subjects/base?permanent=true')).body).toEqual([1])
  })

  it('accepts the latest version as a reference, and stores its number', async () => {
    for (const type of ['int', 'long']) await register('base', record('Base', { name: 'n', type }))
    const latest = [{ name: 'Base', subject: 'base', version: -1 }]
    const references = [{ name: 'Base', subject: 'base', version: 2 }]
    const schema = record('Order', { name: 'b', type: 'Base' })
    expect((await register('a', schema, { references: latest })).body).toMatchObject({ references })
    const check = { schema: JSON.stringify(schema), references: latest }
    expect((await send('POST', '/subjects/a', check)).body).toMatchObject({ version: 1 })
    const path = '/compatibility/subjects/a/versions'
    expect((await send('POST', path, check)).body).toEqual({ is_compatible: true })
  })

  it.each([
    ['{"properties":{"a":{"$ref":"#/definitions/b"}}}', false],
    ['{"properties":{"a":{"$ref":"b.json"}}}', false],
    ['{"properties":{"a":{"$ref":"#/definitions/b"}},"definitions":{"b":{}}}', true],
    ['{"properties":{"a":{"$ref":"#b"}},"definitions":{"b":{"$anchor":"b"}}}', true],
    ['{"properties":{"a":{"$ref":"b.json"}},"definitions":{"b":{"$id":"b.json"}}}', true],
    ['{"properties":{"a":{"$ref":"http://x.org/b.json"}},"default":{"$ref":"#/c"}}', true],
  ])('refuses JSON schemas with a $ref to nowhere: %s', async (schema, isAccepted) => {
    const { body } = await send('POST', '/subjects/a/versions', { schema, schemaType: 'JSON' })
    expect(body.error_code).toBe(isAccepted ? undefined : 42201)
  })

  it('finds a schema by the end of its address', async () => {
    const base = { schema: '{"$id":"http://x.org/b.json"}', schemaType: 'JSON' }
    await send('POST', '/subjects/b/versions', base)
    const references = [{ name: 'http://x.org/b.json', subject: 'b', version: 1 }]
    const schema = '{"$id":"http://x.org/a.json","items":{"$ref":"b.json"}}'
    const body = { schema, schemaType: 'JSON', references }
    expect((await send('POST', '/subjects/a/versions', body)).status).toBe(200)
  })

  it('deletes the latest version that is left', async () => {
    await register('a', 'int')
    await register('a', 'long')
    expect((await send('DELETE', '/subjects/a/versions/latest')).body).toBe(2)
    expect((await send('DELETE', '/subjects/a/versions/latest')).body).toBe(1)
  })

  it('finds a schema compatible with a subject that does not exist yet', async () => {
    const path = '/compatibility/subjects/a/versions'
    const schema = { schema: '"int"' }
    expect((await send('POST', `${path}/latest`, schema)).body).toEqual({ is_compatible: true })
    expect((await send('POST', `${path}/1`, schema)).body.error_code).toBe(40402)
  })

  it('never replaces a version by another schema', async () => {
    await register('a', 'int')
    expect((await register('a', 'long', { version: 1 })).body.error_code).toBe(42201)
    expect((await register('a', 'long', { version: 2 })).body).toMatchObject({ id: 2 })
    expect((await send('GET', '/subjects/a/versions/1')).body).toMatchObject({ schema: '"int"' })
  })

  it('stores data contracts, and merges them with the settings of the subject', async () => {
    const rule = { name: 'checkId', type: 'CEL', expr: 'message.id > 0' }
    const stored = { ...rule, kind: 'CONDITION', mode: 'WRITE', disabled: false }
    const metadata = { properties: { owner: 'ann', major: '1' }, tags: { '**.id': ['PII'] } }
    const ruleSet = { domainRules: [{ ...rule, kind: 'CONDITION', mode: 'WRITE' }] }
    await send('PUT', '/config/a', { defaultMetadata: { properties: { owner: 'bob', team: 'x' } } })
    const { body } = await register('a', 'int', { metadata, ruleSet })
    const both = {
      metadata: { ...metadata, properties: { major: '1', owner: 'ann', team: 'x' } },
      ruleSet: { domainRules: [stored] },
    }
    expect(body).toMatchObject({ id: 1, ...both })
    expect((await send('GET', '/schemas/ids/1')).body).toMatchObject(both)
    // A client that knows nothing of them finds the same schema, and a new version keeps them.
    expect((await register('a', 'int')).body).toMatchObject({ id: 1 })
    expect((await register('a', 'long')).body).toMatchObject({ id: 2, ...both })
    expect((await send('POST', '/subjects/a', { schema: '"int"' })).body).toMatchObject({ id: 1 })
    const next = { properties: { major: '2' } }
    expect((await register('a', 'long', { metadata: next })).body).toMatchObject({ id: 3 })
    const latest = (major: string) => send('GET', `/subjects/a/metadata?key=major&value=${major}`)
    expect((await latest('1')).body).toMatchObject({ version: 2 })
    expect((await latest('2')).body).toMatchObject({ version: 3, schema: '"long"' })
    expect((await latest('3')).body.error_code).toBe(40403)
    const invalid = { domainRules: [{ ...rule, mode: 'UPGRADE' }] }
    expect((await register('b', 'int', { ruleSet: invalid })).body.error_code).toBe(42210)
  })

  it('compares only schemas of the same compatibility group', async () => {
    await send('PUT', '/config/a', { compatibilityGroup: 'major' })
    const major = (value: string) => ({ metadata: { properties: { major: value } } })
    await register('a', 'long', major('1'))
    expect((await register('a', 'int', major('1'))).status).toBe(409)
    expect((await register('a', 'int', major('2'))).status).toBe(200)
  })

  it.each([
    ['AVRO', '{"type":"int","z":1,"a":{"c":1,"d":2}}', '{"a":{"d":2,"c":1},"z":1,"type":"int"}'],
    [
      'JSON',
      '{"type":"object","title":"a","10":1,"9":2}',
      '{"9":2,"title":"a","10":1,"type":"object"}',
    ],
  ])(
    'gives %s schemas that are only written differently one id on request',
    async (schemaType, one, other) => {
      const put = (schema: string, query = '') =>
        send('POST', `/subjects/a/versions${query}`, { schema, schemaType })
      const normalized = await put(one, '?normalize=true')
      expect((await put(other, '?normalize=true')).body).toEqual(normalized.body)
      expect((await send('PUT', '/config', { normalize: true })).body).toEqual({ normalize: true })
      expect((await put(other)).body).toEqual(normalized.body)
      const found = await send('POST', '/subjects/a', { schema: other, schemaType })
      expect(found.body).toMatchObject({ id: 1 })
      await send('PUT', '/config', { normalize: null })
      expect((await put(other)).body).toMatchObject({ id: 2 })
    },
  )

  it('forgets the settings of a subject with its last version', async () => {
    await register('a', 'int')
    await register('a', 'long')
    await send('PUT', '/config/a', { compatibility: 'NONE' })
    await send('DELETE', '/subjects/a/versions/1')
    expect((await send('GET', '/config/a')).body).toEqual({ compatibilityLevel: 'NONE' })
    await send('DELETE', '/subjects/a/versions/2')
    expect((await send('GET', '/config/a')).body.error_code).toBe(40408)
  })

  it('names the version that a schema is incompatible with', async () => {
    await send('PUT', '/config/a', { compatibility: 'BACKWARD_TRANSITIVE' })
    for (const type of ['int', 'long', 'double']) await register('a', type)
    expect((await register('a', 'long')).body).toMatchObject({ id: 2 })
    expect((await register('a', 'float')).body.message).toMatch(/from double; oldSchemaVersion: 3;/)
  })

  it('returns lists in pages', async () => {
    for (const subject of ['a', 'b', 'c']) await register(subject, 'int')
    expect((await send('GET', '/subjects?subjectPrefix=:*:&offset=1&limit=1')).body).toEqual(['b'])
    expect((await send('GET', '/subjects?offset=2&limit=-1')).body).toEqual(['c'])
  })

  it('imports schemas with their ids, and refuses changes when it is read-only', async () => {
    expect((await register('a', 'int', { id: 7 })).body.error_code).toBe(42205)
    await send('PUT', '/mode', { mode: 'IMPORT' })
    expect((await register('a', 'int', { id: 7, version: 3 })).body).toMatchObject({ id: 7 })
    expect((await register('b', 'long', { id: 7 })).body.error_code).toBe(42205)
    expect((await register('a', 'int')).body).toMatchObject({ id: 7 })
    expect((await register('a', 'long')).body.error_code).toBe(42205)
    await send('PUT', '/mode', { mode: 'READONLY' })
    expect((await register('b', 'long')).body.error_code).toBe(42205)
    await send('PUT', '/mode', { mode: 'READWRITE' })
    expect((await register('b', 'long')).body).toMatchObject({ id: 8 })
    expect((await send('GET', '/subjects/a/versions')).body).toEqual([3])
  })

  it.each([
    ['GET', '/nothing', undefined, 404],
    ['PATCH', '/subjects', undefined, 405],
    ['GET', '/subjects/a/versions/0', undefined, 42202],
    ['POST', '/subjects/a/versions', { schema: '{' }, 42201],
    ['POST', '/subjects/a%0A/versions', { schema: '"int"' }, 42208],
    ['POST', '/subjects/a/versions', { schema: '"int"', schemaType: 'XML' }, 42201],
    ['PUT', '/config', { compatibility: 'SOME' }, 42203],
    ['PUT', '/mode', { mode: 'SOME' }, 42204],
    ['GET', '/config/a', undefined, 40408],
  ])('answers %s %s with an error code', async (method, path, body, code) => {
    const response = await send(method, path, body)
    expect(response.body).toEqual({ error_code: code, message: expect.any(String) })
    expect(response.status).toBe(Number(String(code).slice(0, 3)))
  })

  it('never gives one id to two schemas while two registries write', async () => {
    const other = await startStandalone('registry', {
      host: broker.host,
      port: 0,
      client: (await clusterClient(broker.bootstrapServers)).settings,
      settings: [],
      failed: (error) => expect.unreachable(String(error)),
    })
    try {
      const schemas = Array.from({ length: 20 }, (_, size) => ({ type: 'fixed', name: 'F', size }))
      const responses = await Promise.all(
        schemas.map((schema, at) =>
          send(
            'POST',
            `/subjects/s${at % 3}/versions`,
            { schema: JSON.stringify({ ...schema, name: `F${at}` }) },
            at % 2 === 0 ? broker.schemaRegistryUrl : other.urls.registry,
          ),
        ),
      )
      const registered = responses.filter(({ status }) => status === 200)
      expect(registered).toHaveLength(3)
      expect(new Set(registered.map(({ body }) => body.id))).toEqual(new Set([1, 2, 3]))
      const all = await send('GET', '/schemas')
      expect(all.body).toHaveLength(3)
      expect((await send('GET', '/schemas', undefined, other.urls.registry)).body).toEqual(all.body)
    } finally {
      await other.close()
    }
  })

  it('does not let records expire in a topic that others created', async () => {
    await broker.createTopics(['_schemas'])
    expect((await register('a', 'int')).body).toMatchObject({ id: 1 })
    const cluster = await clusterClient(broker.bootstrapServers)
    const topic = { type: ResourceType.topic, name: '_schemas' }
    const [entries = []] = await describeConfigs(cluster, [topic])
    cluster.close()
    const policy = entries.find(({ name }) => name === 'cleanup.policy')
    expect(policy?.value).toBe('compact')
  })

  it('keeps schemas over a restart, and forgets them with the topic', async () => {
    const dir = await mkdtemp(join(tmpdir(), 'ottla-registry-'))
    try {
      await restart({ storage: { dir } })
      await register('a', 'int')
      await restart({ storage: { dir } })
      expect((await send('GET', '/subjects')).body).toEqual(['a'])
      await broker.reset()
      expect((await send('GET', '/subjects')).body).toEqual([])
      expect((await register('b', 'long')).body).toMatchObject({ id: 1 })
    } finally {
      await broker.close()
      await rm(dir, { recursive: true })
    }
  })

  it('has the schemas of a restored snapshot', async () => {
    await register('a', 'int')
    const snapshot = broker.snapshot()
    await register('a', 'long')
    await broker.restore(snapshot)
    expect((await send('GET', '/subjects/a/versions')).body).toEqual([1])
    expect((await register('b', 'string')).body).toMatchObject({ id: 2 })
  })

  it('connects to brokers with TLS and users', async () => {
    const properties = { 'ottla.schema.registry.listener': 'none' }
    await restart({ tls: true, users: [{ username: 'ada', password: 'secret' }], properties })
    expect((await register('a', 'int')).body).toMatchObject({ id: 1 })
  })
})
