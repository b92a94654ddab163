/** Folders by field, raw files, keys and headers, projection, and the options of uploads. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { gunzipSync } from 'node:zlib'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { typeOf } from '../../../../../src/services/connect/converters/avro/avro-converter.ts'
import { readerOf } from '../../../../../src/services/connect/converters/avro/reading.ts'
import type { SinkRecord } from '../../../../../src/services/connect/data/record.ts'
import type { Data, Schema, Value } from '../../../../../src/services/connect/data/schema.ts'
import type { Config } from '../../../../../src/services/connect/plugins/definition.ts'
import { refuse, S3Server } from '../../../../s3-server.ts'
import { optional, struct } from '../all-types.ts'
import {
  AVRO,
  byField,
  connectorInMemory,
  JSON_LINES,
  placeOf,
  RAW,
  recordAt,
  WITH_TOMBSTONES,
  writeAll,
} from './sink-in-test.ts'

let folder: string
let connector: ReturnType<typeof connectorInMemory>
let refused: string[]

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'lake-'))
  connector = connectorInMemory()
  refused = []
})
afterEach(() => rmSync(folder, { recursive: true }))

const bytes = (text: string): Data => ({
  schema: optional('bytes'),
  value: Buffer.from(text, 'latin1'),
})
const recordsOf = (values: readonly (Data | string)[]) =>
  values.map((each, at) => recordAt(at, each))

/** Resolves to the bytes of all files as Latin-1, by their paths without the topic. */
async function write(records: readonly SinkRecord[], config: Config) {
  const store = { 'store.url': pathToFileURL(folder).href, 'filename.offset.zero.pad.width': '1' }
  const reject = async (_: SinkRecord, { message }: Error) => void refused.push(message)
  const all = { ...store, ...JSON_LINES, ...config }
  const { sink } = await writeAll(all, records, { ...connector, reject })
  const offset = records.at(-1)!.origin.offset + 1
  await sink.put({ records: [], positions: [{ ...placeOf(0), offset }] })
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort()
  return Object.fromEntries(
    paths
      .filter((path) => path.includes('+'))
      .map((path) => [
        path.replace(/topics\/orders\/|orders\+0\+/g, ''),
        readFileSync(join(folder, path), 'latin1'),
      ]),
  )
}

/** As if the worker had been killed before its uploads. */
const loseFiles = () => rmSync(join(folder, 'topics'), { recursive: true })

describe('FieldPartitioner', () => {
  it('keeps a file open in each folder', async () => {
    const [one, other] = ['{"a":"x","o":{"b":1}}', '{"a":true}']
    expect(await write(recordsOf([one, other, one]), byField('a, o.b'))).toEqual({
      'a=x/o.b=1/0.json': `${one}\n${one}\n`,
      'a=true/o.b=null/1.json': `${other}\n`,
    })
  })

  it('lets no value leave its folder', async () => {
    const values = ['/../../x', 'x'.repeat(254), [1], '..', '\\\0%2F\ud800']
    const records = recordsOf(values.map((a) => JSON.stringify({ a })))
    const files = await write(records, { ...byField('a'), 'flush.size': '3' })
    expect(Object.keys(files).map(dirname)).toEqual([
      'a=%2F..%2F..%2Fx',
      'a=%5C%00%252F\ufffd',
      'a=..',
    ])
    expect(refused.join()).toMatch(/"a".* 255 bytes.*"a".* no string/)
  })

  it('leaves a bad record out of a file that is written again', async () => {
    const records = recordsOf(['{"a":1}', '{"a":[]}', '{"a":1}'])
    const files = await write(records, { ...byField('a'), 'flush.size': '2' })
    loseFiles()
    expect(await write(records, {})).toEqual(files)
  })

  it('ends the files at the limit of open ones', async () => {
    const records = recordsOf([1, 2, 1, 3].map((a) => `{"a":${a}}`))
    const files = await write(records, { ...byField('a'), 'partitioner.max.open.files': '2' })
    expect(Object.keys(files)).toEqual(['a=1/0.json', 'a=2/1.json'])
  })

  it('ends them before their plans outgrow a record', async () => {
    const records = Array.from({ length: 50_000 }, (_, n) => recordAt(n * 1e11, `{"a":${n % 2}}`))
    expect(Object.keys(await write(records, byField('a')))).toHaveLength(4)
    expect(JSON.stringify(connector.state.read(placeOf(0))).length).toBeLessThan(400_000)
  })
})

