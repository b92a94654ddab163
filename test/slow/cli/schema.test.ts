import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type EmbeddedBroker, startBroker } from '../../../src/embed/index.ts'
import { HostileClient } from '../../hostile/hostile-client.ts'
import { tool } from '../../unit/cli/tools/tool-run.ts'

const directory = mkdtempSync(join(tmpdir(), 'ottla-schema-'))
let broker: EmbeddedBroker

beforeAll(async () => {
  const properties = {
    'ottla.schema.registry.compatibility.level': 'FULL',
    'ottla.schema.registry.topic': 'own-schemas',
  }
  broker = await startBroker({ schemaRegistry: true, properties })
})
afterAll(async () => {
  await broker.close()
  rmSync(directory, { recursive: true })
})

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(directory, name), content)
  return join(directory, name)
}

const record = (...fields: object[]) =>
  JSON.stringify({
    type: 'record',
    name: 'Order',
    doc: 'Größe',
    fields: [{ name: 'id', type: 'long' }, ...fields],
  })
const first = file('first.avsc', record())
const second = file('second.json', record({ name: 'note', type: 'string', default: '' }))
const breaking = file('breaking.avsc', record({ name: 'count', type: 'int' }))

const run = (line: string, variables: Record<string, string>) =>
  tool(['schema', ...line.split(' ')], { variables })

describe.each([
  ['brokers', () => ({ KAFKA_BROKERS: broker.bootstrapServers })],
  [
    'url',
    () => ({ KAFKA_BROKERS: '127.0.0.1:1', SCHEMA_REGISTRY_URL: `${broker.schemaRegistryUrl}/` }),
  ],
])('ottla schema with %s', (name, variables) => {
  const ottla = (line: string) => run(line, variables())
  const told = async (line: string) => {
    const { code, stdout, stderr } = await ottla(line)
    expect([code, stderr], line).toEqual([0, ''])
    return stdout
  }
  const json = async (line: string) => JSON.parse(await told(`${line} -o json`))

  it('registers, checks, compares and deletes versions', async () => {
    const subject = `${name}/#?%-value`
    expect(await told(`check ${subject} ${first}`)).toContain('would be the first version')
    const { id } = await json(`register ${subject} ${first}`)
    const stored = await fetch(
      `${broker.schemaRegistryUrl}/subjects/${encodeURIComponent(subject)}/versions/1`,
    )
    expect(await stored.json()).toMatchObject({ id, schema: expect.stringContaining('Größe') })
    expect(await ottla(`check ${subject} ${breaking}`)).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/is not compatible .*\(FULL\):\n.*Order.count/),
    })
    expect((await ottla(`register ${subject} ${breaking}`)).stderr).toContain('Order.count')
    expect(await json(`register ${subject} ${second}`)).toMatchObject({
      version: 2,
      schemaType: 'AVRO',
    })
    const saved = file('saved.avsc', await told(`show --id ${id}`))
    expect(await json(`register ${subject} ${saved}`)).toMatchObject({ version: 1, isNew: false })
    expect(await told(`diff ${subject}`)).toContain(
      '\n+    {"name": "note", "type": "string", "default": ""}\n',
    )
    expect(await json(`list ${name}/`)).toMatchObject([{ subject, version: 2, type: 'AVRO' }])

    expect(await json(`compatibility ${subject} --set none`)).toMatchObject({ level: 'NONE' })
    expect(await json(`check ${subject} ${breaking}`)).toMatchObject({ compatible: true })
    expect(await json(`compatibility ${subject} --reset`)).toMatchObject({
      level: 'FULL',
      isInherited: true,
    })

    await told(`delete ${subject} latest`)
    expect(await json(`versions ${subject} --deleted`)).toMatchObject([
      { state: 'active' },
      { state: 'deleted' },
    ])
    expect(await json(`delete ${subject} --permanent`)).toMatchObject({ versions: [1, 2] })
    expect(await told(`list ${name}/ --deleted`)).toBe('no subjects\n')
  })

  it('resolves references, and suggests subjects', async () => {
    const money = file('money.proto', 'syntax = "proto3";\nmessage Money { int64 cents = 1; }')
    const price = file(
      'price.proto',
      'syntax = "proto3"; import "m.proto"; message P { Money m = 1; }',
    )
    const register = `register ${name}-value ${price} --reference m.proto=:.${name}:money`
    expect((await ottla(register)).stderr).toContain('leads to no schema')
    await told(`register :.${name}:money ${money}`)
    await told(register)
    expect(await told(`versions ${name}-value`)).toContain(`m.proto=:.${name}:money:1`)
    expect(await ottla(`show ${name}`)).toMatchObject({
      code: 1,
      stderr: `ottla: there is no subject ${name}; did you mean ${name}-value?\n`,
    })
  })
})

