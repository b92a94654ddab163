import { describe, expect, it } from 'vitest'
import { jsonSchema } from '../../../../src/services/schemas/formats/json-schema.ts'

/** As text where JavaScript would change a number. */
type Given = string | object

const textOf = (schema: Given) => (typeof schema === 'string' ? schema : JSON.stringify(schema))
const parse = (schema: Given, references: Record<string, object> = {}, isLenient = false) =>
  jsonSchema.parse(
    textOf(schema),
    Object.entries(references).map(([name, each]) => ({ name, schema: textOf(each) })),
    { isLenient },
  )
const problems = (old: Given, next: Given) => parse(next).problemsReading(parse(old)).join('\n')
const many = <Each>(length: number, make: (index: number) => Each) =>
  Array.from({ length }, (_, index) => make(index))

const v4 = { $schema: 'http://json-schema.org/draft-04/schema#' }
const v7 = { $schema: 'http://json-schema.org/draft-07/schema#' }
const v2019 = { $schema: 'https://json-schema.org/draft/2019-09/schema' }
const v2020 = { $schema: 'https://json-schema.org/draft/2020-12/schema' }
const string = { type: 'string' }
const short = { ...string, maxLength: 3 }
const event = (kind: string, more = {}) => ({
  type: 'object',
  properties: { kind: { const: kind }, ...more },
  required: ['kind'],
})

describe('a limit added in a JSON schema', () => {
  it.each<[string, (text: object) => object]>([
    ['beside $ref', (text) => ({ ...v2020, $ref: '#/$defs/a', ...text, $defs: { a: string } })],
    [
      'beside $ref, without a draft',
      (text) => ({ $ref: '#/$defs/a', ...text, $defs: { a: string } }),
    ],
    [
      'behind $anchor',
      (text) => ({ ...v2019, $ref: '#a', $defs: { a: { $anchor: 'a', ...text } } }),
    ],
    [
      'behind an anchor in $id',
      (text) => ({ ...v7, items: { $ref: '#a' }, definitions: { b: { $id: '#a', ...text } } }),
    ],
    [
      'behind id',
      (text) => ({
        ...v4,
        items: { $ref: 'a.json' },
        definitions: { b: { id: 'a.json', ...text } },
      }),
    ],
    [
      'behind a relative $id',
      (text) => ({
        ...v2020,
        $id: 'https://example.com/a/b',
        $ref: '../c',
        $defs: { c: { $id: '/c', ...text } },
      }),
    ],
    [
      'behind a pointer inside an $id',
      (text) => ({
        ...v2020,
        $ref: 'urn:x:a',
        $defs: { t: string, a: { $id: 'urn:x:a', $ref: '#/$defs/t', $defs: { t: text } } },
      }),
    ],
    [
      'behind $dynamicRef',
      (text) => ({
        ...v2020,
        items: { $dynamicRef: '#a' },
        $defs: { a: { $dynamicAnchor: 'a', ...text } },
      }),
    ],
    [
      'behind $ref in then',
      (text) => ({
        ...JSON.parse('{"if":{"minLength":1},"then":{"$ref":"#/definitions/a"}}'),
        definitions: { a: text },
      }),
    ],
    [
      'behind $ref in contains',
      (text) => ({ contains: { $ref: '#/definitions/a' }, definitions: { a: text } }),
    ],
    [
      'behind $defs that are definitions',
      (text) => ({ $ref: '#/$defs/a', definitions: { a: text } }),
    ],
    [
      'in a pattern of a named property',
      (text) => ({ properties: { a: string }, patternProperties: { '^a': text } }),
    ],
    [
      'in a pattern with lookahead',
      (text) => ({ properties: { a: string }, patternProperties: { '^(?!b)': text } }),
    ],
    [
      'in unevaluatedProperties',
      (text) => ({ ...v2020, allOf: [{ properties: { a: {} } }], unevaluatedProperties: text }),
    ],
    ['in prefixItems, without a draft', (text) => ({ prefixItems: [text] })],
  ])('%s is found, and may be removed', (_, around) => {
    expect(problems(around(string), around(short))).not.toBe('')
    expect(problems(around(short), around(string))).toBe('')
  })

  it('is found in a referenced schema', () => {
    const root = { $id: 'https://example.com/order.json', items: { $ref: 'parts/code.json#a' } }
    const withCode = (text: object) =>
      parse(root, {
        'https://example.com/parts/code.json': { $defs: { a: { $anchor: 'a', ...text } } },
      })
    expect(withCode(short).problemsReading(withCode(string))).toEqual([
      'MAX_LENGTH_ADDED at https://example.com/parts/code.json#/$defs/a/maxLength: 3',
    ])
  })
})

