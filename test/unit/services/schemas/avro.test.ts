import { describe, expect, it } from 'vitest'
import { avro } from '../../../../src/services/schemas/formats/avro.ts'

const textOf = (schema: unknown) => (typeof schema === 'string' ? schema : JSON.stringify(schema))
const parse = (schema: unknown, isLenient = false) => avro.parse(textOf(schema), [], { isLenient })
const problems = (old: unknown, next: unknown) => parse(next).problemsReading(parse(old)).join('\n')
const record = (name: string, ...fields: object[]) => ({ type: 'record', name, fields })
const many = <Each>(length: number, make: (index: number) => Each) =>
  Array.from({ length }, (_, index) => make(index))
const unit = { type: 'enum', name: 'Unit', symbols: ['KG', 'PIECE'] }

describe('parsing an Avro schema', () => {
  it.each(['\0', '\x001', '\0\0ÿ'])('keeps the bytes %j as a default', (value) => {
    for (const type of ['bytes', 'string', { type: 'fixed', name: 'F', size: value.length }]) {
      const schema = record('R', { name: 'a', type, default: value })
      expect(parse(schema).text).toBe(textOf(schema))
    }
  })

  it('skips comments and a byte order mark, but not inside strings', () => {
    const text = '\ufeff/* a */ {"type": // b\r\n"int", "url": "http://c/*d*/"} // e'
    expect(parse(text).text).toBe('{"type":"int","url":"http://c/*d*/"}')
  })

  it('takes equal definitions of a name, in one schema and in its references', () => {
    const [added, taken] = [
      record('Added', { name: 'u', type: unit }),
      record('Taken', { name: 'u', type: { ...unit, doc: 'a' } }),
    ]
    expect(parse([added, taken]).text).toBe(
      textOf([added, record('Taken', { name: 'u', type: 'Unit' })]),
    )
    const references = [added, taken].map((each) => ({ name: each.name, schema: textOf(each) }))
    expect(avro.parse('["Added", "Taken"]', references).text).toBe('["Added","Taken"]')
  })

  it('takes a name before its definition', () => {
    const both = (first: unknown, second: unknown) =>
      record('R', { name: 'a', type: first }, { name: 'b', type: second })
    expect(parse(both('Unit', unit)).text).toBe(textOf(both(unit, 'Unit')))
  })

  it('reads the default of a double from a string', () => {
    expect(parse(record('R', { name: 'a', type: 'double', default: '1' })).text).toContain(
      '"default":1.0}',
    )
  })

  const onlyStored: readonly [object, string][] = [
    [
      record('hr.User', { name: 'nick', type: 'string', default: null }),
      'field hr.User.nick: null is no valid default for string',
    ],
    [
      record('acme.last-mile.Parcel'),
      '"last-mile" is not a valid part of the namespace "acme.last-mile"',
    ],
    [record('R', { name: 'größe', type: 'int' }), 'field 1 of R: "größe" is not a valid name'],
    [record('R', { name: 'a', type: 'int', order: 'up' }), 'field R.a: the order "up" is none of'],
    [{ ...unit, symbols: ['m-2'] }, '"m-2" is not a valid symbol of Unit'],
  ]
  it.each(onlyStored)('takes %j only if it is stored', (schema, message) => {
    expect(() => parse(schema)).toThrow(message)
    expect(parse(schema, true).problemsReading(parse(schema, true))).toEqual([])
  })

  it.each<[string, unknown, string]>([
    [
      'an unknown type',
      record('R', { name: 'a', type: ['null', 'Strin'] }),
      'field R.a: "Strin" is not a defined name',
    ],
    ['a field without a type', record('R', { name: 'a' }), 'field R.a: "type" is missing'],
    [
      'different definitions',
      record('R', { name: 'a', type: unit }, { name: 'b', type: { ...unit, symbols: ['KG'] } }),
      'field R.b: Unit is defined twice, in different ways',
    ],
    ['a missing comma', '{\n"type": "int"\n"a": 1}', 'a comma or } is expected (line 3, column 1)'],
    ['an open string', `"${'\\"'.repeat(500_000)}`, 'a string has no end (line 1,'],
    ['an open comment', '/*'.padEnd(1_000_000, ' /'), 'a comment has no end'],
    ['a long number', '1'.repeat(1_000_000), 'a number of more than 1000 characters'],
    [
      'a long chain of later names',
      many(1_000, (at) => record(`R${at}`, { name: 'a', type: `R${(at + 1) % 1_000}` })),
      'nested more than 300 deep',
    ],
  ])('refuses %s', (_, schema, message) => {
    expect(() => parse(schema)).toThrow(message)
  })
})

describe('a change of an Avro schema', () => {
  const int = (name: string, more = {}) => ({ name, type: 'int', ...more })

  it('needs a default for a new field, also if its enum has one', () => {
    const next = record('R', { name: 'u', type: { ...unit, default: 'KG' } })
    expect(problems(record('R'), next)).toMatch(/READER_FIELD_MISSING_DEFAULT_VALUE.*field R\.u/)
  })

  it('must not let a field match two others', () => {
    expect(
      problems(record('R', int('a'), int('b')), record('R', int('a', { aliases: ['b'] }))),
    ).toMatch(/AMBIGUOUS_FIELD/)
  })

  it('is explained inside unions', () => {
    const next = ['null', record('R', int('a'))]
    expect(problems(['null', record('R', { name: 'a', type: 'long' })], next)).toContain(
      'int cannot be read from long (field R.a)',
    )
  })

  it('is compared in a union of thousands of records', () => {
    const events = (count: number) => many(count, (at) => record(`E${at}`, int('a')))
    expect(problems(events(2_000), events(2_001))).toBe('')
  })
})

describe('Avro data that stands for too much', () => {
  const doubling = many(40, (at) => at).reduce<unknown>(
    (inner, at) =>
      record(
        `N${at}`,
        { name: 'l', type: inner, default: at ? {} : null },
        { name: 'r', type: at ? `N${at - 1}` : 'null', default: at ? {} : null },
      ),
    'null',
  )

  it('is not decoded', () => {
    expect(() => parse(doubling).toJson(Buffer.alloc(0))).toThrow('more than 100000 values')
    const wordy = { type: 'array', items: record('R', { name: 'a'.repeat(100_000), type: 'null' }) }
    expect(() => parse(wordy).toJson(Buffer.from('807d00', 'hex'))).toThrow(
      /more than \d+ characters/,
    )
  })

  it('is not encoded', { tags: 'system' }, () => {
    expect(() => parse(doubling).fromJson('{}')).toThrow(/more than \d+ steps/)
  })

  it('is shown as bytes if its decimal has an absurd scale', () => {
    expect(
      parse({ type: 'bytes', logicalType: 'decimal', scale: 1e9 }).toJson(Buffer.of(2, 65)),
    ).toBe('"A"')
  })
})
