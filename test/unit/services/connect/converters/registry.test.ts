import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { EmbeddedBroker } from '../../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../../src/embed/index.ts'
import { selfSigned } from '../../../../../src/security/self-signed.ts'
import { jsonWriter } from '../../../../../src/services/connect/data/json-text.ts'
import { decimalSchema } from '../../../../../src/services/connect/data/logical-types.ts'
import type { Data } from '../../../../../src/services/connect/data/schema.ts'
import { formatOf } from '../../../../../src/services/schemas/formats/formats.ts'
import { withSchemaId } from '../../../../../src/services/schemas/wire-format.ts'
import { HOST } from '../../../../host.ts'
import { ALL_ROWS, ALL_TYPES, optional, struct } from '../all-types.ts'
import { converterOf, problemsOf, statusLogger } from '../open-plugins.ts'

let broker: EmbeddedBroker
beforeAll(async () => {
  broker = await startBroker({ schemaRegistry: true })
})
afterAll(() => broker.close())

const open = (name: string, config = {}, context = {}) =>
  converterOf(name, { 'schema.registry.url': broker.schemaRegistryUrl!, ...config }, context)

async function ask(path: string, body?: object) {
  const request = body && { method: 'POST', body: JSON.stringify(body) }
  return JSON.parse(await (await fetch(`${broker.schemaRegistryUrl}${path}`, request)).text())
}

/** Registers the schema, and encodes the JSON with the registry's own encoder. */
async function framed(
  subject: string,
  type: 'AVRO' | 'JSON' | 'PROTOBUF',
  of: unknown,
  json: string,
) {
  const schema = typeof of === 'string' ? of : JSON.stringify(of)
  const { id } = await ask(`/subjects/${subject}/versions`, { schema, schemaType: type })
  return withSchemaId(id, formatOf(type).parse(schema, []).fromJson!(json))
}

const textOf = ({ schema, value }: Data) =>
  schema && jsonWriter(schema, { hasNumericDecimals: true, replacesNullWithDefault: false })(value)

const record = (name: string, fields: Record<string, unknown>) => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
})

const failure = (name: string, text: string) => ({ name, message: expect.stringContaining(text) })
const failed = async (work: () => unknown) => work()