describe('raw files', () => {
  it.each([
    [{}, '0.bin', '\xff\n\n'],
    [{ 'format.bytearray.separator': '\r\n' }, '0.bin', '\xff\r\n\r\n'],
    [{ 'format.bytearray.separator': '', 'format.bytearray.extension': '.gz' }, '0.gz', '\xff'],
  ])('with %j have the bytes as they were', async (config, name, text) => {
    const files = await write(recordsOf(['\xff', ''].map(bytes)), { ...RAW, ...config })
    expect(files).toEqual({ [`partition=0/${name}`]: text })
  })

  it('are written again as planned, whatever their names suggest', async () => {
    const records = recordsOf(['1', bytes('a')])
    const config = { 'format.bytearray.extension': '.json', 's3.compression.type': 'gzip' }
    await write(records, { ...RAW, ...config, 'flush.size': '1' })
    expect(refused).toEqual([expect.stringContaining('set value.converter')])
    loseFiles()
    const files = await write(records.slice(1), {})
    expect(`${gunzipSync(Buffer.from(files['partition=0/1.json.gz']!, 'latin1'))}`).toBe('a\n')
  })
})

it('keys and headers lie beside their values, line by line', async () => {
  const records = ['0', 'null', '2', '3'].map((value, at) => ({
    ...recordAt(at, value),
    key: { schema: optional('string'), value: at === 2 ? null : `k${at}` },
    headers: at === 1 ? [] : [{ key: 'h', data: bytes(at === 0 ? 'text' : '\xff') }],
  }))
  const headers = {
    'store.kafka.headers': 'true',
    'headers.format.class': JSON_LINES['format.class'],
  }
  const line = (value: string) => `{"headers":[{"key":"h","value":"${value}"}]}\n`
  expect(await write(records, { ...WITH_TOMBSTONES, ...headers, 'flush.size': '3' })).toEqual({
    'partition=0/0.json': '0\n3\n',
    'partition=0/0.keys.json': '"k0"\n"k3"\n',
    'partition=0/0.headers.json': line('text') + line('/w=='),
    'tombstone/1.keys.json': '"k1"\n',
    'tombstone/1.headers.json': '{"headers":[]}\n',
  })
  expect(refused).toEqual([expect.stringContaining('the key is null')])
  expect(connector.status.warnings).toEqual([expect.stringMatching(/"h" .* base64/)])
})

it('what the Postgres source marks as invented is null, or the status names it', async () => {
  const row = struct({ a: optional('int8'), b: optional('int8', { isOptional: false }) })
  const text = optional('string')
  const schema = struct({ before: row, after: row, op: text, source: text })
  const marks = bytes('{"null":["a"],"beforeAbsent":["b"],"unchanged":["c"]}')
  const records = recordsOf([
    { schema, value: [[1, 0], [0, 2], 'u', null] },
    '{"before":{"a":1,"b":0},"after":{"a":0,"b":2},"op":"u","source":null}',
    { schema: row, value: [0, 2] },
    '{"a":1,"b":0,"__deleted":"true"}',
  ]).map((record) => ({ ...record, headers: [{ key: '__ottla.columns', data: marks }] }))
  expect((await write(records, {}))['partition=0/0.json']?.trim().split('\n')).toEqual([
    '{"before":{"a":1,"b":0},"after":{"a":null,"b":2},"op":"u","source":null}',
    '{"before":{"a":1,"b":null},"after":{"a":null,"b":2},"op":"u","source":null}',
    '{"a":null,"b":2}',
    '{"a":1,"b":null,"__deleted":"true"}',
  ])
  expect(connector.status.warnings.join()).toMatch(/"c" .* REPLICA IDENTITY.*"b" .* a zero/)
})

it('the placeholder of a large value fails the task, until the config tolerates it', async () => {
  const placeholder = '__debezium_unavailable_value'
  const headers = [{ key: '__ottla.columns', data: bytes('{"unchanged":["c"]}') }]
  const marked = { ...recordAt(1, '{"op":"u","source":null,"after":{"c":[95]}}'), headers }
  const unmarked = [
    recordAt(1, `{"c":"${placeholder}"}`),
    recordAt(1, { schema: struct({ c: optional('string') }), value: [placeholder] }),
  ]
  const first = recordAt(0, '{"c":"x"}')
  for (const record of [marked, ...unmarked]) {
    await expect(write([first, record], {})).rejects.toThrow(
      /offset 1 of orders-0 .* field "c".* set ottla.tolerated.gaps=wrong-values/,
    )
  }
  const files = await write([first, unmarked[0]!], { 'ottla.tolerated.gaps': 'wrong-values' })
  expect(Object.values(files)).toEqual([`{"c":"x"}\n{"c":"${placeholder}"}\n`])
  expect([refused, connector.status.harms.length]).toEqual([[], 1])
})

