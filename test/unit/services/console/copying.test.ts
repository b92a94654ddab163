import { afterAll, beforeAll, expect, it } from 'vitest'
import type { KafkaClient } from '../../../../src/client/kafka-client.ts'
import { Publisher, type RecordToPublish } from '../../../../src/client/publisher.ts'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import {
  draftOf,
  headerIn,
  headerLines,
  membersOf,
} from '../../../../src/services/console/page/topic/draft.ts'
import type { CopyData } from '../../../../src/services/console/record-data.ts'
import { recordsAt } from '../../../../src/services/console/record-scan.ts'
import { withSchemaId } from '../../../../src/services/schemas/wire-format.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { visitorOf } from './visitor.ts'

let broker: EmbeddedBroker
let cluster: KafkaClient
let web: ReturnType<typeof visitorOf>

beforeAll(async () => {
  const properties = { 'ottla.console.write': true }
  broker = await startBroker({
    console: true,
    schemaRegistry: true,
    topics: ['from', 'to'],
    properties,
  })
  cluster = await clusterClient(broker.bootstrapServers)
  web = visitorOf(`${broker.consoleUrl}`)
})

afterAll(async () => {
  cluster.close()
  await broker.close()
})

async function copyOf(record: Partial<RecordToPublish>): Promise<CopyData> {
  const [stored] = await new Publisher(cluster).publish('from', [
    { key: null, value: null, ...record },
  ])
  if (stored === undefined || stored instanceof Error) throw stored
  return web.get(`topics/from/records/0/${stored.offset}/copy`)
}

async function produced(body: object) {
  const position = await web.post('topics/to/records', body)
  expect(position).toHaveProperty('offset')
  return (await recordsAt(cluster, [position]))[0]
}

/** Sends a value as the form does after the visitor has edited its text. */
async function edited({ value }: CopyData, edit: (text: string) => string) {
  const draft = draftOf('value', value)
  return (await produced(membersOf('value', { ...draft, text: edit(draft.text) }, value)))?.value
}

async function register(name: string, schemaType: string, schema: string): Promise<number> {
  expect(await web.post('schemas', { name, schemaType, schema })).toBeTypeOf('object')
  return (await web.get(`schemas/${name}`)).versions.at(-1).id
}

it.each([
  ['empty', '', 'text'],
  ['binary', '\xff\0\x01', 'base64'],
  ['marked as UTF-8', '\xef\xbb\xbf{"id":9007199254740993}', 'text'],
  ['with CR LF', 'a\r\nb\r\n', 'text'],
  ['with mixed line ends', 'a\r\nb\nc', 'base64'],
  ['with CR', 'a\rb', 'base64'],
  ['longer than a page shows', 'x'.repeat(70_000), 'text'],
  ['with an unknown schema', '\0\0\0\0\x63abc', 'base64'],
])('a field that is %s is copied byte for byte', async (_, latin1, format) => {
  const bytes = Buffer.from(latin1, 'latin1')
  const { key, value } = await copyOf({ key: bytes, value: bytes })
  const drafts = [draftOf('key', key), draftOf('value', value)] as const
  expect(drafts[1].format).toBe(format)
  expect(drafts[0].text + drafts[1].text).not.toContain('\r')
  expect(drafts[0].text).not.toContain('\n')
  const copy = await produced({
    ...membersOf('key', drafts[0], key),
    ...membersOf('value', drafts[1], value),
  })
  expect([copy?.key?.toString('latin1'), copy?.value?.toString('latin1')]).toEqual([latin1, latin1])
})

it('an edited text keeps its line ends, and what is not Base64 is refused', async () => {
  const copy = await copyOf({ value: Buffer.from('a\r\nb') })
  expect(`${await edited(copy, (text) => `${text}\nc`)}`).toBe('a\r\nb\r\nc')
  expect((await produced({ valueBase64: 'YW\nI' }))?.value).toEqual(Buffer.from('ab'))
  expect(await web.post('topics/to/records', { valueBase64: 'a!b=' })).toBe(
    '400 the value must be valid Base64',
  )
})

it('headers keep their order, their repeats, and what a plain line would change', async () => {
  const header = (key: string, text: string | null) => ({
    key,
    value: text === null ? null : Buffer.from(text, 'latin1'),
  })
  const plain = [header('a', '1=2 '), header('b', ''), header('a', '3')]
  const linesOf = async (headers: typeof plain) => headerLines((await copyOf({ headers })).headers)
  expect(await linesOf(plain)).toEqual({ text: 'a=1=2 \nb=\na=3', isJson: false })
  const values = [null, '\xff', ' x', 'x\ny'].map((text) => header('a', text))
  for (const odd of [...values, ...['', 'a=', ' a', 'a\nb'].map((name) => header(name, 'x'))]) {
    const { text } = await linesOf([...plain, odd])
    const copy = await produced({ headers: text.split('\n').map(headerIn) })
    expect(copy).toMatchObject({ key: null, value: null, headers: [...plain, odd] })
  }
  expect(headerIn('{"name":"a","valeu":"b"}')).toBeUndefined()
})

it('an edited value keeps its schema and its message, though the subject has a later version', async () => {
  const file = (more: string) =>
    `syntax = "proto3"; message A {} message B { int64 id = 1; string note = 2; ${more} }`
  const id = await register('notes', 'PROTOBUF', file(''))
  const json = '{"id":"9007199254740993","note":"old"}'
  const original = await produced({ value: json, valueSchema: 'notes', valueMessage: 'B' })
  expect(await register('notes', 'PROTOBUF', file('bool more = 3;'))).not.toBe(id)
  const copy = await copyOf({ value: original?.value ?? null })
  expect(copy.value).toMatchObject({ text: json, schema: { id, messageName: 'B', isExact: true } })
  const changed = await edited(copy, (text) => text.replace('old', 'new'))
  expect(changed?.toString('latin1')).toBe(
    original?.value?.toString('latin1').replace('old', 'new'),
  )
})

it('a value whose JSON gives other bytes is marked, and keeps its bytes while unchanged', async () => {
  // The bytes are the number 5 in the second branch. Its JSON fits the first branch too.
  const value = withSchemaId(await register('either', 'AVRO', '["int","long"]'), Buffer.of(2, 10))
  const copy = await copyOf({ value })
  expect(copy.value).toMatchObject({ text: '5', schema: { isExact: false } })
  expect(JSON.parse(copy.json)).toMatchObject({ value: '5', valueBase64: value.toString('base64') })
  expect(await edited(copy, (text) => text)).toEqual(value)
})

it('a sample can be produced, and a schema without one says why', async () => {
  await register(
    'sampled',
    'PROTOBUF',
    'message A { required A a = 1; } message B { required bool b = 1; }',
  )
  const sample = await web.get('schemas/sampled/1/sample?message=B')
  expect(sample).toEqual({ json: '{"b":true}', messages: ['A', 'B'] })
  await produced({ value: sample.json, valueSchema: 'sampled', valueMessage: 'B' })
  expect(await web.get('schemas/sampled/1/sample')).toEqual({
    whyNot: expect.stringContaining('no value was found'),
    messages: ['A', 'B'],
  })
  expect(await web.get('schemas/sampled/2/sample')).toMatch(/^404 /)
})