describe('ottla schema', () => {
  const overHttp = (line: string) =>
    run(line, { SCHEMA_REGISTRY_URL: `${broker.schemaRegistryUrl}` })

  it('reads files as editors save them', async () => {
    await overHttp(`register saved ${first}`)
    const text = JSON.stringify(JSON.parse(record()), null, 2).replaceAll('\n', '\r\n')
    for (const bytes of [Buffer.from(`\ufeff${text}`), Buffer.from(`\ufeff${text}`, 'utf16le')]) {
      expect((await overHttp(`check saved ${file('X.AVSC', bytes)}`)).stdout).toContain(
        'version 1 of saved already',
      )
    }
    const legacy = `check saved ${file('legacy.txt', Buffer.from(text, 'latin1'))}`
    expect((await overHttp(legacy)).stderr).toContain('line 4 is not valid UTF-8')
    expect((await overHttp(`${legacy} --encoding windows-1252`)).stdout).toContain('already')
  })

  it.each([
    [`register x ${directory}/none.avsc`, 1, 'there is no such file'],
    [`register x ${file('empty.avsc', '\n')}`, 1, 'empty.avsc is empty'],
    [`check x ${file('cut.avsc', '{"type":')}`, 1, 'cut.avsc: Invalid schema of type AVRO'],
    [`check x ${file('request.json', '{"schema":"{}"}')}`, 1, 'jq -r .schema'],
    [`check x ${file('any.txt', '{"type":"string"}')}`, 2, 'add --type'],
    ['show x first', 2, 'a version is a number'],
    ['delete ..', 2, 'is not the name of a subject'],
    ['compatibility --set strict', 2, 'one of NONE, BACKWARD'],
    [
      'list --registry http://ada:secret@127.0.0.1:1',
      1,
      'at http://127.0.0.1:1: connection refused',
    ],
  ])('refuses case %#, with the reason', async (line, code, message) => {
    expect(await overHttp(line)).toEqual({
      code,
      stdout: '',
      stderr: expect.stringContaining(message),
    })
  })

  it('logs in, and tries each address', async () => {
    await using secured = await startBroker({
      schemaRegistry: true,
      users: [{ username: 'ada', password: 'a@b%' }],
      properties: { 'ottla.schema.registry.listener': 'SASL_PLAINTEXT' },
    })
    const url = `${secured.schemaRegistryUrl}`
    const list = (options: string) => run(`list --registry ${options}`, {})
    expect((await list(url)).stderr).toContain('needs a valid login')
    expect((await list(url.replace('//', '//ada:a%40b%@'))).stdout).toBe('no subjects\n')
    expect((await list(`127.0.0.1:1,${url} -X basic.auth.user.info=ada:a@b%`)).stdout).toBe(
      'no subjects\n',
    )
  })

  it('does not write behind the back of a registry that must be the only writer', async () => {
    const other = await HostileClient.connect(broker.port)
    await other.send('JoinGroup', 3, {
      ...{ groupId: 'schema-registry', memberId: '', protocolType: 'sr' },
      ...{ sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000 },
      protocols: [{ name: 'v0', metadata: Buffer.alloc(0) }],
    })
    const variables = { KAFKA_BROKERS: broker.bootstrapServers }
    expect((await run(`register late ${first}`, variables)).stderr).toContain('with --registry')
    expect((await run('list', variables)).code).toBe(0)
  })
})