it('a missing large value is a harm until a new snapshot, and a delete is none', async () => {
  const source = { db: 'shop', schema: 'public', table: 'Orders' }
  const event = JSON.stringify({ op: 'u', source, after: {} })
  const marked = (record: SinkRecord, key: string, json: string) => ({
    ...record,
    headers: [{ key: `__ottla.${key}`, data: bytes(json) }],
  })
  const update = (offset: number, partition = 0) =>
    marked(recordAt(offset, event, partition), 'columns', '{"unchanged":["c"]}')
  const snapshot = (starts: number[], partition: number) =>
    marked(recordAt(starts[partition]!, event, partition), 'snapshot', `[${starts}]`)
  const choicesAfter = async (...records: SinkRecord[]) => {
    await write(records, { 'flush.size': '1' })
    return connector.status.harms.map(({ choices }) => choices[0])
  }
  const schema = struct({
    b: optional('int8', { isOptional: false }),
    __deleted: optional('string'),
  })
  const deleted = recordAt(0, { schema, value: [0, 'true'] })
  expect(await choicesAfter(marked(deleted, 'columns', '{"beforeAbsent":["b"]}'))).toEqual([])
  expect(connector.status.warnings).toEqual([expect.stringContaining('as in a delete')])
  const choices = [expect.stringContaining('REPLICA IDENTITY FULL')]
  expect(await choicesAfter(update(1))).toEqual(choices)
  expect(await choicesAfter(recordAt(2, event))).toEqual(choices)
  expect(await choicesAfter(snapshot([3, 1], 0), update(0, 1))).toEqual([])
  expect(await choicesAfter(recordAt(4, event))).toEqual([])
  expect(await choicesAfter(snapshot([5, 1], 0), update(6), snapshot([5, 1], 1))).toEqual(choices)
})

describe('a column that PostgreSQL has added with a default', () => {
  const PARQUET = { 'format.class': 'io.confluent.connect.s3.format.parquet.ParquetFormat' }
  const price = optional('bytes', {
    name: 'org.apache.kafka.connect.data.Decimal',
    parameters: { scale: '2' },
  })
  const eventOf = (row: Schema, after: Value): Data => {
    const schema = struct({ after: row, op: optional('string'), source: optional('string') })
    return { schema, value: [after, 'c', null] }
  }
  const id = optional('int8')
  const older = eventOf(struct({ id }), [1])
  const newer = eventOf(struct({ id, price, empty: id }), [2, null, null])
  const marked = (record: SinkRecord): SinkRecord => {
    const data = bytes('{"initial":{"price":"Ar4=","empty":null,"left out":1}}')
    return { ...record, headers: [{ key: '__ottla.columns', data }] }
  }
  const warning = (text: string) =>
    `the field "price" of orders was added with the default ${text}, which older rows in the ` +
    'files lack: read them with that value'

  it('is named if files of an earlier run lack it', async () => {
    await write([recordAt(0, older)], PARQUET)
    await write([marked(recordAt(1, newer))], PARQUET)
    await write([marked(recordAt(2, newer))], PARQUET)
    expect(connector.status.warnings).toEqual([
      warning('7.02'),
      expect.stringContaining('not in earlier files'),
    ])
  })

  it.each([
    ['before', [recordAt(0, '{"id":1}'), marked(recordAt(1, '{"id":2,"price":"AA=="}'))]],
    ['later', [marked(recordAt(0, '{"id":2,"price":"AA=="}')), recordAt(0, '{"id":1}', 1)]],
  ])('is named if a row that is read %s lacks it', async (_, records) => {
    await write(records, PARQUET)
    expect(connector.status.warnings).toEqual([warning('"Ar4="')])
  })

  it('is not named if all rows have it', async () => {
    await write([marked(recordAt(0, newer))], PARQUET)
    await write([marked(recordAt(1, newer))], PARQUET)
    expect(connector.status.warnings).toEqual([])
  })
})

