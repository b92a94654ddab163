import { parse } from 'csv-parse/sync'
import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type EmbeddedBroker, startBroker } from '../../../../src/embed/index.ts'
import { jsonParts } from '../../../../src/services/console/page/json-parts.ts'
import { DECODERS, type RecordData } from '../../../../src/services/console/record-data.ts'
import { withSchemaId } from '../../../../src/services/schemas/wire-format.ts'
import { visitorOf } from './visitor.ts'

type Query = Readonly<Record<string, string>>

let broker: EmbeddedBroker
let web: ReturnType<typeof visitorOf>

beforeAll(async () => {
  broker = await startBroker({
    console: true,
    schemaRegistry: true,
    topics: ['t', { name: 'keyed', configs: { 'ottla.key.index': 'true' } }],
    properties: { 'ottla.console.write': true },
  })
  web = visitorOf(`${broker.consoleUrl}`)
  const person = { type: 'record', name: 'Person', fields: [{ name: 'name', type: 'string' }] }
  for (const [name, schema] of Object.entries({ person, text: 'string', flag: 'boolean' })) {
    expect(await web.post('schemas', { name, schema: JSON.stringify(schema) })).toMatchObject({
      isNew: true,
    })
  }
})

afterAll(() => broker.close())

const hex = (text: string) => Buffer.from(text, 'hex')

/** Writes a record that has the bytes in one part, and returns views of that record alone. */
async function stored(part: 'key' | 'value' | 'header', bytes: Buffer, decoder?: string) {
  const only = part === 'header' ? { headers: { trace: bytes } } : { [part]: bytes }
  const [place] = await broker.produce('t', [{ value: null, ...only }])
  const base = { from: `offset:${place?.offset}`, ...(decoder && { [`${part}Decoder`]: decoder }) }
  const path = (view: string, query: Query) =>
    `topics/t/${view}?${new URLSearchParams({ ...base, ...query })}`
  const records = async (query: Query): Promise<RecordData[]> =>
    (await web.get(path('records', query))).records
  const [record] = await records({})
  return {
    shown: (part === 'header' ? record!.headers[0]!.value : record![part])!,
    finds: async (query: Query) => (await records(query)).length === 1,
    exported: async (query: Query) => (await web.open(path('export', query))).text(),
  }
}

