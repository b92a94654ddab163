import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { headerBytes } from '../../../../../src/services/connect/converters/java-text.ts'
import {
  plainDecimal,
  unscaledBytes,
  unscaledFromText,
  unscaledOf,
} from '../../../../../src/services/connect/data/decimals.ts'
import { parseSchemaless } from '../../../../../src/services/connect/data/json-scanner.ts'
import { schemalessText } from '../../../../../src/services/connect/data/json-text.ts'
import { NO_DATA } from '../../../../../src/services/connect/data/schema.ts'
import { instantNanos, timestampText } from '../../../../../src/services/connect/data/times.ts'
import { DataError } from '../../../../../src/services/connect/errors.ts'
import { ALL_ROWS, ALL_TYPES, optional, struct } from '../all-types.ts'
import { converterOf, problemsOf } from '../open-plugins.ts'

const envelope = (type: object, payload: string) =>
  Buffer.from(
    `{"schema":${JSON.stringify({ type: 'struct', fields: [{ field: 'a', ...type }] })},"payload":${payload}}`,
  )

describe('JsonConverter', () => {
  it('keeps neither bytes nor long values of a record that it has written', async () => {
    const { toBytes } = await converterOf('JsonConverter', { 'schemas.enable': 'false' })
    const text = optional('string')
    const schema = struct({ a: struct({ b: optional('bytes') }), c: struct({ text }) })
    const [bytes, long] = [Buffer.from([0]), ['a'.repeat(5_000)]]
    const value = [[bytes], long]
    await toBytes('t', { schema, value })
    // What it had kept would be written as it was.
    bytes[0] = 1
    long[0] = 'b'
    expect(String(await toBytes('t', { schema, value }))).toBe(
      '{"a":{"b":"AQ=="},"c":{"text":"b"}}',
    )
  })

  it.each(['BASE64', 'NUMERIC'])('reads every type as it wrote it, with %s', async (format) => {
    const { toBytes, fromBytes } = await converterOf('JsonConverter', { 'decimal.format': format })
    const read = []
    for (const value of ALL_ROWS) {
      read.push(await fromBytes('t', await toBytes('t', { schema: ALL_TYPES, value })))
    }
    expect(read).toEqual(ALL_ROWS.map((value) => ({ schema: ALL_TYPES, value })))
    expect(new Set(read.map(({ schema }) => schema)).size).toBe(1)
  })

  it('tells more names apart than it remembers', () => {
    const names = Array.from({ length: 5_000 }, (_, at) => `${'é'.repeat(at % 70)}${at}`)
    const object = Object.fromEntries(['', ...names].map((name) => [name, name]))
    for (let round = 0; round < 2; round++) {
      expect(parseSchemaless(JSON.stringify(object))).toEqual(object)
    }
  })

  it('keeps the digits and names of JSON without a schema', async () => {
    const converter = await converterOf('JsonConverter', { 'schemas.enable': 'false' })
    const text = '{"__proto__":{"a":1.10},"id":18446744073709551617,"list":[-0,1E+400,null]}'
    const data = await converter.fromBytes('t', Buffer.from(`\ufeff ${text}\r\n`))
    expect(String(await converter.toBytes('t', data))).toBe(text)
    expect(converter.toBytes('t', NO_DATA)).toBeNull()
  })

  it('takes layout, any order, unknown fields, and defaults for missing ones', async () => {
    const { fromBytes } = await converterOf('JsonConverter')
    const fields = [
      { field: 'a', type: 'int64' },
      { field: 'b', type: 'string', default: 'x' },
      { field: 'c', type: 'double', optional: true },
    ]
    const schema = JSON.stringify({ type: 'struct', fields }, null, 2)
    const payload = '{ "c" : "NaN", "other": [{}], "a" : 1e3 }'
    for (const text of [
      `{"payload": ${payload}, "schema": ${schema}}`,
      `{ "schema": ${schema},\n"payload": ${payload} }`,
      `{ "schema": ${schema},\n"payload": ${payload} }`,
    ]) {
      expect((await fromBytes('t', Buffer.from(text))).value).toEqual([1000, 'x', Number.NaN])
    }
  })

  it('reads plain JSON by schema.content, which validation checks', async () => {
    const content = { 'schema.content': '{"type":"array","items":{"type":"int8"}}' }
    const { fromBytes } = await converterOf('JsonConverter', content)
    expect((await fromBytes('t', Buffer.from('[1,2]'))).value).toEqual([1, 2])
    const [problem] = problemsOf({ 'value.converter.schema.content': '{"type":"int"}' })
    expect(problem?.message).toContain('"int" is none of int8')
  })

  it.each([
    [Buffer.from('{"id":1}'), 'set value.converter.schemas.enable=false'],
    [
      Buffer.from([0, 0, 0, 0, 7, 2]),
      'schema 7 in a registry. Set value.converter to io.confluent',
    ],
    [Buffer.from('hello'), 'StringConverter'],
    [Buffer.from('\ufeff{}', 'utf16le'), 'UTF-16'],
    [Buffer.from('"caf\xe9"', 'latin1'), 'not UTF-8'],
    [Buffer.from('['.repeat(100_000)), 'nested more than'],
    [envelope({ type: 'int8' }, '{"a":128}'), 'field "a": the value is not of the type int8'],
    [envelope({ type: 'int64' }, '{"a":9223372036854775808}'), 'not of the type int64'],
    [envelope({ type: 'int32' }, '{"a":1.5}'), 'not of the type int32'],
    [envelope({ type: 'int32' }, '{"a":"1"}'), 'not of the type int32'],
    [envelope({ type: 'int32' }, '{}'), 'field "a": the value is null or missing'],
    [envelope({ type: 'int32' }, '{"a":1},"more":1'), 'and no others'],
  ])('refuses bad input, and says what to do (%#)', async (bytes, message) => {
    const { fromBytes } = await converterOf('JsonConverter')
    await fromBytes('t', envelope({ type: 'int32' }, '{"a":1}'))
    expect(() => fromBytes('t', bytes)).toThrow(DataError)
    expect(() => fromBytes('t', bytes)).toThrow(message)
  })

  it('accepts exactly the texts that JSON.parse accepts', async () => {
    const damaged = fc
      .tuple(fc.json(), fc.nat(40), fc.constantFrom(...'"\\,:0-.e}] \n', ''), fc.nat(1))
      .map(([text, at, put, cut]) => text.slice(0, at) + put + text.slice(at + cut))
    const outcome = (read: () => unknown) => {
      try {
        return read()
      } catch (error) {
        return error instanceof SyntaxError || error instanceof DataError ? undefined : error
      }
    }
    const agrees = (text: string) => {
      expect(outcome(() => JSON.parse(schemalessText(parseSchemaless(text))))).toEqual(
        outcome(() => JSON.parse(text)),
      )
    }
    await fc.assert(fc.property(damaged, agrees), { numRuns: 500 })
  })
})