describe('schema.compatibility', () => {
  const schemaOf = (...fields: object[]) => {
    const schema = JSON.stringify({ type: 'record', name: 'Order', fields })
    return readerOf(typeOf({ schema, references: [] })).schema
  }
  const older = { schema: schemaOf({ name: 'id', type: 'int' }), value: [1] }
  const newer = {
    schema: schemaOf({ name: 's', type: 'string', default: 'none' }, { name: 'id', type: 'long' }),
    value: ['a', 2],
  }
  const BACKWARD = { 'schema.compatibility': 'BACKWARD' }

  it('writes older values in the newer schema, and drops no field', async () => {
    const files = await write(recordsOf([older, newer, older]), { ...BACKWARD, 'flush.size': '2' })
    expect(Object.values(files)).toEqual(['{"id":1}\n', '{"s":"a","id":2}\n{"s":"none","id":1}\n'])
  })

  it.each([
    ['BACKWARD', '{"gone":1}\n'],
    ['FORWARD', '{"gone":1}\n{"gone":null}\n'],
  ])('%s follows the versions of schemas', async (name, text) => {
    const records = recordsOf([
      { schema: struct({ gone: optional('int8') }, { version: 1 }), value: [1] },
      { schema: struct({}, { version: 2 }), value: [] },
    ])
    expect(Object.values(await write(records, { 'schema.compatibility': name }))).toEqual([text])
  })

  it('NONE begins an Avro file at each change', async () => {
    const files = await write(recordsOf([newer, '{}', older, newer]), AVRO)
    expect(Object.keys(files)).toEqual(['partition=0/0.avro', 'partition=0/2.avro'])
    expect(refused).toEqual([expect.stringContaining('Avro needs a schema')])
  })

  it('is kept by a file that is written again, also after compaction', async () => {
    const records = recordsOf([newer, older, newer])
    const files = await write(records, { ...AVRO, ...BACKWARD })
    loseFiles()
    expect(await write(records, AVRO)).toEqual(files)
    loseFiles()
    expect(await write(records.slice(1), AVRO)).toEqual({
      'partition=0/0.avro': expect.stringContaining('\x08none\x02\x02a\x04'),
    })
  })
})

describe('uploads', () => {
  const TAGGED = { 's3.object.tagging': 'true', 's3.object.tagging.key.value.pairs': 'team:a b' }
  /** The second is uploaded in parts. */
  const SIZES = [1, 9 * 2 ** 20]

  /** Resolves to the requests for objects. */
  async function upload(config: Config, sizes: readonly number[], takesTags = true) {
    const s3 = await S3Server.start()
    const requests: IncomingMessage[] = []
    s3.intercept = (request, response) => {
      if (request.url?.includes('.bin')) requests.push(request)
      return (
        !takesTags && 'x-amz-tagging' in request.headers && refuse(response, 403, 'AccessDenied')
      )
    }
    const bucket = { 'store.url': s3.endpoint, 's3.bucket.name': 'lake', 's3.region': 'us-east-1' }
    const login = { 'aws.access.key.id': 'key', 'aws.secret.access.key': 's3cret' }
    const records = recordsOf(sizes.map((size) => bytes('x'.repeat(size))))
    await write(records, { ...RAW, ...bucket, ...login, 'flush.size': '1', ...config })
    expect(s3.objects.size).toBe(sizes.length)
    return requests
  }

  it('have their encryption, ACL and tags', async () => {
    const kms = { 's3.ssea.name': 'aws:kms', 's3.sse.kms.key.id': 'mine' }
    const requests = await upload({ ...TAGGED, ...kms, 's3.acl.canned': 'private' }, SIZES)
    for (const [offset, method] of ['PUT', 'POST'].entries()) {
      const first = requests.find((it) => it.method === method && it.url?.includes(`${offset}.bin`))
      expect(first?.headers).toMatchObject({
        'x-amz-server-side-encryption': 'aws:kms',
        'x-amz-server-side-encryption-aws-kms-key-id': 'mine',
        'x-amz-acl': 'private',
        'x-amz-tagging': `startOffset=${offset}&endOffset=${offset}&recordCount=1&team=a%20b`,
      })
    }
  })

  it("and reads have the customer's key", async () => {
    const key = Buffer.alloc(32, 7).toString('base64')
    const requests = await upload({ 's3.ssea.name': 'AES256', 's3.sse.customer.key': key }, SIZES)
    for (const { headers } of requests) {
      expect(headers['x-amz-server-side-encryption-customer-key']).toBe(key)
      expect(headers).toHaveProperty('x-amz-server-side-encryption-customer-key-md5')
      expect(headers).not.toHaveProperty('x-amz-server-side-encryption')
    }
  })

  it('fail if their tags are refused, or go without them and say so', async () => {
    const failing = { ...TAGGED, 's3.object.behavior.on.tagging.error': 'fail' }
    await expect(upload(failing, [1], false)).rejects.toThrow('AccessDenied')
    await upload(TAGGED, [1], false)
    expect(connector.status.warnings).toEqual([expect.stringContaining('s3.object.tagging')])
  })
})