describe('a change of a JSON schema', () => {
  const dialect = { $schema: 'https://example.com/dialect' }
  const open = (name: string) => ({ type: 'object', required: [name] })
  const sealed = (properties: object) => ({
    ...v2020,
    properties,
    oneOf: [event('a'), event('b')],
    unevaluatedProperties: false,
  })
  it.each<[Given, Given]>([
    [{ multipleOf: 0.3 }, { multipleOf: 0.1 }],
    [{ type: 'integer' }, { multipleOf: 0.01 }],
    [{ type: 'integer', exclusiveMaximum: 10 }, { maximum: 9 }],
    [
      { ...v4, maximum: 5, exclusiveMaximum: true },
      { ...v7, exclusiveMaximum: 5 },
    ],
    [
      { ...v7, items: [string], additionalItems: false },
      { ...v2020, prefixItems: [string], items: false },
    ],
    [
      { ...v7, $ref: '#/definitions/a', definitions: { a: string } },
      { ...v7, $ref: '#/definitions/a', maxLength: 3, definitions: { a: string } },
    ],
    [{ type: ['null', 'string'] }, { oneOf: [{ type: 'null' }, string] }],
    [{ enum: ['ab', 'abc'] }, { ...short, pattern: '^a' }],
    ['{"const":{"a":1,"b":2}}', '{"const":{"b":2.0,"a":1}}'],
    [{ oneOf: [event('a')] }, { oneOf: [event('b'), event('a')] }],
    [{ oneOf: [open('a'), open('b')], maxProperties: 5 }, { oneOf: [open('b'), open('a')] }],
    [{ not: string }, { not: short }],
    [sealed({}), sealed({ note: string })],
    [{ properties: { a: { default: 1 } } }, { properties: { a: { default: 1 } }, required: ['a'] }],
    [string, { ...string, title: 'a', format: 'email', 'connect.index': 1 }],
    [
      { ...dialect, even: true },
      { ...dialect, even: true, title: 'a' },
    ],
  ])('from %j to %j is compatible', (old, next) => {
    expect(problems(old, next)).toBe('')
  })

  it.each<[Given, Given, string]>([
    [{ multipleOf: 0.1 }, { multipleOf: 0.3 }, 'MULTIPLE_OF_CHANGED at #/multipleOf: 0.3'],
    ['{"maximum":9223372036854775807}', '{"maximum":9223372036854775806}', 'MAXIMUM_CHANGED'],
    ['{"enum":[9007199254740993]}', '{"enum":[9007199254740992]}', 'ENUM_ARRAY_NARROWED'],
    [{ ...v4, maximum: 5 }, { ...v4, maximum: 5, exclusiveMaximum: true }, 'MAXIMUM_CHANGED'],
    [{ ...v4, const: 1 }, { ...v7, const: 1 }, 'ENUM_ARRAY_NARROWED'],
    [{ ...string, nullable: true }, string, 'TYPE_NARROWED'],
    [{ oneOf: [open('a')] }, { oneOf: [open('a'), open('b')] }, 'ONE_OF_OVERLAPS'],
    [{ anyOf: [string] }, { anyOf: [string], oneOf: [short] }, 'SUM_TYPE_NARROWED'],
    [{ not: short }, { not: string }, 'NOT_TYPE_EXTENDED'],
    [
      { ...v2019, contains: string, minContains: 0 },
      { ...v2019, contains: string },
      'CONTAINS_CHANGED',
    ],
    [sealed({ note: string }), sealed({}), 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL'],
    [{}, { properties: { a: string } }, 'PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL at #/properties/a'],
    [
      { $ref: 'https://example.com/a' },
      { $ref: 'https://example.com/b' },
      'KEYWORD_NOT_COMPARABLE at #/$ref',
    ],
    [dialect, { ...dialect, even: true }, 'KEYWORD_NOT_COMPARABLE at #/even'],
  ])('from %j to %j is refused', (old, next, problem) => {
    expect(problems(old, next)).toContain(problem)
  })

  it('is compared in large schemas', () => {
    const wide = (count: number) => ({
      properties: Object.fromEntries(many(count, (at) => [`p${at}`, short])),
      additionalProperties: false,
    })
    expect(problems(wide(2_000), wide(2_001))).toBe('')
    const events = (count: number) => ({
      oneOf: many(count, (at) => event(`e${at}`, { a: string })),
    })
    expect(problems(events(1_000), events(1_001))).toBe('')
    const titled = (count: number) => ({ oneOf: many(count, (at) => ({ const: at, title: 'a' })) })
    expect(problems(titled(1_000), titled(1_001))).toBe('')
    expect(problems(titled(1_001), titled(1_000))).toContain('SUM_TYPE_NARROWED')
  })

  it('is given up at the limits', () => {
    const patternProperties = Object.fromEntries(
      many(1_000, (at) => [`x{1000}y{1000}z{1000}w{1000}${at}`, {}]),
    )
    expect(problems({ properties: { a: {} } }, { patternProperties })).toMatch(/TOO_COMPLEX.*steps/)
    const chain = (last: object) => ({
      $ref: '#/d/0',
      d: [...many(1_000, (at) => ({ items: { $ref: `#/d/${at + 1}` } })), last],
    })
    expect(problems(chain(short), chain(string))).toMatch(/TOO_COMPLEX.*deep/)
    expect(problems(chain(short), chain(short))).toBe('')
  })
})

describe('parsing a JSON schema', () => {
  it.each<[Given, string]>([
    ['{\n  "type": "string",\n}', 'a name in double quotes is expected (line 3, column 1)'],
    [
      { ...v4, properties: { 'a/b': { required: true } } },
      '#/properties/a~1b/required must be a list of names, not true',
    ],
    [{ ...v2019, items: { multipleOf: 0 } }, '#/items/multipleOf must be a number above 0'],
    [{ ...v2020, items: [string] }, '#/items must be a schema'],
    [{ minimum: 1, exclusiveMinimum: true }, 'unless "$schema" names draft 4'],
  ])('refuses %j', (schema, message) => {
    expect(() => parse(schema)).toThrow(message)
  })

  it('takes odd annotations and a byte order mark', () => {
    expect(parse('\ufeff{ "examples": 1.50 }').text).toBe('{"examples":1.50}')
  })

  it('takes a stored one that is malformed, so that it can be mended', () => {
    const stored = parse({ properties: { a: { ...string, required: true } } }, {}, true)
    expect(parse({ properties: { a: string } }).problemsReading(stored)).toEqual([])
  })

  it.each(['#/$defs/b', '#b', 'b.json'])('misses %s', ($ref) => {
    expect(parse({ properties: { enum: { $ref } }, $defs: { a: { $id: 'a.json' } } }).missing).toBe(
      $ref,
    )
  })
})

describe('JSON for a JSON schema', () => {
  const row = {
    type: 'object',
    properties: {
      id: { type: 'integer', minimum: 1 },
      price: { $ref: '#/definitions/price' },
      paid: { type: 'boolean' },
      zip: { type: ['string', 'integer'] },
      tags: { items: { pattern: '^(a+)+\\u0021\\s?$' } },
    },
    required: ['id'],
    additionalProperties: false,
    definitions: { price: { oneOf: [{ type: 'null' }, { type: 'number', multipleOf: 0.01 }] } },
  }
  const encoded = (json: string, schema: object = row) => parse(schema).fromJson(json).toString()

  it('keeps the text of a valid value', () => {
    const text = '{ "id": 9007199254740993, "price": 19.90, "zip": "01", "tags": ["a!\u00a0"] }'
    expect(encoded(text)).toBe(text)
  })

  it('converts strings only where the schema wants something else', () => {
    expect(encoded('{"id":"9007199254740993","price":".50","paid":"TRUE","zip":"01"}')).toBe(
      '{"id":9007199254740993,"price":0.50,"paid":true,"zip":"01"}',
    )
    expect(encoded('{"id":"007","price":""}')).toBe('{"id":7,"price":null}')
  })

  it.each([
    ['{}', 'field id: it is required, and missing'],
    ['{"id":"x"}', 'field id: "x" is not of the type integer'],
    ['{"id":"0"}', 'field id: 0 violates #/properties/id/minimum, which is 1'],
    ['{"id":1,"note":1}', 'field note: it is not allowed by #/additionalProperties'],
    ['{"id":1,"price":0.001}', 'field price: 0.001 does not fit exactly one'],
    [`{"id":1,"tags":["${'a'.repeat(100)}"]}`, 'field tags[0]: "aaa'],
  ])('refuses %s', (json, message) => {
    expect(() => encoded(json)).toThrow(message)
  })

  it('counts as evaluated only what a fitting alternative has seen', () => {
    const schema = {
      ...v2020,
      anyOf: [{ properties: { a: string } }, { properties: { b: string } }],
      unevaluatedProperties: false,
    }
    expect(encoded('{"a":"x","b":"y"}', schema)).toBe('{"a":"x","b":"y"}')
    expect(() => encoded('{"a":"x","b":1}', schema)).toThrow('field b: it is not allowed')
    const list = { ...v2020, prefixItems: [true], contains: string, unevaluatedItems: false }
    expect(encoded('[1,"a"]', list)).toBe('[1,"a"]')
    expect(() => encoded('[1,"a",2]', list)).toThrow('field [2]: it is not allowed')
  })

  it('wants what an array must contain also if it is empty', () => {
    expect(encoded('[]', { not: { items: [string], contains: string } })).toBe('[]')
    expect(() => encoded('[]', { items: [string], contains: string })).toThrow('#/contains')
  })

  it('says when it cannot check', () => {
    expect(() => encoded('"a"', { pattern: '(?!b)' })).toThrow(/cannot be checked.*lookaround/)
    expect(() => encoded('1', { not: { $ref: '#' } })).toThrow(/more than 600 schemas deep/)
  })
})