describe('other converters', () => {
  const key = { schema: struct({ id: optional('int32'), s: optional('string') }), value: [1, 'a'] }

  it('write a struct as Java does', async () => {
    expect(String(await (await converterOf('StringConverter')).toBytes('t', key))).toBe(
      'Struct{id=1,s=a}',
    )
    expect(String(headerBytes(key))).toBe('{"id":1,"s":"a"}')
  })

  it('ByteArrayConverter passes bytes on, and refuses all else', async () => {
    const { toBytes, fromBytes } = await converterOf('ByteArrayConverter')
    expect(toBytes('t', await fromBytes('t', Buffer.of(255)))).toEqual(Buffer.of(255))
    expect(() => toBytes('t', key)).toThrow('Set value.converter to')
  })
})

describe('logical types', () => {
  it('decimals survive as bytes and as text', async () => {
    const survives = (unscaled: bigint, scale: number) => {
      expect(unscaledOf(unscaledBytes(unscaled))).toBe(unscaled)
      expect(unscaledFromText(plainDecimal(unscaled, scale), scale)).toBe(unscaled)
    }
    await fc.assert(fc.property(fc.bigInt(), fc.integer({ min: -5, max: 90 }), survives))
  })

  it('timestamps agree with those of Node', async () => {
    const agrees = (ms: number) => {
      const text = new Date(ms).toISOString()
      expect(`${timestampText(ms, 3)}Z`).toBe(text)
      expect(instantNanos(text)).toBe(BigInt(ms) * 1_000_000n)
    }
    await fc.assert(fc.property(fc.integer({ min: -6e13, max: 2.5e14 }), agrees))
  })
})

it.each([
  ['true', 'Row', 4],
  ['false', 'Row', null],
  ['true', 'shop.Value', null],
  ['false', 'shop.Value', null],
])('with replace.null.with.default=%s, null in a %s is read as %s', async (replaces, name, a) => {
  const { fromBytes } = await converterOf('JsonConverter', {
    'replace.null.with.default': replaces,
  })
  const schema = {
    type: 'struct',
    name,
    fields: [{ field: 'a', type: 'int8', optional: true, default: 4 }],
  }
  const bytes = Buffer.from(JSON.stringify({ schema, payload: { a: null } }))
  expect((await fromBytes('t', bytes)).value).toEqual([a])
})

it('keeps null by default, and gives its default to a field that is left out', async () => {
  const { fromBytes, toBytes } = await converterOf('JsonConverter', {})
  const fields = ['a', 'b'].map((field) => ({ field, type: 'int8', optional: true, default: 4 }))
  const json = JSON.stringify({ schema: { type: 'struct', fields }, payload: { a: null } })
  const written = await toBytes('t', await fromBytes('t', Buffer.from(json)))
  expect(JSON.parse(`${written}`).payload).toEqual({ a: null, b: 4 })
})
