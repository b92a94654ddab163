import assert from 'node:assert/strict'
import { isUtf8 } from 'node:buffer'
import { exactText, parseExactJson } from '../../../src/base/json/exact-json.ts'
import { isJson } from '../../../src/base/json/is-json.ts'
import { parsedJson } from '../../../src/base/json/json.ts'
import { JsonSplitter, type Span } from '../../../src/base/json/json-splitter.ts'
import { JsonFault } from '../../../src/base/json/json-tokenizer.ts'
import { atOnce } from '../../../src/base/steps.ts'
import { JsonStream } from '../../../src/gateways/http/rest-proxy/v3/json-stream.ts'
import { parseBody } from '../../../src/gateways/pubsub/rest/json-text.ts'
import { StatusError } from '../../../src/gateways/pubsub/status.ts'
import { jsonConverter } from '../../../src/services/connect/converters/json/json-converter.ts'
import { parseSchemaless } from '../../../src/services/connect/data/json-scanner.ts'
import { DataError } from '../../../src/services/connect/errors.ts'
import { InputError } from '../../../src/services/input/input-error.ts'
import { bytesInSteps, elementsOf, membersOf } from '../../../src/services/input/json-members.ts'
import { ByteList } from '../../../src/services/sql/adhoc/byte-list.ts'
import { JsonScanner } from '../../../src/services/sql/adhoc/json-scanner.ts'
import { withWholeCharacters } from '../../../src/services/sql/adhoc/json-words.ts'
import { oneOf, type Parser, Refused } from '../parser.ts'

const seeds = [
  '{"a": [1, -0.5e+3, true, false, null], "b": {"c": "é\\n\\u00e9\\ud83d\\ude00\\\\"}, "__proto__": {}}',
  '[\r\n\t{"id": 12345678901234567890, "at": "2024-02-29T12:00:00Z"}, [[]], ""]',
]

/** What `JSON.parse` makes of the text, in one form. Undefined if it is no JSON. */
const meaningOf = (text: string) =>
  JSON.stringify(parsedJson(text.replace(/^\ufeff/, ''), Infinity))

/** The parser must agree with `JSON.parse`, but may have limits of its own. */
function likeJsonParse(
  name: string,
  Refusal: new () => Error,
  parse: typeof parseSchemaless,
): Parser {
  const run = (input: Buffer) => {
    const text = `${input}`
    try {
      assert(meaningOf(exactText(parse(text))) === (meaningOf(text) ?? 'no JSON'))
    } catch (error) {
      if (error instanceof Refusal && !/it has .*more than/.test(error.message)) {
        assert(meaningOf(text) === undefined, error.message)
      }
      throw error
    }
  }
  return { name, seeds, isRefusal: oneOf(Refusal), run }
}

/** The size of the steps must not matter, and each record must be JSON. */
function split(input: Buffer): void {
  const [small, large] = [7, input.length + 1].map((count) => {
    const splitter = new JsonSplitter(input, { splitsArray: true })
    const spans: Span[] = []
    do splitter.scan(count, spans)
    while (!splitter.isDone)
    return spans
  })
  assert(JSON.stringify(small) === JSON.stringify(large))
  for (const { start, end } of small!) JSON.parse(input.toString('utf8', start, end))
}

function cut(input: Buffer): void {
  const text = `${input}`
  if (parsedJson(text, Infinity) === undefined) throw new Refused()
  assert(isJson(text))
  const members = [...(membersOf(text) ?? [])].map(
    ([key, part]) => `${JSON.stringify(key)}:${part}`,
  )
  if (/^\s*\{/.test(text)) assert(meaningOf(`{${members}}`) === meaningOf(text))
  if (/^\s*\[/.test(text)) assert(meaningOf(`[${elementsOf(text)}]`) === meaningOf(text))
  if (/^[[{]/.test(text)) assert(meaningOf(`${atOnce(bytesInSteps(text))}`) === meaningOf(text))
  const [piece] = text.startsWith('{') ? new JsonStream(2 ** 30).push(input) : [text]
  assert(`${piece}`.trim() === text.trim())
}

const copied = new ByteList()

function scanForSql(input: Buffer): void {
  const scanner = new JsonScanner({ isNamed: () => false, needsAll: true }, copied)
  const isValid = isUtf8(input) && meaningOf(`${input}`) !== undefined
  // The second scan follows what the first has learnt.
  for (const _ of [1, 2])
    assert.equal(scanner.scan(withWholeCharacters(input) ?? input) !== undefined, isValid)
  copied.length = 0
  if (!isValid) throw new Refused()
}

function convert(input: Buffer): void {
  const converter = jsonConverter({}, 'value.converter')
  const data = converter.fromBytes('orders', input)
  assert(!(data instanceof Promise))
  JSON.parse(`${converter.toBytes('orders', data)}`)
}

const envelope = (schema: object, payload: unknown) => JSON.stringify({ schema, payload })
const DECIMAL = { name: 'org.apache.kafka.connect.data.Decimal', parameters: { scale: '2' } }

export const parsers: readonly Parser[] = [
  likeJsonParse('exact', SyntaxError, (text) => parseExactJson(text)),
  likeJsonParse('without a schema, in Connect', DataError, parseSchemaless),
  { name: 'records', seeds: [...seeds, '1\n"a"\n{}{}'], isRefusal: oneOf(JsonFault), run: split },
  { name: 'members', seeds, isRefusal: oneOf(Refused, InputError), run: cut },
  { name: 'columns of SQL', seeds, isRefusal: oneOf(Refused), run: scanForSql },
  {
    name: 'with a schema, in Connect',
    seeds: [
      envelope({ type: 'array', items: { type: 'bytes', ...DECIMAL } }, ['AQI=', 1.5e2]),
      envelope({ type: 'map', keys: { type: 'int8' }, values: { type: 'double' } }, [[1, 0.5]]),
      envelope(
        {
          type: 'struct',
          fields: [
            { field: 'a', type: 'int64', default: 1, version: 1 },
            { field: 'b', type: 'string', optional: true },
          ],
        },
        { b: 'é', a: null },
      ),
    ],
    findings: [
      `{"schema":{"type":"array","items":{"type":"int8"}},"payload":[${'0e149000,'.repeat(999)}0]}`,
    ],
    isRefusal: oneOf(DataError),
    run: convert,
  },
  {
    name: 'lenient, in Pub/Sub',
    seeds: [...seeds, `{a: 'b"\\'', c : [1, ], }`],
    isRefusal: oneOf(StatusError),
    run: (input) => parseBody(input),
  },
]