async function serve(
  respond: RequestListener,
  tls?: { key: string; cert: string },
): Promise<string> {
  const server = tls ? createSecureServer(tls, respond) : createServer(respond)
  await once(server.listen(0, HOST), 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  return `${HOST}:${(server.address() as AddressInfo).port}`
}

describe('AvroConverter', () => {
  it('reads every type as it wrote it, and asks the registry once', async () => {
    const [writer, reader] = [await open('AvroConverter'), await open('AvroConverter')]
    for (const [index, value] of ALL_ROWS.entries()) {
      const written = writer.toBytes('all', { schema: ALL_TYPES, value })
      const read = reader.fromBytes('all', await written)
      expect([written, read].map((it) => it instanceof Promise)).toEqual([!index, !index])
      expect(await read).toEqual({ schema: ALL_TYPES, value })
    }
  })

  it("registers the schema that Confluent's would", async () => {
    const n = optional('int16', { defaultValue: 1, doc: 'few', parameters: {} })
    const row = struct({ n }, { name: 'my-db.Value' })
    const schema = struct({ a: row, b: { ...row, isOptional: true } }, { name: 'E' })
    const strategy = 'io.confluent.kafka.serializers.subject.TopicRecordNameStrategy'
    const converter = await open('AvroConverter', { 'value.subject.name.strategy': strategy })
    const bytes = await converter.toBytes('named', { schema, value: [[null], null] })
    expect([...bytes!.subarray(5)]).toEqual([2, 0])
    const replacing = await open('AvroConverter', { 'ignore.default.for.nullables': 'false' })
    const replaced = await replacing.toBytes('replaced', { schema, value: [[null], null] })
    expect([...replaced!.subarray(5)]).toEqual([0, 2, 0])
    const small = {
      type: 'int',
      'connect.doc': 'few',
      'connect.default': 1,
      'connect.type': 'int16',
    }
    const [a, b] = JSON.parse((await ask('/subjects/named-E/versions/1')).schema).fields
    expect(a.type).toEqual({
      type: 'record',
      name: 'Value',
      namespace: 'my_db',
      fields: [{ name: 'n', type: [small, 'null'], default: 1 }],
      'connect.name': 'my-db.Value',
    })
    expect(b).toEqual({ name: 'b', type: ['null', 'my_db.Value'], default: null })
  })

  it('changes the name of a field only if it may', async () => {
    const fields = { '1st größe': optional('int32'), $id: optional('int32') }
    const data = { schema: struct(fields), value: [1, 2] }
    await expect((await open('AvroConverter')).toBytes('odd', data)).rejects.toMatchObject(
      failure('ConnectError', 'value.converter.scrub.invalid.names=true'),
    )
    const { toBytes, fromBytes } = await open('AvroConverter', { 'scrub.invalid.names': 'true' })
    expect(textOf(await fromBytes('odd', await toBytes('odd', data)))).toBe(
      '{"x1st_gr_C3_B6_C3_9Fe":1,"_24id":2}',
    )
  })

  it('without registering, needs its own schema or writes in the latest', async () => {
    const fields = [
      { name: 'state', type: { type: 'enum', name: 'State', symbols: ['NEW', 'PAID'] } },
      { name: 'id', type: 'long' },
      { name: 'note', type: 'string', default: 'none' },
    ]
    await ask('/subjects/fixed-value/versions', {
      schema: JSON.stringify({ type: 'record', name: 'Order', fields }),
    })
    const schema = struct({ id: optional('int32'), state: optional('string') })
    const config = { 'auto.register.schemas': 'false' }
    const own = await open('AvroConverter', config)
    await expect(own.toBytes('fixed', { schema, value: [1, 'NEW'] })).rejects.toThrow('Register it')
    const latest = await open('AvroConverter', { ...config, 'use.latest.version': 'true' })
    const bytes = await latest.toBytes('fixed', { schema, value: [1, 'PAID'] })
    expect(textOf(await latest.fromBytes('fixed', bytes))).toBe(
      '{"state":"PAID","id":1,"note":"none"}',
    )
    expect(() => latest.toBytes('fixed', { schema, value: [1, 'LOST'] })).toThrow('field "state"')
    const registering = await open('AvroConverter')
    await expect(registering.toBytes('fixed', { schema, value: [1, 'NEW'] })).rejects.toMatchObject(
      failure('ConnectError', "Change the subject's compatibility"),
    )
  })

  it('reads unions, and records within themselves', async () => {
    const schema = record('Node', { v: ['null', 'int', 'string'], next: ['null', 'Node'] })
    const json = '{"v":"a","next":{"v":1,"next":{"v":null,"next":null}}}'
    const bytes = await framed('nodes', 'AVRO', schema, json)
    expect((await (await open('AvroConverter')).fromBytes('t', bytes)).value).toEqual([
      [null, 'a'],
      '{"v":{"int":1,"string":null},"next":{"v":null,"next":null}}',
    ])
  })

  it('blames the record for bytes that do not fit', async () => {
    const { fromBytes } = await open('AvroConverter')
    const nulls = await framed('nulls', 'AVRO', { type: 'array', items: 'null' }, '[]')
    const proto = await framed('other', 'PROTOBUF', 'syntax = "proto3"; message M {}', '{}')
    for (const [bytes, text] of [
      [Buffer.from('{"id":1}'), 'They look like JSON'],
      [withSchemaId(999_999, Buffer.of()), 'has no schema 999999'],
      [nulls.subarray(0, 5), 'end too early'],
      [Buffer.concat([nulls, Buffer.of(0)]), 'left over'],
      [Buffer.concat([nulls.subarray(0, 5), Buffer.of(254, 255, 255, 255, 15)]), 'far more items'],
      [proto, 'Set value.converter to io.confluent.connect.protobuf.ProtobufConverter'],
    ] as const) {
      await expect(failed(() => fromBytes('t', bytes))).rejects.toMatchObject(
        failure('DataError', text),
      )
    }
  })
})

describe('the registry', () => {
  const bytes = withSchemaId(1, Buffer.of(2))

  it('never makes a dead letter of its own faults, and is asked again', async () => {
    const answers: [number, string][] = [
      [503, ''],
      [401, ''],
      [404, '<html>'],
      [200, '{"schema":"\\"int\\""}'],
    ]
    const logins = new Set()
    const address = await serve((request, response) => {
      logins.add(request.headers.authorization)
      const [status, body] = answers.shift()!
      response.writeHead(status).end(body)
    })
    const url = `http://ann:s3cret%40@${address}`
    const { fromBytes } = await open('AvroConverter', { 'schema.registry.url': url })
    for (const expected of [
      failure('RetriableError', `at http://${address} answers with the status 503`),
      failure('ConnectError', 'value.converter.basic.auth.user.info'),
      failure('ConnectError', 'does not lead to a schema registry'),
    ]) {
      await expect(fromBytes('t', bytes)).rejects.toMatchObject(expected)
    }
    expect((await fromBytes('t', bytes)).value).toBe(1)
    expect([...logins]).toEqual([`Basic ${btoa('ann:s3cret@')}`])
  })

  it('is tried at its next URL', async () => {
    const broken = await serve((request) => request.destroy())
    const urls = `http://${broken}, ${broker.schemaRegistryUrl}/`
    const { fromBytes } = await open('AvroConverter', { 'schema.registry.url': urls })
    expect((await fromBytes('t', await framed('text', 'AVRO', '"string"', '"a"'))).value).toBe('a')
  })

  it('is trusted over TLS only with its certificate, which the error asks for', async () => {
    const { privateKey: key, certificate: cert } = await selfSigned([HOST], Date.now())
    const address = await serve((_, response) => response.end('{"schema":"\\"int\\""}'), {
      key,
      cert,
    })
    const config = { 'schema.registry.url': `https://${address}` }
    const setting = 'schema.registry.ssl.truststore.certificates'
    const distrusting = await open('AvroConverter', config)
    await expect(distrusting.fromBytes('t', bytes)).rejects.toMatchObject(
      failure('ConnectError', `value.converter.${setting}`),
    )
    const trusting = await open('AvroConverter', { ...config, [setting]: cert })
    expect((await trusting.fromBytes('t', bytes)).value).toBe(1)
  })

  it('is not dialled at an address that is refused', async () => {
    const { fromBytes } = await open('AvroConverter', {}, { refuseAddress: () => 'is not allowed' })
    await expect(fromBytes('t', bytes)).rejects.toMatchObject(
      failure('ConnectError', 'is not allowed'),
    )
  })

  it('needs a URL', () => {
    const config = {
      'value.converter': 'AvroConverter',
      'value.converter.schema.registry.url': 'r',
    }
    expect(problemsOf(config).map(({ key }) => key)).toEqual([
      'value.converter.schema.registry.url',
    ])
  })
})

describe('converters for sinks', () => {
  it('ProtobufConverter gives zero to fields without presence, and null to the others', async () => {
    const schema = `syntax = "proto3"; import "google/protobuf/timestamp.proto";
      message M { uint64 big = 1; optional int32 maybe = 2; string text = 3; Kind kind = 4;
        map<string, sint64> counts = 5; google.protobuf.Timestamp at = 6; repeated M parts = 7;
        enum Kind { NONE = 0; ONE = 1; } }`
    const json = `{"big":"18446744073709551615","kind":"ONE","counts":{"a":"-9007199254740993"},
      "at":"1970-01-01T00:00:01.000002Z","parts":[{"text":"x"}]}`
    const bytes = await framed('proto', 'PROTOBUF', schema, json)
    expect(textOf(await (await open('ProtobufConverter')).fromBytes('t', bytes))).toBe(
      '{"big":18446744073709551615,"maybe":null,"text":"","kind":"ONE","counts":{"a":-9007199254740993},"at":1000002,"parts":["{\\"big\\":\\"0\\",\\"text\\":\\"x\\",\\"kind\\":\\"NONE\\",\\"counts\\":{},\\"parts\\":[]}"]}',
    )
  })

  it('JsonSchemaConverter follows references, and keeps open types as JSON', async () => {
    const properties = {
      id: { type: 'integer' },
      at: { oneOf: [{ type: 'null' }, { $ref: '#/definitions/place' }] },
      any: { type: ['string', 'number'] },
      self: { $ref: '#' },
    }
    const place = { type: 'object', properties: { x: { type: 'number' } } }
    const schema = { type: 'object', properties, required: ['id'], definitions: { place } }
    const json = '{"id":9007199254740993,"at":{"x":1},"any":1.10}'
    const bytes = await framed('json', 'JSON', schema, json)
    const { value } = await (await open('JsonSchemaConverter')).fromBytes('t', bytes)
    expect(value).toEqual([9007199254740993n, [1], '1.10', null])
  })
})

it('JsonSchemaConverter warns once that it loses digits', async () => {
  const { logger, warnings } = statusLogger()
  const { fromBytes } = await open('JsonSchemaConverter', {}, { logger })
  const counts = []
  for (const json of ['0.30000000000000004', '0.300000000000000004', '0.300000000000000004']) {
    await fromBytes('t', await framed('digits', 'JSON', { type: 'number' }, json))
    counts.push(warnings.length)
  }
  expect(counts).toEqual([0, 1, 1])
})

it('ProtobufConverter fails at nanoseconds, unless the config has them cut', async () => {
  const schema =
    'syntax = "proto3"; import "google/protobuf/timestamp.proto"; message M { google.protobuf.Timestamp at = 1; }'
  const bytes = await framed('nanos', 'PROTOBUF', schema, '{"at":"1970-01-01T00:00:00.000001001Z"}')
  const read = async (config = {}) =>
    (await open('ProtobufConverter', config)).fromBytes('t', bytes)
  await expect(read()).rejects.toMatchObject(failure('ConnectError', 'ottla.cut.nanoseconds=true'))
  expect(textOf(await read({ 'ottla.cut.nanoseconds': 'true' }))).toBe('{"at":1}')
})

describe("AvroConverter in a subject's latest schema", () => {
  async function copy(subject: string, type: unknown, { schema, value }: Data) {
    await ask(`/subjects/${subject}-value/versions`, {
      schema: JSON.stringify(record('R', { a: type })),
    })
    const latest = { 'auto.register.schemas': 'false', 'use.latest.version': 'true' }
    const { toBytes, fromBytes } = await open('AvroConverter', latest)
    const row = { schema: struct({ a: schema! }), value: [value] } as Data
    return textOf(await fromBytes(subject, await toBytes(subject, row)))
  }

  it('writes an integer as a float only if that holds it', async () => {
    const integer = (value: number) => ({ schema: optional('int32'), value })
    expect(await copy('float', 'float', integer(2 ** 24))).toBe('{"a":1.6777216E7}')
    await expect(copy('float', 'float', integer(2 ** 24 + 1))).rejects.toThrow('more digits')
  })

  it('fills a fixed type only with a decimal, and keeps its sign', async () => {
    const fixed = { type: 'fixed', name: 'F', size: 2 }
    const decimal = { logicalType: 'decimal', precision: 4, scale: 1, ...fixed }
    const bytes = (...value: number[]) => ({ schema: optional('bytes'), value: Buffer.from(value) })
    const unscaled = (byte: number) => ({ ...bytes(byte), schema: decimalSchema(1) })
    expect(await copy('decimal', decimal, unscaled(0xff))).toBe('{"a":-0.1}')
    expect(await copy('decimal', decimal, unscaled(0x7f))).toBe('{"a":12.7}')
    expect(await copy('sized', fixed, bytes(0, 1))).toBe('{"a":"AAE="}')
    for (const wrong of [bytes(1), bytes(1, 2, 3)]) {
      await expect(copy('sized', fixed, wrong)).rejects.toThrow('the 2 bytes of F')
    }
  })

  it('writes a time only in its own unit', async () => {
    const time = {
      schema: optional('int64', { name: 'io.debezium.time.MicroTimestamp' }),
      value: 5,
    }
    const long = (unit: string) => ({ type: 'long', logicalType: `timestamp-${unit}` })
    expect(await copy('micros', long('micros'), time)).toBe('{"a":5}')
    await expect(copy('millis', long('millis'), time)).rejects.toMatchObject({
      name: 'ConnectError',
      message: expect.stringContaining('another unit'),
    })
  })

  it('writes a time that is null in any unit', async () => {
    const schema = optional('int64', { name: 'io.debezium.time.MicroTimestamp' })
    const type = ['null', { type: 'long', logicalType: 'timestamp-millis' }]
    expect(await copy('no-time', type, { schema, value: null })).toBe('{"a":null}')
  })
})