const texts = fc.oneof(
  fc.string({ unit: fc.constantFrom(...'aZ7 üΣİ"\\/\n\t,:{😀') }),
  fc.string({ unit: 'binary' }),
)
const asPython = (json: string) =>
  json.replace(/[^\n -~]/g, (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, '0')}`)
const jsons = fc
  .tuple(
    fc.dictionary(texts, fc.oneof(texts, fc.jsonValue({ maxDepth: 1 })), { maxKeys: 3 }),
    fc.nat(1),
  )
  .map(([json, indent]) => JSON.stringify(json, null, indent))
const avro = fc.tuple(fc.constantFrom(1, 2), texts).map(([id, text]) => {
  const bytes = Buffer.from(text)
  return withSchemaId(id, Buffer.from([bytes.length * 2, ...bytes]))
})
const fields = fc.oneof(
  fc.oneof(texts, jsons, jsons.map(asPython)).map((text) => Buffer.from(text)),
  jsons.map((json) => withSchemaId(99, Buffer.from(json))),
  avro,
  fc
    .constantFrom(2, 4, 8, 8, 13)
    .chain((length) => fc.uint8Array({ minLength: length, maxLength: length }))
    .map((bytes) => Buffer.from(bytes)),
)

it('searches, filters and exports agree with what the page shows', async () => {
  const parts = fc.constantFrom('key', 'value', 'header')
  const decoders = fc.oneof(fc.constant('auto'), fc.constantFrom(...DECODERS))
  const agree = fc.property(parts, fields, decoders, fc.nat(), async (part, bytes, decoder, at) => {
    const { shown, finds, exported } = await stored(part, bytes, decoder)
    const { text } = shown
    const field = part === 'header' ? 'headers.trace' : part
    // A row of the table collapses white space, and a search field turns line breaks into spaces.
    const opened = jsonParts(text).reduce((all, each) => all + each.text, '')
    for (const seen of [text, text.replace(/[ \t\r\n]+/g, ' '), opened.replaceAll('\n', ' ')]) {
      const value = [...seen].splice(at % [...seen].length, 20).join('')
      expect(await finds({ search: value, field, is: 'has', value }), value).toBe(true)
    }
    expect(await finds({ field, is: 'eq', value: text })).toBe(true)
    expect(await finds({ field, is: 'ne', value: text })).toBe(false)
    expect(await finds({ search: `${text} absent` })).toBe(false)

    const line = JSON.parse(await exported({ search: text }))
    const header = line.headerList?.[0] ?? { value: line.headers.trace }
    const [written, base64] =
      part === 'header' ? [header.value, header.valueBase64] : [line[part], line[`${part}Base64`]]
    expect(base64 === undefined ? Buffer.from(written) : Buffer.from(base64, 'base64')).toEqual(
      bytes,
    )
    if (!shown.isBinary || !text.includes('·')) expect(written).toBe(text)
  })
  await fc.assert(agree, { numRuns: 200 })
}, 120_000)

it.each([
  ['auto', '0000000000001267', '4711'],
  ['auto', '7fffffffffffffff', '9223372036854775807'],
  ['auto', 'fffffffe', '-2'],
  ['auto', '0000000002046869', '"hi"'],
  ['auto', '000000000301', 'true'],
  ['integer', '0000000002046869', '33843305'],
  ['integer', '41424344', '1094861636'],
  ['integer', '414243', 'ABC'],
  ['unsigned', 'ffffffffffffffff', '18446744073709551615'],
  ['float', '3dcccccd', '0.1'],
  ['float', '4004000000000000', '2.5'],
  ['base64', 'ff00', '/wA='],
])('the decoder %s shows %s as %s', async (decoder, bytes, text) => {
  const { shown, finds } = await stored('key', hex(bytes), decoder)
  expect([shown.text, await finds({ field: 'key', is: 'ge', value: text })]).toEqual([text, true])
})

it('refuses an unknown decoder', async () => {
  expect(await web.get('topics/t/records?keyDecoder=long')).toMatch(/^400 .* none of auto, text/)
})

it('finds a string by its escapes, and by what they stand for', async () => {
  const json = String.raw`{"name":"M\u00fcller","path":"C:\\u0041 \"a\/b\""}`
  const { shown, finds } = await stored('value', Buffer.from(json))
  expect(shown.text).toBe(json.replace('\\u00fc', 'ü'))
  for (const search of ['MÜLLER', 'M\\u00fcller', '"a/b"', '"name": "Müller",']) {
    expect(await finds({ search }), search).toBe(true)
  }
  for (const value of ['C:\\u0041 "a/b"', String.raw`C:\\u0041 \"a\/b\"`]) {
    expect(await finds({ field: 'path', value }), value).toBe(true)
  }
})

it('finds text that the page shows as dots, and the name of a header', async () => {
  const { shown, finds } = await stored('header', Buffer.from('\x01Grüße!'))
  expect(shown.text).toBe('·Gr····e!')
  expect([await finds({ search: 'grüße' }), await finds({ search: 'trace' })]).toEqual([true, true])
  expect(await finds({ search: 'race' })).toBe(false)
})

it('exports a number only if a decoder is named, and keeps it from a spreadsheet', async () => {
  const { exported } = await stored('key', hex('fffffffe'))
  const cell = async (query: Query) => parse(await exported({ format: 'csv', ...query }))[1]?.[3]
  expect([await cell({}), await cell({ keyDecoder: 'auto' })]).toEqual(['base64://///g==', "'-2"])
})

it('finds the history of a key that is a number', async () => {
  await broker.produce('keyed', [{ key: hex('0000000000001267'), value: 'tea' }])
  expect((await web.get('topics/keyed/key?key=4711&encoding=int64')).records).toHaveLength(1)
  expect(await web.get('topics/keyed/key?key=2147483648&encoding=int32')).toMatch(/^400 /)
})
